/** The schemas of the smaller parts of a fleet entry (entry.ts). */
import '../base/text-encoder.ts';
import { p256 } from '@noble/curves/nist.js';
import { fromBase64url, type Id, isId } from '../base/bytes.ts';
import { LruCache } from '../base/lru-cache.ts';
import * as v from '../base/schema.ts';
import { INCARNATION_MAX, WITHDRAWALS_MAX } from '../statements/chain.ts';

/**
 * A string that people read in terminals and pages. Characters that nobody sees are refused. (Attack: an operator's
 * name reverses the writing direction, which changes how the verdict printed after it reads.)
 */
export const word = v.pipe(v.text(255), v.minLength(1), v.regex(/^[^\p{C}\p{Zl}\p{Zp}]*$/u));
export const id = v.custom<Id>(
  (value) => typeof value === 'string' && isId(value),
  'expected 64 lower-case hex digits',
);

/**
 * Caches the points that were found valid. Checking one takes a square root, and the entries of a log repeat
 * the same keys.
 */
const validPoints = new LruCache<string, unknown>(256);

/** 33 bytes in compressed SEC 1 are 44 characters of unpadded base64url, without stray bits. */
export const point = v.pipe(
  v.string(),
  v.length(44),
  v.rawTransform(({ dataset, addIssue, NEVER }) => {
    try {
      const bytes = fromBase64url(dataset.value);
      validPoints.get(dataset.value, () => p256.Point.fromBytes(bytes));
      return bytes;
    } catch {
      addIssue({ message: 'expected a point of P-256, 33 bytes compressed' });
      return NEVER;
    }
  }),
);

/** Parsed to milliseconds since 1970. */
export const time = v.pipe(
  v.isoTime(),
  v.transform((text) => Date.parse(text)),
);

export const tokenKind = v.strictObject({
  model: word,
  /**
   * Where token objects are kept: in the HSM, or in files on its host. A rollback of the host's disk then
   * rolls back the counters.
   */
  class: v.picklist(['device', 'host']),
  /** A simulated token is software: its keys can be copied with its host's disk. */
  simulated: v.boolean(),
});

/**
 * A statement that the token's vendor signed about the sealing key. `digest` is the SHA-256 of the file at
 * `url`.
 */
export const attestation = v.strictObject({ format: word, digest: id, url: v.url(255) });

/** The enrolled host of a node that is an appliance (trust/quote.ts). */
export const host = v.strictObject({
  /** The URL of the appliance's agent, which answers even while the node is down. */
  url: v.httpsUrl(255),
  attestationKey: point,
  /** The SHA-256 of the TPM's endorsement certificate, which is in the ceremony's transcript. */
  endorsement: id,
  firmware: id,
  /**
   * A software TPM proves nothing. If this is true, `token.simulated` must be true too, so that older clients
   * notice.
   */
  simulated: v.boolean(),
});

/** 64 bytes in unpadded base64url, without stray bits. */
const signature = v.pipe(
  v.string(),
  v.regex(/^[\w-]{85}[AQgw]$/),
  v.transform((text) => fromBase64url(text)),
);

const successionState = {
  /** The signatures of replaced tokens over `node/destroyed`, in ascending order. */
  destroyed: v.optional(v.array(v.strictObject({ incarnation: v.int(0), signature }))),
  /** Set if the node's active replacement token has not signed this entry. */
  absent: v.optional(v.literal(true)),
  /**
   * The number of the entry that readmitted the successor. Earlier releases refuse an entry whose `readmitted`
   * names an absent node.
   */
  readmitted: v.optional(v.int(1)),
};

/** The HSM tokens of a node after its first: its successors and its spare. */
export const succession = v.strictObject({
  node: id,
  /**
   * Incarnations 1, 2... The last is the spare. `link` is the previous token's signature that certifies this one
   * (chain.ts).
   */
  tokens: v.pipe(
    v.array(
      v.strictObject({
        identityKey: point,
        sealingKey: point,
        link: signature,
        token: tokenKind,
        attestation: v.optional(attestation),
      }),
    ),
    v.minLength(1),
    v.maxLength(INCARNATION_MAX),
  ),
  /** Spares that were replaced before they took over, oldest first. None is proven destroyed. */
  withdrawn: v.optional(
    v.list(
      v.strictObject({ spareIncarnation: v.int(1), identityKey: point, sealingKey: point, token: tokenKind }),
      1,
      WITHDRAWALS_MAX,
    ),
  ),
  /** The sealing keys of all spares whose replacement has ever been proposed for approval in TPM custody. */
  replaceable: v.optional(v.list(point, 1, WITHDRAWALS_MAX)),
  ...successionState,
  /**
   * Set if the last token is active and has no spare yet. It then holds that token's state
   * (entry-successions.ts).
   */
  takenOver: v.optional(v.strictObject(successionState)),
});

