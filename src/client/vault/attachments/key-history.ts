/**
 * Encodes and encrypts an account's earlier backup keys, as attachments under its current key
 * (docs/spec/rotation.md, "Formats"). The slot `key-history` has all of them. The passcode that a rotation
 * registers has the most recent ones.
 */

import type { Random } from '#protocol/base';
import { assert, concatBytes, equalBytes, type Id, Secret } from '#protocol/base';
import { openAttachment, sealAttachment } from '#protocol/client';
import { Reader, u8 } from '#protocol/fields';
import type { Registration } from '#protocol/registration';
import { tryVerify } from '#protocol/statements';

type BackupKey = Secret<Uint8Array>;

/** The number of keys that fit into the field `credential` of the slot `key-history`. */
export const EARLIER_KEYS_MAX = 150;
/** The number of keys that fit into the field `credential` of a passcode's slot. */
export const LATEST_KEYS_MAX = 50;
const KEY_BYTES = 32;
const OWNER_KEY_BYTES = 33;
const BLOCK_BYTES = 64;

/** Makes the field `credential` of the slot `key-history`. @param earlier the earlier keys, newest first */
export function sealKeyHistory(
  key: BackupKey,
  slot: Id,
  earlier: readonly BackupKey[],
  random: Random,
): Uint8Array {
  assert(earlier.length <= EARLIER_KEYS_MAX, 'too many earlier keys');
  const data = concatBytes(u8.write(earlier.length), ...earlier.map((earlierKey) => earlierKey.reveal()));
  return sealAttachment([key], slot, data, BLOCK_BYTES, random);
}

/**
 * Makes the field `credential` of a new key's passcode.
 * @param predecessor the public owner key of the replaced key
 */
export function sealLatestKeys(
  key: BackupKey,
  slot: Id,
  predecessor: Uint8Array,
  earlier: readonly BackupKey[],
  random: Random,
): Uint8Array {
  return concatBytes(predecessor, sealKeyHistory(key, slot, earlier.slice(0, LATEST_KEYS_MAX), random));
}

/** Tells whether a passcode's registration claims that its key replaced the one with this public owner key. */
export function isSuccessorOf({ core }: Registration, ownerKey: Uint8Array): boolean {
  return equalBytes(core.credential.subarray(0, OWNER_KEY_BYTES), ownerKey);
}

/** Removes duplicate keys, keeping the first occurrence of each. */
export function distinctKeys(keys: readonly BackupKey[]): readonly BackupKey[] {
  return keys.filter(
    (key, i) => keys.findIndex((candidate) => equalBytes(candidate.reveal(), key.reveal())) === i,
  );
}

/**
 * Collects the earlier keys that these keys can decrypt, recursively. After an interrupted rotation, part of the
 * key history is still encrypted under an earlier key.
 * @param registrations the registrations of any slots, the passcodes first
 * @returns these keys, followed by all earlier keys that were found
 */
export function withEarlierKeys(
  keys: readonly BackupKey[],
  registrations: readonly Registration[],
): readonly BackupKey[] {
  for (const registration of registrations) {
    // The content is untrusted: whoever had an earlier key may have written anything.
    const found = tryVerify(() => keysIn(registration, keys));
    if (found === undefined) continue;
    const others = registrations.filter((other) => other !== registration);
    return withEarlierKeys([...keys, ...found], others);
  }
  return distinctKeys(keys);
}

function keysIn({ slot, core }: Registration, keys: readonly BackupKey[]): readonly BackupKey[] | undefined {
  const { kind } = core.place.method;
  if (kind !== 'passcode' && kind !== 'key-history') return undefined;
  const data = openAttachment(
    keys,
    slot,
    core.credential.subarray(kind === 'passcode' ? OWNER_KEY_BYTES : 0),
  );
  if (data === undefined) return undefined;
  const from = new Reader(data);
  return Array.from({ length: u8.read(from) }, () => new Secret(Uint8Array.from(from.take(KEY_BYTES))));
}
