/**
 * The backup key: 32 random bytes. A device needs only a recipient to make backups, and only an identity
 * opens them, here or with the `age` command. Both are derived from the key:
 *
 *   hybrid identity = the key itself (age, "mlkem768x25519"): ML-KEM-768 and X25519 together
 *   X25519 identity = HKDF-SHA256(ikm = key, info = "holdfast/v1/backup-x25519"), for `age` before 1.3
 *   earlier backups = the key itself as an X25519 identity
 *
 * (Attack: somebody keeps a copy of a backup until quantum computers break X25519. So new backups are hybrid.
 * The X25519 identity is derived, because breaking it must not give the key, and with it the hybrid backups.)
 */

import { bech32 } from '@scure/base';
import { Decrypter, identityToRecipient } from 'age-encryption';
import { assert, fromBase64url, Secret, systemRandom, toBase64url } from '#protocol/base';
import { derivedKey } from './hashes.ts';

export type BackupKey = Secret<Uint8Array>;

export const generateBackupKey = (): BackupKey => new Secret(systemRandom(32));

/**
 * Encodes a key for the device's own files, and for a command that waits for it (account/browser-handoff.ts).
 */
export const encodeKey = (key: BackupKey): string => toBase64url(key.reveal());
export const decodeKey = (text: string): BackupKey => new Secret(fromBase64url(text));

const X25519 = 'AGE-SECRET-KEY-';
export const HYBRID = 'AGE-SECRET-KEY-PQ-';

function encodeIdentity(prefix: string, bytes: Uint8Array): Secret<string> {
  assert(bytes.length === 32, 'a backup key has 32 bytes');
  return new Secret(bech32.encodeFromBytes(prefix, bytes).toUpperCase());
}

/**
 * Encodes the backup key as a hybrid age identity.
 * @returns "AGE-SECRET-KEY-PQ-1...", which opens hybrid backups in any tool that reads such age files
 */
export const identityOf = (key: BackupKey): Secret<string> => encodeIdentity(HYBRID, key.reveal());

/**
 * Derives the X25519 age identity of the backup key.
 * @returns "AGE-SECRET-KEY-1...", which opens only backups for the X25519 recipient
 */
export const x25519IdentityOf = (key: BackupKey): Secret<string> =>
  encodeIdentity(X25519, derivedKey(key, 'holdfast/v1/backup-x25519').reveal());

/**
 * Encodes the backup key itself as an X25519 age identity.
 * @returns "AGE-SECRET-KEY-1...", which opens only backups of earlier releases
 */
export const legacyIdentityOf = (key: BackupKey): Secret<string> => encodeIdentity(X25519, key.reveal());

const allIdentities = [identityOf, x25519IdentityOf, legacyIdentityOf];

/**
 * Derives the hybrid age recipient of the backup key.
 * @returns "age1pq1...", the public recipient for new backups: 1959 characters
 */
export const recipientOf = (key: BackupKey): Promise<string> => identityToRecipient(identityOf(key).reveal());

/**
 * Derives the X25519 age recipient of the backup key.
 * @returns "age1...", for backups that `age` before 1.3 opens
 */
export const x25519RecipientOf = (key: BackupKey): Promise<string> =>
  identityToRecipient(x25519IdentityOf(key).reveal());

/** Derives the age recipient of the backups of earlier releases. */
export const legacyRecipientOf = (key: BackupKey): Promise<string> =>
  identityToRecipient(legacyIdentityOf(key).reveal());

/** Returns the recipients of all backups that open with the key. */
export async function recipientsOf(key: BackupKey): Promise<ReadonlySet<string>> {
  return new Set(
    await Promise.all(allIdentities.map((identity) => identityToRecipient(identity(key).reveal()))),
  );
}

/** Opens the age files that were made for this key, in any of its forms. */
export function decrypterWith(key: BackupKey): Decrypter {
  const decrypter = new Decrypter();
  for (const identity of allIdentities) decrypter.addIdentity(identity(key).reveal());
  return decrypter;
}