/** A restore: the entry with the number `entry` tells the listed tokens to import the fleet snapshot. */
export const restored = v.strictObject({
  entry: v.int(1),
  snapshot: id,
  tokens: v.list(v.strictObject({ node: id, incarnation: v.int(1) }), 1, 7),
});
export type Restored = v.Output<typeof restored>;

/**
 * The ways in which somebody may still use an HSM token after its handover to a TPM: with a PIN that could not be
 * changed or is short, as its security officer, or through a copy or clone.
 */
export const residualAccess = v.array(v.picklist(['pin', 'officer', 'copies']));

/** `disk`: SoftHSM on a disk whose key only the TPM releases. */
export const tokenStorage = v.picklist(['hsm', 'disk']);

/** A token whose PIN the TPM of an appliance keeps (trust/custody.ts). */
export const custody = v.strictObject({
  sealingKey: point,
  host,
  /** Who runs the TPM, if it is a virtual one. */
  provider: v.optional(word),
  storage: tokenStorage,
  waysBack: residualAccess,
  /** The TUF key id of the witness's root key. A new image must be listed in its log for `waitSeconds`. */
  witness: id,
  waitSeconds: v.int(0),
});

const vkeyText = v.pipe(v.string(), v.regex(/^[^\p{C}\s]+$/u));
const keyText = v.pipe(v.string(), v.regex(/^[\w-]{44}$/));

/** The policy by which a host in TPM custody accepts or refuses changes (docs/spec/custody.md). */
export const custodyPolicy = v.strictObject({
  version: v.int(1),
  /** The origin (name) of the log that must list each change during its waiting time. */
  origin: word,
  cosigners: v.list(vkeyText, 1, 32),
  /** How many cosigners must attest that the waiting time has passed. */
  threshold: v.int(1, 32),
  /** The SHA-256 of each root certificate that may certify the TPM of a spare. */
  vendorRoots: v.list(id, 0, 256),
  releaseKey: vkeyText,
  /** Whether the fleet's tokens were already in TPM custody before there was a policy. */
  isAdopted: v.boolean(),
  /** The TUF key id of the standby witness's root key (docs/spec/standby.md). */
  standby: v.exactOptional(id),
  /** The standby witnesses that have taken over. The last one replaces the witness that the fixed policy names. */
  successors: v.exactOptional(v.array(id)),
});

export const policyChange = v.strictObject({ kind: v.literal('policy'), policy: custodyPolicy });

export const BOOT_EVENTS_MAX = 32;

/** The TPM measurements that a host takes before it boots its image. `boot` lists the digests for PCR 4. */
export const firmwareDigests = v.strictObject({ pcr0: id, pcr2: id, boot: v.list(id, 0, BOOT_EVENTS_MAX) });

/** A proposed firmware change for the host of the token that has `sealingKey`. */
export const firmwareChange = v.strictObject({
  kind: v.literal('firmware'),
  sealingKey: keyText,
  firmware: firmwareDigests,
});

export const spareChange = v.strictObject({
  kind: v.literal('spare'),
  /** The identity key of the token that is to certify the new spare. */
  certifier: keyText,
  /** The sealing key of the spare that the new one replaces, if there is one. */
  replaces: v.exactOptional(keyText),
  identityKey: keyText,
  sealingKey: keyText,
  storage: tokenStorage,
  tokenClass: tokenKind.entries.class,
  waysBack: residualAccess,
  /** `attestationKey`, `endorsement` and `firmware` describe the spare's host, as in the schema `host`. */
  attestationKey: keyText,
  endorsement: id,
  firmware: id,
  /** The digests of the programs that the firmware runs before the image, if any. */
  firmwarePrograms: v.exactOptional(v.list(id, 1, BOOT_EVENTS_MAX)),
});

export const proposedChange = v.variant('kind', [spareChange, policyChange, firmwareChange]);
