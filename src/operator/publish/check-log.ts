/**
 * The operator checks the log before it countersigns. The signed tree must contain the one that was seen before,
 * and every entry since then must be the operator's own. (Attacks: the witness, or somebody with its keys, logs a
 * fleet of their own with stolen entry-signing keys; somebody rolls back the log, or shows two trees.) A refused
 * checkpoint is kept as evidence. An accepted one is saved before it is returned.
 */

import { alarm, type Clock } from '#protocol/base';
import { formatNote, type Vkey } from '#protocol/notes';
import {
  consistencyProof,
  type HashReader,
  inclusionProof,
  leafHash,
  openCheckpoint,
  type SignedCheckpoint,
  verifyConsistency,
  verifyInclusion,
} from '#protocol/tlog';
import { leafAt, tileReader } from '#transparency/tiles';
import type { LogReader } from '../clients/witness.ts';
import type { OperatorState } from './state.ts';

export interface CheckedLog {
  readonly checkpoint: SignedCheckpoint;
  /** The last entry of the log as text, with its index and inclusion proof. */
  readonly last: { readonly note: string; readonly index: number; readonly proof: readonly Uint8Array[] };
}

/** The inputs of one check of the log: its current checkpoint, and the one that was seen before. */
interface LogCheck {
  readonly log: LogReader;
  readonly state: OperatorState;
  readonly clock: Clock;
  /** The checkpoint that the log shows now. */
  readonly shown: string;
  readonly seen: SignedCheckpoint | undefined;
}

/**
 * Checks the log.
 * @param keys the log's keys from all roots, the newest last. Only the newest signs now. Trees that were seen
 *   under an earlier key of the same name still count. (Attack: a log starts its history again after its key
 *   was replaced.)
 * @returns undefined for a log that never had an entry
 * @throws `alarm`, naming the folder with the evidence, if the log was rolled back, shows another history, or
 *   has an entry of somebody else; `not-signed` if the log did not sign the checkpoint; `malformed`
 */
export async function checkLog(
  log: LogReader,
  keys: readonly Vkey[],
  state: OperatorState,
  clock: Clock,
): Promise<CheckedLog | undefined> {
  const key = keys.at(-1) ?? alarm('a log without a key');
  const seen = seenOf(
    keys.filter(({ name }) => name === key.name),
    state,
  );
  const text = await log.checkpoint();
  const check: LogCheck = { log, state, clock, shown: text ?? '', seen };
  const checkpoint = text === undefined ? undefined : openCheckpoint(text, key);
  if ((checkpoint?.size ?? 0) < (seen?.size ?? 0))
    return refuse(check, 'rolled-back', 'the log was rolled back: it has fewer entries than before');
  if (checkpoint === undefined || checkpoint.size === 0) return undefined;
  const read = tileReader(checkpoint.size, (tile) => log.tile(tile));
  await requireConsistent(check, checkpoint, read);
  await requireOwnEntries(check, checkpoint, read);
  const last = await lastOf(check, checkpoint, read);
  state.saveSeen(key, formatNote(checkpoint.note));
  return { checkpoint, last };
}

/** Returns the largest tree that was seen. */
function seenOf(keys: readonly Vkey[], state: OperatorState): SignedCheckpoint | undefined {
  const all = keys.flatMap((key) => {
    const text = state.seen(key);
    return text === undefined ? [] : [openCheckpoint(text, key)];
  });
  return all.reduce<SignedCheckpoint | undefined>(
    (most, checkpoint) => (most === undefined || checkpoint.size >= most.size ? checkpoint : most),
    undefined,
  );
}

async function requireConsistent(
  check: LogCheck,
  { size, root }: SignedCheckpoint,
  read: HashReader,
): Promise<void> {
  const { seen } = check;
  if (seen === undefined) return;
  const proof = await consistencyProof(seen.size, size, read);
  if (!verifyConsistency({ oldSize: seen.size, oldRoot: seen.root, size, root, proof }))
    refuse(
      check,
      'another-past',
      'the log does not contain the tree that it signed before: it shows two histories',
    );
}

async function requireOwnEntries(
  check: LogCheck,
  checkpoint: SignedCheckpoint,
  read: HashReader,
): Promise<void> {
  const { size, root } = checkpoint;
  for (let index = check.seen?.size ?? 0; index < size; index += 1) {
    const leaf = await leafAt(index, checkpoint.size, (tile) => check.log.tile(tile));
    const shown = { [`${index}.entry`]: leaf };
    const proof = await inclusionProof(index, size, read);
    if (!verifyInclusion({ leaf: leafHash(leaf), index, size, root, proof }))
      refuse(check, 'another-entry', 'the log shows an entry that is not in the tree it signed', shown);
    if (check.state.submitted(leafHash(leaf)) === undefined)
      refuse(check, 'foreign-entry', 'the log holds an entry that this operator did not submit', shown);
  }
}

/** Verifies the last entry. If the log did not grow, no other check has read it. */
async function lastOf(
  check: LogCheck,
  { size, root }: SignedCheckpoint,
  read: HashReader,
): Promise<CheckedLog['last']> {
  const index = size - 1;
  const leaf = await read(0, index);
  const proof = await inclusionProof(index, size, read);
  const note = check.state.submitted(leaf);
  if (note === undefined || !verifyInclusion({ leaf, index, size, root, proof }))
    return refuse(check, 'another-entry', 'the last entry of the log has changed since it was last seen');
  return { note, index, proof };
}

/**
 * Saves the evidence of a refused log, and throws.
 * @param what part of the name of the evidence folder
 */
function refuse(
  { state, clock, shown, seen }: LogCheck,
  what: string,
  message: string,
  extraFiles: Readonly<Record<string, Uint8Array>> = {},
): never {
  const files = {
    'shown.checkpoint': shown,
    ...(seen && { 'seen.checkpoint': formatNote(seen.note) }),
    ...extraFiles,
  };
  return alarm(`${message}. Nothing was countersigned`, {
    evidence: state.saveEvidence(what, clock(), files),
  });
}
