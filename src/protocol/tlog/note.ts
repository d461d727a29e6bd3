/**
 * Signed notes (c2sp.org/signed-note): a text that ends in a line feed, an empty line, and signature lines:
 *
 *   — <key name> <base64( 4 key id | signature )>
 *
 * Checkpoints and fleet entries are notes. Parsing and formatting a note gives the same text again.
 * `parseNote` refuses control characters, other spellings of base64, a last line without a line feed, and
 * notes beyond the bounds below. A signature of an unknown key is kept and has no meaning. If a signature of
 * a known key does not verify, the whole note is refused.
 */

import { hexToBytes } from '@noble/hashes/utils.js';
import { fromBase64, toBase64 } from '../base/base64.ts';
import { concatBytes, isWellFormed, toHex, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type VerifyBytes, verifyEd25519 } from './ed25519.ts';
import { isKeyName, NOTE_KEY, type SignBytes, type Vkey } from './vkey.ts';

/** The limit of Go's sumdb/note. */
export const SIGNATURES_MAX = 100;
/** Enough for sixteen post-quantum cosignatures, and for the largest leaf. */
export const NOTE_BYTES_MAX = 256 * 1024;

export interface NoteSignature {
  readonly name: string;
  /** 8 lower-case hex digits. */
  readonly keyId: string;
  /** The bytes after the key id: the signature for type 0x01; a time and the signature for type 0x04. */
  readonly signature: Uint8Array;
}

export interface Note {
  /** The signed text, with its final line feed. */
  readonly text: string;
  readonly signatures: readonly NoteSignature[];
}

const PREFIX = '— ';
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what must not be there
const CONTROL = /[\u0000-\u0009\u000b-\u001f]/;

/** @throws `malformed`, `too-large` */
export function parseNote(note: string): Note {
  if (note.length > NOTE_BYTES_MAX || utf8(note).length > NOTE_BYTES_MAX)
    fail('too-large', `a note has at most ${NOTE_BYTES_MAX} bytes`);
  if (!isWellFormed(note) || CONTROL.test(note))
    fail('malformed', 'a note is UTF-8 without control characters');
  const split = note.lastIndexOf('\n\n');
  if (split < 0 || !note.endsWith('\n'))
    fail('malformed', 'a note is a text, an empty line, and lines of signatures');
  const lines = note.slice(split + 2, -1).split('\n');
  if (lines.length > SIGNATURES_MAX)
    fail('too-large', `a note has at most ${SIGNATURES_MAX} signatures`, { got: lines.length });
  return { text: note.slice(0, split + 1), signatures: lines.map(parseSignatureLine) };
}

/** Parses a signature line without its line feed. @throws `malformed` */
export function parseSignatureLine(line: string): NoteSignature {
  const [name, encoded, ...more] = line.startsWith(PREFIX) ? line.slice(PREFIX.length).split(' ') : [];
  if (name === undefined || encoded === undefined || more.length > 0 || !isKeyName(name))
    return fail('malformed', 'expected a signature line: — <key name> <base64>');
  const bytes = fromBase64(encoded);
  if (bytes.length < 5)
    fail('malformed', 'a signature has a key id of 4 bytes and at least one more byte', { name });
  return { name, keyId: toHex(bytes.subarray(0, 4)), signature: bytes.subarray(4) };
}

/** @returns the signature line without its line feed */
export function formatSignatureLine({ name, keyId, signature }: NoteSignature): string {
  return `${PREFIX}${name} ${toBase64(concatBytes(hexToBytes(keyId), signature))}`;
}

/** @throws `malformed`, `too-large` if `parseNote` would refuse the note */
export function formatNote({ text, signatures }: Note): string {
  const note = `${text}\n${signatures.map((signature) => `${formatSignatureLine(signature)}\n`).join('')}`;
  const read = parseNote(note);
  return read.text === text ? note : fail('malformed', 'the text of a note ends in a line feed');
}

/** Returns the signatures that name this key. It does not verify them. */
export function signaturesOf(
  { signatures }: Pick<Note, 'signatures'>,
  { name, keyId }: Pick<Vkey, 'name' | 'keyId'>,
): readonly NoteSignature[] {
  return signatures.filter((signature) => signature.name === name && signature.keyId === keyId);
}

/**
 * Whether a key of type 0x01 signed the note.
 * @throws `not-signed` if a line names the key and does not verify, because that refuses the whole note
 */
export function isSignedBy(note: Note, vkey: Vkey): boolean {
  return isSignedByWith(note, vkey, verifyEd25519);
}

/** As `isSignedBy`, with the caller's Ed25519. */
export function isSignedByWith(note: Note, vkey: Vkey, ed25519: VerifyBytes): boolean {
  if (vkey.type !== NOTE_KEY)
    return fail('malformed', 'only keys of type 0x01 sign notes', { name: vkey.name });
  const lines = signaturesOf(note, vkey);
  for (const { signature } of lines) {
    if (!ed25519(vkey.key, utf8(note.text), signature))
      fail('not-signed', 'a signature of a note does not verify', { name: vkey.name });
  }
  return lines.length > 0;
}

/**
 * Signs the text of a note with a key of type 0x01.
 * @throws `not-signed` if `sign` does not use the key of `vkey`
 */
export async function signNote(text: string, vkey: Vkey, sign: SignBytes): Promise<NoteSignature> {
  const line = { name: vkey.name, keyId: vkey.keyId, signature: await sign(utf8(text)) };
  if (!isSignedBy({ text, signatures: [line] }, vkey))
    fail('not-signed', 'nothing was signed', { name: vkey.name });
  return line;
}
