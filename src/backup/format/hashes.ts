/** SHA-256, and keys that follow from the backup key. Browsers run this file too. */
import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { type Id, idFromBytes, Secret, utf8 } from '#protocol/base';

export const hash = (bytes: Uint8Array): Id => idFromBytes(sha256(bytes));

/**
 * HKDF-SHA256 (RFC 5869) of the backup key, without salt, 32 bytes. Whoever gets the key for one purpose gets
 * no other.
 * @param purpose such as "holdfast/v1/tools"
 */
export function derivedKey(backupKey: Secret<Uint8Array>, purpose: string): Secret<Uint8Array> {
  return new Secret(hkdf(sha256, backupKey.reveal(), undefined, utf8(purpose), 32));
}
