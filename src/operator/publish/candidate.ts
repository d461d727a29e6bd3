/**
 * An entry that is not in the log yet: its line, and the signatures collected so far. It is saved after each
 * signature, so that an interrupted command continues with the same entry, and asks no entry-signing key and no
 * node twice.
 */

import { type FleetEntry, parseEntry } from '#protocol/fleet';
import { formatSignatureLine, type NoteSignature, parseSignatureLine } from '#protocol/notes';
import * as v from '#protocol/schema';
import type { OperatorState } from './state.ts';

export interface Candidate {
  /** When the entry was drafted. Drafting again with this time must give the same entry. */
  readonly draftedMs: number;
  readonly entry: FleetEntry;
  readonly signatures: readonly NoteSignature[];
}

const storedCandidate = v.strictObject({
  draftedMs: v.int(),
  line: v.string(),
  signatures: v.array(v.string()),
});

export function readCandidate(state: OperatorState): Candidate | undefined {
  if (state.candidate === undefined) return undefined;
  const { draftedMs, line, signatures } = v.parse(storedCandidate, JSON.parse(state.candidate));
  return { draftedMs, entry: parseEntry(line), signatures: signatures.map(parseSignatureLine) };
}

/** Adds signatures and saves the candidate. @returns the new candidate */
export function addSignatures(
  state: OperatorState,
  candidate: Candidate,
  more: readonly NoteSignature[],
): Candidate {
  const whole = { ...candidate, signatures: [...candidate.signatures, ...more] };
  const { draftedMs, entry, signatures } = whole;
  const value: v.Input<typeof storedCandidate> = {
    draftedMs,
    line: entry.line,
    signatures: signatures.map(formatSignatureLine),
  };
  state.saveCandidate(JSON.stringify(value));
  return whole;
}
