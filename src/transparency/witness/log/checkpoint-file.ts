/**
 * The published checkpoint while it collects signatures: first the log's, then the latest one of each
 * cosigner. A cosignature counts only if it covers exactly the text that the log signed.
 */
import { fail } from '#protocol/base';
import { type Note, type NoteSignature, parseNote, signaturesOf, type Vkey } from '#protocol/notes';
import { cosignatureTime } from '#protocol/tlog';

/** Adds signature lines. A line replaces an earlier one of the same key; new ones come last. */
export function withSignatures({ text, signatures }: Note, lines: readonly NoteSignature[]): Note {
  const byKey = new Map([...signatures, ...lines].map((line) => [`${line.name} ${line.keyId}`, line]));
  return { text, signatures: [...byKey.values()] };
}

/**
 * How far in the future a cosignature may be dated. Clients refuse more (docs/spec/transparency.md, `freshness`).
 */
const AHEAD_MAX_MS = 3_600_000;

/**
 * Returns the operator's cosignature of the published checkpoint.
 * @param sent a signed note with the checkpoint's text, and at least the operator's line
 * @throws `checkpoint-moved` if the text differs; `not-signed`, `malformed`
 */
export function countersignatureOf(
  sent: string,
  published: Note,
  operator: Vkey,
  nowMs: number,
): NoteSignature {
  const note = parseNote(sent);
  if (note.text !== published.text)
    fail('checkpoint-moved', 'this is not the checkpoint that the log publishes');
  const time = cosignatureTime(note, operator);
  if (time === undefined)
    return fail('not-signed', 'the operator did not cosign this checkpoint', { operator: operator.name });
  if (time * 1000 > nowMs + AHEAD_MAX_MS)
    fail('malformed', 'the cosignature is dated in the future: a clock is wrong', { time });
  const before = cosignatureTime(published, operator);
  // Refuse a cosignature that is older than the published one. (Attack: somebody submits an old cosignature
  // of the operator again, and clients find the checkpoint stale.)
  if (before !== undefined && time < before)
    fail('checkpoint-moved', 'a later cosignature of the operator is published', { time, before });
  const lines = signaturesOf(note, operator);
  const line = lines.find(
    (signature) => cosignatureTime({ text: note.text, signatures: [signature] }, operator) === time,
  );
  return line ?? fail('not-signed', 'the operator did not cosign this checkpoint');
}
