/**
 * Data that a registration carries in its field `credential`, encrypted under the backup key: the app's
 * secrets, and the list of recovery contacts.
 *
 *   attachment = 16 salt | u8 count | count x 48 wrapped data key | ciphertext
 *   wrapping key = HKDF-SHA256 (RFC 5869) of a backup key with the salt, info "holdfast/v1/attachment"
 *
 * Both layers are ChaCha20-Poly1305 with the nonce zero and the slot id as associated data. Salt and data key
 * are new for each write. While one backup key replaces another, the data key is wrapped for both.
 */
import { chacha20poly1305 } from '@noble/ciphers/chacha.js';
import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, type Id, idToBytes, utf8 } from '../base/bytes.ts';
import type { Random } from '../base/ports.ts';
import type { Secret } from '../base/secret.ts';
import { Reader, u8 } from '../statements/field.ts';
import { SALT_BYTES } from './sizes.ts';

const INFO = utf8('holdfast/v1/attachment');
const WRAPPED_BYTES = 32 + 16;

/** @param key must encrypt only one message */
export const encryptOnce = (key: Uint8Array, slot: Id, plain: Uint8Array): Uint8Array =>
  chacha20poly1305(key, new Uint8Array(12), idToBytes(slot)).encrypt(plain);

/** @returns undefined if it was encrypted under another key, or for another slot */
export function decryptOnce(key: Uint8Array, slot: Id, sealed: Uint8Array): Uint8Array | undefined {
  try {
    return chacha20poly1305(key, new Uint8Array(12), idToBytes(slot)).decrypt(sealed);
  } catch {
    return undefined;
  }
}

const wrappingKey = (backupKey: Secret<Uint8Array>, salt: Uint8Array): Uint8Array =>
  hkdf(sha256, backupKey.reveal(), salt, INFO, 32);

/** @param blockBytes zeros fill the data up to a multiple of this, so that nodes learn little from its length */
export function sealAttachment(
  backupKeys: readonly Secret<Uint8Array>[],
  slot: Id,
  data: Uint8Array,
  blockBytes: number,
  random: Random,
): Uint8Array {
  const salt = random(SALT_BYTES);
  const dataKey = random(32);
  const padded = new Uint8Array(Math.ceil(data.length / blockBytes) * blockBytes);
  padded.set(data);
  const wrapped = backupKeys.map((key) => encryptOnce(wrappingKey(key, salt), slot, dataKey));
  return concatBytes(salt, u8.write(wrapped.length), ...wrapped, encryptOnce(dataKey, slot, padded));
}

/** @returns the data with its padding; undefined if none of these backup keys opens it */
export function openAttachment(
  backupKeys: readonly Secret<Uint8Array>[],
  slot: Id,
  attachment: Uint8Array,
): Uint8Array | undefined {
  const from = new Reader(attachment);
  const salt = from.take(SALT_BYTES);
  const wrapped = Array.from({ length: u8.read(from) }, () => from.take(WRAPPED_BYTES));
  const [dataKey] = backupKeys.flatMap((key) =>
    wrapped.flatMap((ciphertext) => decryptOnce(wrappingKey(key, salt), slot, ciphertext) ?? []),
  );
  const sealed = attachment.subarray(SALT_BYTES + 1 + wrapped.length * WRAPPED_BYTES);
  return dataKey && decryptOnce(dataKey, slot, sealed);
}
