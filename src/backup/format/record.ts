/**
 * The record of a version (storage/version-name.ts): what was backed up, from where, and what is missing. It is
 * written last, when the archive was read back from the storage and found intact.
 *
 * Folders and devices have names that the storage must not learn, so the record is encrypted. Its key is
 * derived from the owner key, which a device keeps once it has made or restored a backup. So such a device
 * lists versions without a passcode. The record also names the digest of the archive: whoever has only the
 * recipient can make an archive that decrypts, but cannot make its record.
 *
 *   record key   = HKDF-SHA256(ikm = scalar of the owner key, info = "holdfast/v1/backup-records", 32 bytes)
 *   version key  = HKDF-SHA256(ikm = record key, salt = version name, info = "holdfast/v1/backup-record", 32)
 *   record       = u8 1 | 12 nonce | JSON under ChaCha20-Poly1305 | 16 tag
 *
 * The name of the version is in the key, so the storage cannot present an old version as a new one. Browsers
 * run this file too.
 */

import { chacha20poly1305 } from '@noble/ciphers/chacha.js';
import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { ownerScalar } from '#client/internal';
import { concatBytes, fromUtf8, type Random, Secret, systemRandom, utf8 } from '#protocol/base';
import * as v from '#protocol/schema';
import type { BackupKey } from './key.ts';

export const RECORD_FILE = 'record';

const VERSION = 1;
const NONCE_BYTES = 12;

/** The maximum number of problems of each kind that a record lists. Its counts include the rest. */
const PROBLEMS_MAX = 1000;

const digest = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/));
const count = v.int(0);
const problems = v.object({ count, first: v.array(v.object({ path: v.string(), why: v.string() })) });
const schema = v.object({
  /** The device's host name, or that of the web client. */
  device: v.string(),
  /** The absolute path. A browser does not know it. */
  folder: v.string(),
  files: count,
  /** The content of all files together. */
  bytes: count,
  /**
   * `header` is the SHA-256 of the age header alone. `start` is a copy of that header and of the payload's
   * nonce, in base64url: without them no chunk opens (salvage/salvage.ts). Earlier releases wrote neither.
   */
  archive: v.object({
    bytes: count,
    sha256: digest,
    header: v.exactOptional(digest),
    start: v.exactOptional(v.string()),
  }),
  /** See retention/subfolders.ts. Earlier releases did not write it. */
  subfolders: v.exactOptional(
    v.array(v.object({ path: v.string(), files: count, bytes: count, mount: v.boolean() })),
  ),
  leftOut: problems,
  changed: problems,
  /** The number of entries left out on purpose, by kind, such as sockets. */
  notKept: v.record(v.string(), count),
});

export type BackupRecord = v.Output<typeof schema>;
export type RecordKey = Secret<Uint8Array>;

export function summarizeProblems(
  all: readonly { readonly path: string; readonly why: string }[],
): BackupRecord['leftOut'] {
  return { count: all.length, first: all.slice(0, PROBLEMS_MAX) };
}

/**
 * Derives the key for backup records from the owner key.
 * @param scalar of the owner key
 */
export function recordKeyOfOwner(scalar: Secret<Uint8Array>): RecordKey {
  return derive(scalar, '', 'holdfast/v1/backup-records');
}

export function recordKeyOf(key: BackupKey): RecordKey {
  return recordKeyOfOwner(ownerScalar(key));
}

function derive(from: Secret<Uint8Array>, salt: string, info: string): Secret<Uint8Array> {
  return new Secret(hkdf(sha256, from.reveal(), utf8(salt), utf8(info), 32));
}

const versionKey = (key: RecordKey, version: string) =>
  derive(key, version, 'holdfast/v1/backup-record').reveal();

export function sealRecord(
  key: RecordKey,
  version: string,
  record: BackupRecord,
  random: Random = systemRandom,
): Uint8Array {
  const nonce = random(NONCE_BYTES);
  const ciphertext = chacha20poly1305(versionKey(key, version), nonce).encrypt(utf8(JSON.stringify(record)));
  return concatBytes(Uint8Array.of(VERSION), nonce, ciphertext);
}

/**
 * Decrypts and parses the record of a version.
 * @returns undefined if it was made with another key or for another version, or was changed
 */
export function openRecord(key: RecordKey, version: string, sealed: Uint8Array): BackupRecord | undefined {
  if (sealed[0] !== VERSION) return undefined;
  const nonce = sealed.subarray(1, 1 + NONCE_BYTES);
  const ciphertext = sealed.subarray(1 + NONCE_BYTES);
  try {
    const text = chacha20poly1305(versionKey(key, version), nonce).decrypt(ciphertext);
    return v.parse(schema, JSON.parse(fromUtf8(text)));
  } catch {
    return undefined;
  }
}
