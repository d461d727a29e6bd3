/**
 * Makes and verifies cosignatures of checkpoints (c2sp.org/tlog-cosignature), with all algorithms loaded.
 * cosignature-format.ts says which bytes a cosigner signs.
 */
import { concatBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type Algorithms, cosignatureMessage, cosignatureTimeWith, u64 } from './cosignature-format.ts';
import { verifyEd25519 } from './ed25519.ts';
import { verifyMlDsa44 } from './ml-dsa.ts';
import type { Note, NoteSignature } from './note.ts';
import type { SignBytes, Vkey } from './vkey.ts';

export { cosignatureMessage };

export const ALGORITHMS: Algorithms = { ed25519: verifyEd25519, mlDsa44: verifyMlDsa44 };

/**
 * @returns when `vkey` cosigned the checkpoint, in seconds since 1970; the latest time if it did so more than
 *   once; undefined if it did not
 * @throws `not-signed` if a signature line names the key and does not verify
 */
export function cosignatureTime(note: Note, vkey: Vkey): number | undefined {
  return cosignatureTimeWith(note, vkey, ALGORITHMS);
}

/**
 * Cosigns the text of a checkpoint.
 * @param vkey of type 0x04
 * @throws `not-signed` if `sign` does not use the key of `vkey`
 */
export async function cosign(
  checkpointText: string,
  vkey: Vkey,
  timeSeconds: number,
  sign: SignBytes,
): Promise<NoteSignature> {
  const signature = concatBytes(
    u64(timeSeconds),
    await sign(cosignatureMessage(checkpointText, timeSeconds)),
  );
  const line = { name: vkey.name, keyId: vkey.keyId, signature };
  if (cosignatureTime({ text: checkpointText, signatures: [line] }, vkey) !== timeSeconds)
    fail('not-signed', 'the signing key does not match the named key', { name: vkey.name });
  return line;
}
