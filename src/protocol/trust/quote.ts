/**
 * Checks a TPM 2.0 quote of an appliance (docs/spec/formats.md, "Quote"). The TPM signs what was booted, and the
 * digest of a statement by the appliance's agent. So the statement can be trusted if the booted image is trusted.
 */
import {
  concatBytes,
  equalBytes,
  fromBase64url,
  type Id,
  idFromBytes,
  idToBytes,
  utf8,
} from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import type { EntryNode } from '../fleet/entry.ts';
import { BOOT_EVENTS_MAX, id, residualAccess, tokenKind, tokenStorage } from '../fleet/entry-fields.ts';
import { type Quote, quoteSchema } from '../fleet/quote-format.ts';
import { hash, type Verify } from '../statements/signed.ts';
import { extended, type Firmware, firmwareId, standardBoot } from './firmware.ts';
import {
  parseAttest,
  quoteInfo,
  SHA256_DIGEST_SIZE,
  TPM_GENERATED_VALUE,
  TPM_ST_ATTEST_QUOTE,
  TpmReader,
} from './tpm-structures.ts';

export const STATEMENT_TYPE = 'holdfast/appliance/v1';
export const NONCES_MAX = 256;

/**
 * The PCRs that measure the firmware and the drivers that it loaded. (Attack: a boot variable loads a driver
 * from the disk.)
 */
export const FIRMWARE_PCRS = [0, 2];
/** The PCR that measures the programs which the firmware started. */
export const BOOT_PCR = 4;
/**
 * The PCRs that measure what the firmware started, and the kernel image's sections. 12 and 13 must be zero.
 * (Attack: a boot entry replaces the command line, and with it the root. That changes only PCR 12.)
 */
export const IMAGE_PCRS = [BOOT_PCR, 11, 12, 13];

/** The last events of PCR 4 are the unified kernel image, and the kernel in it. */
export const IMAGE_PROGRAMS = 2;

const gateState = v.object({
  /** `stopped`: this host never runs a node again. */
  phase: v.picklist(['active', 'stopped', 'erased']),
  tokenClass: tokenKind.entries.class,
  /** The TUF key id of the witness's root key, once the token belongs to a fleet. */
  witness: v.optional(id),
  /** The TUF key id of the standby witness that has replaced the witness. */
  successor: v.optional(id),
  /** The digest of the sealed policy. A token of release 0.4 has none until it is adopted. */
  policy: v.optional(id),
  /** Whether the host may still accept a spare of the first ceremony, which has no waiting time. */
  awaitsFirstSpare: v.boolean(),
  /** The sealing key of its spare, in base64url. */
  spare: v.optional(v.string()),
  /** During an upgrade: the measurements of both images that can read the state. */
  images: v.array(id),
  /** During an update: the ids of both firmwares under which the state opens. */
  firmwares: v.optional(v.array(id)),
  /** How many starts beyond the host's allowance the witness has approved. */
  extraStarts: v.optional(v.int(0)),
  /** How often the token has voted again after it had lost its counters. */
  resets: v.int(0),
  /** How often the login settings have changed, and since when the present ones hold. */
  login: v.optional(v.object({ changes: v.int(0), since: v.isoTime() })),
});

/**
 * The user login settings of a host's tenants. `digest` covers all settings of its tenants, and the files that they
 * name.
 */
const loginSettings = v.object({
  digest: id,
  tenants: v.array(
    v.object({
      name: v.string(),
      issuers: v.array(v.object({ issuer: v.string(), keys: v.string() })),
      guessDelaysMs: v.array(v.int(0)),
      /** The origin to which notices go. */
      notices: v.optional(v.string()),
      coolingOffSeconds: v.int(0),
      erasureKeys: v.int(0),
    }),
  ),
  /** How many tenants are left out, because a quote has little room. */
  omitted: v.int(0),
});
export type LoginSettings = v.Output<typeof loginSettings>;

/** An appliance's report on the HSM token whose PIN its TPM keeps (appliance/agent/custody-driver.ts). */
export const heldToken = v.object({
  storage: tokenStorage,
  waysBack: residualAccess,
  /** Whether people had the PIN before. */
  isHandedOver: v.boolean(),
  /**
   * Whether the running image created the whole state, and has accepted no change to it through the approval gate.
   */
  isOwn: v.boolean(),
  /**
   * Set once the token belongs to a fleet. `terms` is the digest of its fixed policy, and the keys are in
   * base64url.
   */
  bound: v.optional(
    v.object({ terms: id, waitSeconds: v.int(0), identityKey: v.string(), sealingKey: v.string() }),
  ),
  /**
   * How often the token continued with counters that were not proven current, and the latest times by the
   * host's clock.
   */
  unverifiedStarts: v.int(0),
  unverifiedAt: v.array(v.isoTime()),
  /** The state of the gate, which checks that changes were approved and have waited. Absent in release 0.4. */
  gate: v.optional(gateState),
});
export type HeldToken = v.Output<typeof heldToken>;

