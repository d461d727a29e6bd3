/**
 * Encrypts the 32-byte backup key under one recovery method. The result has 80 bytes for every recovery
 * method, so it does not show which kind it is:
 *
 *   commitment (32) || ChaCha20-Poly1305 (RFC 8439) ciphertext (32) and tag (16)
 *
 * The nonce is zero, because each key encrypts one message only (RFC 8439, section 2.8: a nonce must not
 * repeat under one key). The key comes from an OPRF key that was made for this registration.
 *
 * ChaCha20-Poly1305 does not commit to its key. (Attack: somebody makes a record that opens under several
 * passcodes, and each guess tests all of them; "Partitioning Oracle Attacks", USENIX Security 2021.) Here the
 * commitment and the key are two outputs of HKDF for one input, so a record that fits two passcodes needs a
 * collision of SHA-256.
 */
import { chacha20poly1305 } from '@noble/ciphers/chacha.js';
import { equalBytes } from '@noble/ciphers/utils.js';
import { concatBytes } from '../base/bytes.ts';
import { alarm, assert, fail } from '../base/errors.ts';
import { Secret } from '../base/secret.ts';
import type { MethodKeys } from './hardening.ts';
import { BOX_BYTES } from './sizes.ts';

const SECRET_BYTES = 32;
const COMMITMENT_BYTES = 32;

const ZERO_NONCE = new Uint8Array(12);

type BoxKeys = Pick<MethodKeys, 'encryptionKey' | 'commitment'>;

/**
 * Encrypts the secret. Call it once per registration: with two secrets under one key, an attacker learns
 * their XOR.
 * @returns 80 bytes
 */
export function sealSecret({ encryptionKey, commitment }: BoxKeys, secret: Secret<Uint8Array>): Uint8Array {
  assert(secret.reveal().length === SECRET_BYTES, 'the secret has 32 bytes');
  return concatBytes(
    commitment,
    chacha20poly1305(encryptionKey.reveal(), ZERO_NONCE).encrypt(secret.reveal()),
  );
}

/**
 * @returns the secret; undefined if the keys come from another passcode, or from wrong answers of the fleet
 * @throws `malformed` unless `box` has 80 bytes; `alarm` if the commitment fits and the ciphertext does not.
 *   Then the registration was made wrong on purpose, or the record changed after it was certified.
 */
export function openSecret(
  { encryptionKey, commitment }: BoxKeys,
  box: Uint8Array,
): Secret<Uint8Array> | undefined {
  if (box.length !== BOX_BYTES)
    return fail('malformed', 'an encrypted secret has 80 bytes', { got: box.length });
  if (!equalBytes(box.subarray(0, COMMITMENT_BYTES), commitment)) return undefined;
  try {
    return new Secret(
      chacha20poly1305(encryptionKey.reveal(), ZERO_NONCE).decrypt(box.subarray(COMMITMENT_BYTES)),
    );
  } catch {
    return alarm('the key commitment matches, but the ciphertext does not decrypt');
  }
}
