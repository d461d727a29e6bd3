/**
 * The sealed policy to which a token in TPM custody is bound, and the check of settings against it. Its
 * `FixedPolicy` (`terms` in stored formats) never changes. Its `CustodyPolicy` can change after a wait in the log
 * (gate.ts). Pure.
 */

import { parseReleaseKey } from '#node/release';
import type { CustodyPolicy } from '#protocol/attestation';
import { fail, type Id, toHex, toId, utf8 } from '#protocol/base';
import { custodyPolicy, type Fleet, parseEntry } from '#protocol/fleet';
import { NOTE_KEY, parseVkey } from '#protocol/notes';
import { hasWitness } from '#protocol/publishing';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import { openRoot, type Root, tufKeyId } from '#protocol/trust';
import { type Settings, withoutHosts } from '../settings/settings.ts';
import { refuseUnless } from './refusals.ts';

const fixedPolicySchema = v.strictObject({
  /** The fleet's first entry as a line of JSON, after `withoutHosts`. */
  entry: v.string(),
  /** The witness's root key, in base64url. */
  witnessRootKey: v.string(),
  waitSeconds: v.int(0),
  /**
   * The release key and the digests of the TPM vendors' root certificates, as of the first ceremony. They apply
   * only until the token has a `CustodyPolicy`.
   */
  releaseKey: v.string(),
  makers: v.array(v.string()),
});
export type FixedPolicy = v.Output<typeof fixedPolicySchema>;

/** The policies to which a ceremony binds a token. A ceremony of release 0.4 sends only the fixed policy. */
export const bindingSchema = v.strictObject({
  ...fixedPolicySchema.entries,
  policy: v.optional(custodyPolicy),
  awaitsFirstSpare: v.optional(v.boolean()),
});
export type Binding = v.Output<typeof bindingSchema>;

export const fixedPolicyDigest = ({
  entry,
  witnessRootKey,
  releaseKey,
  makers: vendorRoots,
  waitSeconds,
}: FixedPolicy): Id =>
  hash(utf8(JSON.stringify([entry, witnessRootKey, releaseKey, vendorRoots, waitSeconds])));

export const fleetOf = ({ entry }: FixedPolicy): Fleet =>
  parseEntry(entry).fleets[0]?.fleet ?? fail('alarm', 'an entry without a fleet');

export const witnessOf = ({ witnessRootKey }: FixedPolicy): Id =>
  tufKeyId(Buffer.from(witnessRootKey, 'base64url'));

export const activeWitness = (fixedPolicy: FixedPolicy, policy?: CustodyPolicy): Id =>
  policy?.successors?.at(-1) ?? witnessOf(fixedPolicy);

/** Opens a root, and checks that it names the active witness. @param policy if omitted, the original witness */
export function openWitnessedRoot(text: string, fixedPolicy: FixedPolicy, policy?: CustodyPolicy): Root {
  const root = openRoot(text);
  refuseUnless(hasWitness(root, activeWitness(fixedPolicy, policy)), 'otherWitness');
  return root;
}

/**
 * The policy for a token that release 0.4 bound without one. That release demanded one cosigner, so the threshold
 * is 1.
 */
export function adoptedPolicy({ makers: vendorRoots, releaseKey }: FixedPolicy, root: Root): CustodyPolicy {
  return {
    version: 1,
    origin: root.log.name,
    cosigners: root.cosigners.map(({ text }) => text),
    threshold: 1,
    vendorRoots: vendorRoots.map(toId),
    releaseKey: releaseKey.trim(),
    isAdopted: true,
  };
}

/**
 * Refuses a policy that nothing can satisfy, because no later policy could pass the gate to replace it. Also
 * refuses one cosigner's key under two names, which would count twice.
 */
export function requireUsable({
  cosigners,
  threshold,
  releaseKey,
  standby,
  successors = [],
}: CustodyPolicy): void {
  // A standby witness takes over only once. Otherwise the operator could replay the cosigners' statements from its
  // first takeover, and so replace a witness that still runs.
  refuseUnless(standby === undefined || !successors.includes(standby), 'formerWitness');
  parseReleaseKey(releaseKey);
  const keys = cosigners.map(parseVkey).flatMap(({ type, key }) => (type === NOTE_KEY ? [] : toHex(key)));
  refuseUnless(new Set(keys).size === cosigners.length && threshold <= cosigners.length, 'unusablePolicy');
}

/**
 * @throws `not-allowed` if these settings would make the node trust another witness or fleet than the sealed ones,
 *   or would require no cosigner
 */
export function requireWithin({ files, config, entry }: Settings, fixedPolicy: FixedPolicy): void {
  const transparency =
    config.transparency ?? fail('not-allowed', 'TPM custody needs a logged fleet: holdfast deploy root');
  openWitnessedRoot(files[transparency.rootFile] ?? '', fixedPolicy);
  refuseUnless((transparency.minCosigners ?? 1) >= 1, 'noCosigner');
  refuseUnless(withoutHosts(entry) === fixedPolicy.entry, 'otherEntry');
}
