/**
 * Makes a `root.json` for root ceremonies. `makeRoot` returns the bytes that both sides sign with keys in
 * their own tokens, and `assembleRoot` adds the signatures. Both refuse a root that clients would refuse.
 */
import { canonicalize } from '@tufjs/canonical-json';
import { fail, fromUtf8, type Id, toHex } from '#protocol/base';
import type { Spread } from '#protocol/fingerprints';
import { parseVkey } from '#protocol/notes';
import { draftTakeover, type StandbyWitness } from '#protocol/publishing';
import { openRoot, parseRoot, type Root, tufKey, tufKeyId, verifyNextRoot } from '#protocol/trust';

export interface RootPlan {
  readonly version: number;
  /** UTC with seconds: 2030-01-01T00:00:00Z. */
  readonly expires: string;
  readonly namespace: string;
  /** The Ed25519 root keys of operator and witness, 32 bytes each. `threshold` of them must sign the next root. */
  readonly operatorRootKeys: readonly Uint8Array[];
  readonly witnessRootKeys: readonly Uint8Array[];
  readonly threshold: number;
  /**
   * The following keys are vkeys (signed-note verifier keys) as text: type 0x01 for release and log, type 0x04 for
   * the rest.
   */
  readonly release: { readonly threshold: number; readonly keys: readonly string[] };
  readonly log: string;
  readonly witness: string;
  readonly operator: string;
  readonly cosigners: readonly string[];
  /** Whether a registration needs a majority of the cosigners. Roots of earlier releases have no such threshold. */
  readonly cosignerMajority?: boolean | undefined;
  readonly cosignerUrls?: Root['cosignerUrls'] | undefined;
  readonly operatorRunsLog?: boolean | undefined;
  /** The rule for spreading nodes over regions and operators. By default `regions-and-operators`. */
  readonly spread?: Spread | undefined;
  /**
   * If set, the ids of the only fleets that may take registrations. They must be in TPM custody (`Root.custody`).
   */
  readonly custody?: readonly string[] | undefined;
  readonly standby?: StandbyWitness | undefined;
}

/**
 * Builds the bytes that the root keys sign.
 * @throws `malformed` if clients would refuse the root
 */
export function makeRoot(plan: RootPlan): Uint8Array {
  const sides = {
    operator: plan.operatorRootKeys.map(tufKeyId),
    witness: plan.witnessRootKeys.map(tufKeyId),
  };
  const releaseKeys = plan.release.keys.map((key) => parseVkey(key).key);
  const role = (keys: readonly Id[], threshold: number) => ({ keyids: keys, threshold });
  const release = role(releaseKeys.map(tufKeyId), plan.release.threshold);
  const keys = [...plan.operatorRootKeys, ...plan.witnessRootKeys, ...releaseKeys];
  // Clients demand one cosigner by default, so a root with a single one needs no threshold.
  const hasThreshold = plan.cosignerMajority && plan.cosigners.length > 1;
  const signed = {
    _type: 'root',
    spec_version: '1.0.31',
    version: plan.version,
    expires: plan.expires,
    consistent_snapshot: true,
    keys: Object.fromEntries(keys.map((key) => [tufKeyId(key), tufKey(key)])),
    roles: {
      root: role([...sides.operator, ...sides.witness], plan.threshold),
      timestamp: release,
      snapshot: release,
      targets: release,
    },
    holdfast: {
      namespace: plan.namespace,
      sides,
      release: plan.release,
      log: plan.log,
      witness: plan.witness,
      operator: plan.operator,
      thirdParties: plan.cosigners,
    },
    ...(hasThreshold && { holdfast_cosigner_threshold: Math.floor(plan.cosigners.length / 2) + 1 }),
    ...(plan.cosignerUrls && { holdfast_cosigner_urls: plan.cosignerUrls }),
    ...(plan.operatorRunsLog && { holdfast_log_keeper: 'operator' }),
    ...(plan.spread === 'regions' && { holdfast_spread: plan.spread }),
    ...(plan.custody && { holdfast_custody: plan.custody }),
    ...(plan.standby && { holdfast_standby: plan.standby }),
  };
  const root = parseRoot(canonicalize({ signatures: [], signed }));
  // Draft the takeover only as a check: it throws for a standby witness that could never take over.
  if (plan.standby) draftTakeover(root);
  return root.signedBytes;
}

/** Warns if hand-written parameters give a root in which any one of several cosigners is enough. */
export const thresholdWarnings = (cosigners: readonly unknown[], cosignerMajority = false): string[] =>
  cosigners.length > 1 && !cosignerMajority
    ? [
        'With this root any one cosigner suffices, so two of them can be shown different logs. Add "cosignerMajority": true.',
      ]
    : [];

export interface RootSignature {
  readonly publicKey: Uint8Array;
  /** The Ed25519 signature, 64 bytes. */
  readonly signature: Uint8Array;
}

/**
 * Adds the signatures to a root, and verifies it.
 * @param before the previous root, if there is one
 * @returns the content of `root.json`
 * @throws `malformed`; `not-signed` unless enough of its own keys and of the previous root's keys signed
 */
export function assembleRoot(
  signedBytes: Uint8Array,
  signatures: readonly RootSignature[],
  before?: Root,
): string {
  const text = serialiseRoot(
    signedBytes,
    signatures.map(({ publicKey, signature }) => ({ keyId: tufKeyId(publicKey), signature })),
  );
  const root = openRoot(text);
  if (before !== undefined) verifyNextRoot(before, root);
  return text;
}

/** Serialises a root with these signatures, which may be too few. */
export function serialiseRoot(signedBytes: Uint8Array, signatures: Root['signatures']): string {
  return canonicalize({
    signatures: signatures.map(({ keyId, signature }) => ({ keyid: keyId, sig: toHex(signature) })),
    signed: parseSigned(signedBytes),
  });
}

function parseSigned(signedBytes: Uint8Array): unknown {
  try {
    return JSON.parse(fromUtf8(signedBytes));
  } catch {
    return fail('malformed', 'the bytes to sign are not those of a root');
  }
}
