/**
 * `POST /sign-subtree` of c2sp.org/tlog-witness: parses the body, and decides whether to sign. Pure:
 * cosigner.ts acts on the decision. Anybody may ask. The witness signs only a subtree of a checkpoint that it
 * cosigned before.
 *
 *   subtree <start> <end>           the leaves [start, end), decimal
 *   <base64 of the subtree's hash>
 *   <proof and checkpoint>          as request.ts says; the checkpoint has a cosignature of this witness
 *
 * The first status that applies is the answer: 404 without an ML-DSA-44 key, 400 for an invalid request or
 * range, 422 for a wrong proof, 404 for an unknown log, and 403 without a valid cosignature of this witness's
 * ML-DSA-44 key.
 */
import { fail } from '#protocol/base';
import { type Note, signaturesOf, type Vkey } from '#protocol/notes';
import {
  cosignatureTime,
  isSubtree,
  parseDecimal,
  parseHash,
  type Subtree,
  verifySubtree,
} from '#protocol/tlog';
import type { Refusal } from './add-checkpoint.ts';
import { parseRequest, signatureProblem, type WitnessRequest } from './request.ts';

export interface SignSubtree extends WitnessRequest {
  readonly subtree: Subtree;
}

/** @throws `malformed`, `too-large` */
export function parseSignSubtree(body: string): SignSubtree {
  const { head, ...request } = parseRequest(body, 2);
  const [range = '', hash] = head;
  const [, start, end] =
    /^subtree (\S+) (\S+)$/.exec(range) ?? fail('malformed', 'expected the line: subtree <start> <end>');
  const subtree = {
    start: parseDecimal(start, 'start'),
    end: parseDecimal(end, 'end'),
    hash: parseHash(hash, 'hash of the subtree'),
  };
  return { subtree, ...request };
}

/**
 * @param isWitnessed whether this witness cosigns the log of the checkpoint
 * @param own the ML-DSA-44 key of this witness. Its Ed25519 key does not count here. (Attack: somebody with a
 *   quantum computer forges an Ed25519 cosignature of another tree, and has the witness sign that tree with
 *   ML-DSA-44.)
 * @returns undefined if the subtree may be signed
 */
export function subtreeRefusalOf(
  { subtree, proof, note, checkpoint }: SignSubtree,
  isWitnessed: boolean,
  own: Vkey,
): Refusal | undefined {
  const { size, root } = checkpoint;
  if (!isSubtree(subtree, size)) return { status: 400, why: 'the range is not a subtree of the checkpoint' };
  if (!verifySubtree({ subtree, size, root, proof }))
    return { status: 422, why: 'the proof does not show that the tree contains this subtree' };
  if (!isWitnessed) return { status: 404, why: 'this log is not cosigned here' };
  const unsigned = signatureProblem(() => isCosignedBy(note, own), 'the ML-DSA-44 key of this witness');
  return unsigned === undefined ? undefined : { status: 403, why: unsigned };
}

/**
 * Whether this key cosigned the checkpoint. A time of zero counts here, because such a cosignature still
 * states that the tree is consistent.
 */
function isCosignedBy(note: Note, own: Vkey): boolean {
  // Verify only the first line. (Attack: somebody repeats a valid line forty times, and the witness spends
  // its time on verifying them.)
  const signatures = signaturesOf(note, own).slice(0, 1);
  // Throws if the line does not verify.
  cosignatureTime({ text: note.text, signatures }, own);
  return signatures.length > 0;
}
