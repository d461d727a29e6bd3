/**
 * The checks of the log and its cosignatures. verdict.ts calls them in order. Each throws a HoldfastError
 * whose message says what does not hold.
 */
import { equalBytes, idToBytes, utf8 } from '../base/bytes.ts';
import { DAY_MS, HOUR_MS } from '../base/durations.ts';
import type { SignedCheckpoint } from '../tlog/checkpoint.ts';
import { type Algorithms, cosignatureTimeWith } from '../tlog/cosignature-format.ts';
import { verifyConsistency } from '../tlog/merkle.ts';
import { parseProof, verifyProof } from '../tlog/proof.ts';
import type { Vkey } from '../tlog/vkey.ts';
import type { BundleParts } from './bundle.ts';
import { failCheck, type Passed } from './check.ts';
import { isoTime } from './entry-rules.ts';
import type { Root } from './root.ts';
import type { Seen } from './seen.ts';

export const FRESHNESS_MS = 14 * DAY_MS;
/** How far the clocks of cosigners may be ahead of this one. */
const AHEAD_MS = HOUR_MS;

export interface Included {
  readonly checkpoint: SignedCheckpoint;
  /** Number of leaves after this one. */
  readonly newer: number;
}

/**
 * Verifies the proof that the log contains the entry. The leaf is the exact text of the signed entry, so a
 * changed entry fails.
 */
export function checkInclusion(
  { entry, proof: text }: BundleParts,
  { log }: Root,
  { ed25519 }: Algorithms,
): Passed<Included> {
  const proof = parseProof(text);
  const checkpoint = verifyProof(proof, utf8(entry), log, ed25519);
  const { size, origin } = checkpoint;
  return {
    value: { checkpoint, newer: size - 1 - proof.index },
    message: 'The entry is in the tree that the log signed.',
    evidence: { log: origin, index: proof.index, size },
  };
}

/** @returns the time of the cosignature, in seconds since 1970 */
export function checkCosignature(
  who: 'witness' | 'operator',
  { checkpoint }: Included,
  vkey: Vkey,
  algorithms: Algorithms,
): Passed<number> {
  const time = cosignatureTimeWith(checkpoint.note, vkey, algorithms);
  const evidence = { name: vkey.name };
  if (time === undefined)
    return failCheck(`the ${who} did not ${who === 'operator' ? 'countersign' : 'cosign'} the log`, evidence);
  const at = isoTime(time * 1000);
  const message =
    who === 'witness'
      ? `The witness ${vkey.name} cosigned the log at ${at}.`
      : `The operator countersigned the log at ${at}, as ${vkey.name}.`;
  return { value: time, message, evidence: { ...evidence, at } };
}

/** How many cosigners a registration needs. A policy can demand more than the root, but not fewer. */
export const cosignersToRegister = (root: Root, minCosigners: number): number =>
  Math.max(minCosigners, root.cosignerThreshold ?? 0);

/**
 * @returns each cosigner's timestamp, newest first, with future timestamps sorted last. Otherwise one cosigner
 *   could block all registrations by post-dating its cosignature, even though enough others have cosigned.
 */
export function checkCosigners(
  { checkpoint }: Included,
  root: Root,
  wanted: number,
  nowMs: number,
  algorithms: Algorithms,
): Passed<readonly number[]> {
  const worth = (time: number) => (time * 1000 > nowMs + AHEAD_MS ? 0 : time);
  const cosigners = root.cosigners;
  const all = cosigners.map((vkey) => cosignatureTimeWith(checkpoint.note, vkey, algorithms));
  const times = all.flatMap((time) => time ?? []).sort((a, b) => worth(b) - worth(a));
  const namesOf = (hasSigned: boolean): string =>
    cosigners.flatMap(({ name }, i) => ((all[i] !== undefined) === hasSigned ? name : [])).join(', ');
  const missing = namesOf(false);
  const evidence = { got: times.length, expected: wanted };
  if (times.length < wanted)
    failCheck('too few cosigners signed the log', { ...evidence, ...(missing && { missing }) });
  if (wanted === 0) return { value: times, message: 'No cosigner is required.', evidence };
  return {
    value: times,
    message: `${times.length} of ${cosigners.length} cosigners signed the log: ${namesOf(true)}.`,
    evidence,
  };
}

/**
 * The log must not shrink or change.
 * @param consistency a proof from the seen tree to this one, if the caller fetched it from the log's tiles.
 *   Without it, the cosignatures of the witness and the cosigners vouch that a larger tree contains the
 *   seen one.
 */
export function checkLogConsistency(
  { checkpoint }: Included,
  seen: Seen | undefined,
  consistency: readonly Uint8Array[] | undefined,
): Passed<true> {
  if (seen === undefined)
    return {
      value: true,
      message: 'The log is shown here for the first time, so there is no tree to compare with.',
    };
  const { origin, size, root } = checkpoint;
  if (origin !== seen.origin)
    return {
      value: true,
      message: 'The roots name another log than before; it starts with a new tree.',
      evidence: { origin },
    };
  const evidence = { got: size, seen: seen.size };
  if (size < seen.size) failCheck('the log is smaller than it was: it was rolled back', evidence);
  const oldRoot = idToBytes(seen.root);
  if (size === seen.size && !equalBytes(root, oldRoot))
    failCheck('the log showed a different tree of the same size here before', evidence);
  if (consistency === undefined)
    return {
      value: true,
      message: 'The log is not smaller than it was when it was last shown here.',
      evidence,
    };
  if (!verifyConsistency({ oldSize: seen.size, oldRoot, size, root, proof: consistency }))
    failCheck('the log does not contain the tree that it showed here before', evidence);
  return { value: true, message: 'The log contains the tree that it showed here before.', evidence };
}

/**
 * Checks that every needed party has cosigned recently, and that the entry is the last leaf of what they cosigned.
 * Without the first check, a node could serve long-replaced keys with their old proof for ever. Without the second,
 * it could serve them with a fresh proof, because an old entry stays in the log.
 * @param toRegister the timestamps of the cosignatures that a registration needs, if there are enough. A passed
 *   check reports their age even in a recovery, because monitoring uses it to predict when registrations will be
 *   refused.
 */
export function checkFreshness(
  { checkpoint, newer }: Included,
  times: readonly number[],
  toRegister: readonly number[] | undefined,
  { nowMs, freshnessMs }: { readonly nowMs: number; readonly freshnessMs: number },
): Passed<true> {
  if (newer > 0) failCheck('the log has a newer entry than this one', { newer, size: checkpoint.size });
  const latest = Math.max(...times) * 1000;
  if (latest > nowMs + AHEAD_MS)
    failCheck('a cosignature is from the future: check the clock of this device', { at: isoTime(latest) });
  const ageSince = (sinceMs: number) => ({
    oldest: isoTime(sinceMs),
    days: Math.floor((nowMs - sinceMs) / DAY_MS),
    max: freshnessMs / DAY_MS,
  });
  const oldest = Math.min(...times) * 1000;
  if (nowMs - oldest > freshnessMs)
    failCheck('the cosignatures are too old to say that these keys are still in use', ageSince(oldest));
  return {
    value: true,
    message: `Every required party has cosigned since ${isoTime(oldest)}, and the log has no newer entry.`,
    evidence: toRegister ? ageSince(Math.min(...toRegister) * 1000) : {},
  };
}