const statement = v.object({
  type: v.literal(STATEMENT_TYPE),
  nonces: v.list(id, 1, NONCES_MAX),
  /** PEM: the TLS certificate of the agent. Its key is made at each boot, and never leaves the memory. */
  certificate: v.string(),
  /** `lost`: the TPM does not release the only PIN. `running`: the core has opened the token with the identity key of `node`. */
  state: v.picklist(['unconfigured', 'custodians', 'lost', 'starting', 'running']),
  node: v.optional(id),
  /** The digest of the sealed policy: the settings that custodians agree to. */
  terms: v.optional(id),
  custody: v.optional(heldToken),
  login: v.optional(loginSettings),
  /** All digests of PCR 4, unless it begins with the standard ones. */
  bootEvents: v.optional(v.list(id, IMAGE_PROGRAMS, BOOT_EVENTS_MAX + IMAGE_PROGRAMS)),
});
export type Statement = v.Output<typeof statement>;

export interface Attested extends Statement {
  /** The measurement of the image. */
  readonly image: Id;
  readonly firmware: Id;
  /** The digests from which the id `firmware` is computed. */
  readonly digests: Firmware;
}

export interface Booted {
  readonly firmware: Firmware;
  /** The values that IMAGE_PCRS have after the standard events. Their digest is the image's measurement. */
  readonly imagePcrs: Uint8Array;
}

/** @param pcrs the values of FIRMWARE_PCRS and IMAGE_PCRS @throws `not-signed` if the events do not give PCR 4 */
export function readPcrs(pcrs: Uint8Array, bootEvents?: readonly Id[]): Booted {
  const read = new TpmReader(pcrs);
  const next = (): Id => idFromBytes(read.bytes(SHA256_DIGEST_SIZE));
  const values = { pcr0: next(), pcr2: next() };
  if (bootEvents === undefined)
    return { firmware: { ...values, boot: standardBoot() }, imagePcrs: read.rest };
  if (extended(bootEvents) !== next())
    fail('not-signed', 'the TPM has measured other events than the quote lists');
  const standardPcr = extended([...standardBoot(), ...bootEvents.slice(-IMAGE_PROGRAMS)]);
  return {
    firmware: { ...values, boot: bootEvents.slice(0, -IMAGE_PROGRAMS) },
    imagePcrs: concatBytes(idToBytes(standardPcr), read.rest),
  };
}

/** @throws `malformed` */
export function parseQuote(text: string): Quote {
  return decode(quoteSchema, text, 'the quote');
}

export const isSignedByHost = (
  quote: Quote,
  host: { readonly attestationKey: Uint8Array },
  verify: Verify,
): boolean => verify(host.attestationKey, fromBase64url(quote.attest), fromBase64url(quote.signature));

/**
 * @param attestationKey a key that signs only what its TPM has made
 * @throws `not-signed` for another TPM, another nonce, or values that the TPM did not sign; `malformed`
 */
export function verifyQuote(quote: Quote, attestationKey: Uint8Array, nonce: Id, verify: Verify): Attested {
  const attest = fromBase64url(quote.attest);
  const pcrs = fromBase64url(quote.pcrs);
  if (!isSignedByHost(quote, { attestationKey }, verify))
    fail('not-signed', 'the quote comes from another TPM than the enrolled one');
  const { magic, type, extraData, attested } = parseAttest(attest);
  const isOfQuote =
    magic === TPM_GENERATED_VALUE &&
    type === TPM_ST_ATTEST_QUOTE &&
    equalBytes(extraData, idToBytes(hash(utf8(quote.statement)))) &&
    equalBytes(attested, quoteInfo([...FIRMWARE_PCRS, ...IMAGE_PCRS], idToBytes(hash(pcrs))));
  if (!isOfQuote) fail('not-signed', 'the TPM signed something else than the quote says');
  const stated = decode(statement, quote.statement, 'the statement of the quote');
  if (!stated.nonces.includes(nonce)) fail('not-signed', 'the quote is for another nonce, so it is a replay');
  const { firmware, imagePcrs } = readPcrs(pcrs, stated.bootEvents);
  return { ...stated, firmware: firmwareId(firmware), digests: firmware, image: hash(imagePcrs) };
}

/**
 * As `verifyQuote`, for the enrolled host of a node.
 * @param nodes all nodes of its fleet, to name one whose quote was relayed
 * @throws also `not-found` if the node has no enrolled host
 */
export function verifyHost(
  quote: Quote,
  node: EntryNode,
  nodes: readonly EntryNode[],
  nonce: Id,
  verify: Verify,
): Attested {
  const { attestationKey } =
    node.host ?? fail('not-found', `the fleet entry enrols no host for ${node.name}`);
  const signer = nodes.find(({ host }) => host && isSignedByHost(quote, host, verify));
  if (signer !== undefined && signer.id !== node.id)
    fail('not-signed', `the quote is relayed from the host of ${signer.name}`);
  return verifyQuote(quote, attestationKey, nonce, verify);
}

function decode<T>(schema: v.Schema<T>, text: string, what: string): T {
  const value = v.parseJson(text, what);
  return v.decodeJson(schema, value, what);
}
