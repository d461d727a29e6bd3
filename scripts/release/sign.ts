/** Signs a release's manifest, for trials and tests. A real release is signed in a ceremony. */
import { formatNote, makeVkey, NOTE_KEY, parseNote, signNote } from '#protocol/notes';
import { measure, parseManifest } from '../../src/node/release/manifest.ts';
import { noteText } from '../../src/node/release/note.ts';

export interface ReleaseSigner {
  /** Ed25519, 32 bytes. */
  readonly publicKey: Uint8Array;
  sign(bytes: Uint8Array): Promise<Uint8Array>;
}

/**
 * Signs a manifest.
 * @param name the key's name in the note
 * @param before a note with signatures of others for the same manifest; they are kept
 * @returns the note, and the public key for launchers
 * @throws `malformed` if the manifest is invalid
 */
export async function signManifest(
  manifest: Uint8Array,
  name: string,
  signer: ReleaseSigner,
  before?: string,
): Promise<{ readonly note: string; readonly vkey: string }> {
  const vkey = makeVkey(name, NOTE_KEY, signer.publicKey);
  const text = noteText(parseManifest(manifest), measure(manifest));
  const others = before === undefined ? undefined : parseNote(before);
  const kept = others?.text === text ? others.signatures.filter(({ keyId }) => keyId !== vkey.keyId) : [];
  const own = await signNote(text, vkey, (bytes) => signer.sign(bytes));
  return { note: formatNote({ text, signatures: [...kept, own] }), vkey: vkey.text };
}
