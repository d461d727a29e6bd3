/**
 * Parses and formats the part that the two requests of c2sp.org/tlog-witness have in common. add-checkpoint.ts and
 * sign-subtree.ts read the first lines.
 *   <the first lines>
 *   <base64 of one hash>            a proof, at most 63 lines
 *                                   an empty line
 *   <checkpoint>
 */
import { fail, HoldfastError, toBase64 } from '#protocol/base';
import { type Note, parseNote } from '#protocol/notes';
import { type Checkpoint, parseCheckpoint, parseHash } from '#protocol/tlog';

const PROOF_LINES_MAX = 63;

/** A checkpoint, and a proof that leads to its root. Nothing is verified yet. */
export interface WitnessRequest {
  readonly proof: readonly Uint8Array[];
  readonly note: Note;
  readonly checkpoint: Checkpoint;
}

/** @param headLines the number of lines before the proof @throws `malformed`, `too-large` */
export function parseRequest(
  body: string,
  headLines: number,
): WitnessRequest & { readonly head: readonly string[] } {
  const end = body.indexOf('\n\n');
  if (end < 0) return fail('malformed', 'expected an empty line, and a checkpoint after it');
  const lines = body.slice(0, end).split('\n');
  const proof = lines.slice(headLines);
  if (proof.length > PROOF_LINES_MAX)
    return fail('malformed', `a proof has at most ${PROOF_LINES_MAX} lines`, { got: proof.length });
  const note = parseNote(body.slice(end + 2));
  return {
    head: lines.slice(0, headLines),
    proof: proof.map((line) => parseHash(line, 'a line of the proof')),
    note,
    checkpoint: parseCheckpoint(note.text),
  };
}

/** @param checkpoint the signed note */
export function formatRequest(
  head: readonly string[],
  proof: readonly Uint8Array[],
  checkpoint: string,
): string {
  return [...head, ...proof.map(toBase64), '', checkpoint].join('\n');
}

/**
 * @param isSigned false if the signature is missing; throws `not-signed` if it does not verify
 * @returns the reason for the status 403; undefined if `key` signed the checkpoint
 */
export function signatureProblem(isSigned: () => boolean, key: string): string | undefined {
  try {
    return isSigned() ? undefined : `${key} did not sign the checkpoint`;
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'not-signed') return error.message;
    throw error;
  }
}
