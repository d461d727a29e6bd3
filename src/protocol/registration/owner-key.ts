/**
 * The owner key of an account. This P-256 key pair is derived from the backup key, so every device with the
 * backup key has it:
 *
 *   seed   = HKDF-SHA256 (RFC 5869) of the backup key, no salt, info "holdfast/v1/owner-key", 48 bytes
 *   scalar = seed by FIPS 186-5, A.2.1
 *
 * Every registration of the account names the public key. The owner key approves registrations at once and cancels
 * announced ones. It decrypts nothing. It is the same in every fleet, so that a newer fleet recognises the owner
 * when an account moves. So nodes of two fleets can link the accounts of one person, but the account id links them
 * anyway.
 */
import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { utf8 } from '../base/bytes.ts';
import { assert } from '../base/errors.ts';
import { Secret } from '../base/secret.ts';
import { encodeScalar, SCALAR_SEED_BYTES, scalarFromSeed } from '../oprf/scalar.ts';
import { asSecret, type KeyOrSecret } from './backup-key.ts';

const INFO = utf8('holdfast/v1/owner-key');

/**
 * Derives the private part of the owner key. A device that keeps it controls the account without a passcode,
 * and can open no backup.
 * @param backupKey 64 hex digits, or 32 bytes
 * @returns 32 bytes, for `ownerFrom`
 * @throws `malformed` for an invalid key; a plain `Error` for a `Secret` of another length
 */
export function ownerScalar(backupKey: KeyOrSecret): Secret<Uint8Array> {
  const bytes = asSecret(backupKey).reveal();
  assert(bytes.length === 32, 'a backup key has 32 bytes');
  return new Secret(encodeScalar(scalarFromSeed(hkdf(sha256, bytes, undefined, INFO, SCALAR_SEED_BYTES))));
}
