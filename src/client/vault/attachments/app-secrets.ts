/**
 * Encodes and encrypts an app's named secrets, which are stored as the attachment of the account's `secrets` slot.
 *
 *   data = u8 count | count x (text name | bytes value) | zeros up to a multiple of 256 bytes
 */

import type { Random, Secret } from '#protocol/base';
import { equalBytes, fail, type Id, utf8 } from '#protocol/base';
import { openAttachment, sealAttachment } from '#protocol/client';
import { bytes, Reader, struct, text, u8 } from '#protocol/fields';
import type { Registration } from '#protocol/registration';

const SECRETS_MAX = 16;
const NAME_BYTES_MAX = 32;
const VALUE_BYTES_MAX = 4096;
const BLOCK_BYTES = 256;

const entry = struct({ name: text(NAME_BYTES_MAX), value: bytes(VALUE_BYTES_MAX) });

export type AppSecrets = ReadonlyMap<string, Uint8Array>;

const totalBytes = (secrets: AppSecrets): number =>
  [...secrets.values()].reduce((sum, { length }) => sum + length, 0);
const fits = (secrets: AppSecrets): boolean =>
  secrets.size <= SECRETS_MAX && totalBytes(secrets) <= VALUE_BYTES_MAX;

/**
 * Merges two sets of app secrets.
 * @returns the secrets of both; undefined if a name has two values, or they do not fit into one slot
 */
export function mergeAppSecrets(some: AppSecrets, others: AppSecrets): AppSecrets | undefined {
  const agree = [...some].every(([name, value]) => equalBytes(value, others.get(name) ?? value));
  const all = new Map([...some, ...others]);
  return agree && fits(all) ? all : undefined;
}

/**
 * Encrypts the app secrets for a slot.
 * @throws `too-large`; `malformed` for a name that is empty or too long
 */
export function sealAppSecrets(
  backupKey: Secret<Uint8Array>,
  slot: Id,
  secrets: AppSecrets,
  random: Random,
): Uint8Array {
  const entries = [...secrets].map(([name, value]) => ({ name, value }));
  if (entries.some(({ name }) => name === '' || utf8(name).length > NAME_BYTES_MAX))
    fail('malformed', `the name of a secret has 1 to ${NAME_BYTES_MAX} bytes`);
  if (!fits(secrets))
    fail('too-large', `a vault keeps at most ${SECRETS_MAX} secrets, with ${VALUE_BYTES_MAX} bytes in all`, {
      secrets: entries.length,
      bytes: totalBytes(secrets),
    });
  const data = Uint8Array.from([entries.length, ...entries.flatMap((other) => [...entry.write(other)])]);
  return sealAttachment([backupKey], slot, data, BLOCK_BYTES, random);
}

/**
 * Decrypts the app secrets of a registration.
 * @returns undefined if none of these backup keys opens them
 */
export function openAppSecrets(
  backupKeys: readonly Secret<Uint8Array>[],
  { slot, core }: Registration,
): AppSecrets | undefined {
  const data = openAttachment(backupKeys, slot, core.credential);
  if (data === undefined) return undefined;
  const from = new Reader(data);
  const entries = Array.from({ length: u8.read(from) }, () => entry.read(from));
  return new Map(entries.map(({ name, value }) => [name, Uint8Array.from(value)]));
}
