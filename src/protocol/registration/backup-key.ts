/** The forms in which an app passes a backup key. */
import { idToBytes, isId, toHex } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { Secret } from '../base/secret.ts';

/** A backup key: 64 hex digits, or 32 bytes. */
export type Key = string | Uint8Array;

/** A backup key as it is, or wrapped in a `Secret`. */
export type KeyOrSecret = Key | Secret<Uint8Array> | Secret<string>;

/** @throws `malformed` */
export function secretOf(key: Key): Secret<Uint8Array> {
  const digits = typeof key === 'string' ? key.toLowerCase() : ArrayBuffer.isView(key) ? toHex(key) : '';
  if (isId(digits)) return new Secret(idToBytes(digits));
  return fail('malformed', 'a key has 64 hex digits or 32 bytes: make one with generateKey()');
}

/** Recognises a `Secret` without `instanceof`, because an app may have two copies of the SDK. */
const isSecret = (value: unknown): value is Secret<Key> =>
  typeof (value as Secret<Key>)?.reveal === 'function';

export const isKeyOrSecret = (value: unknown): value is KeyOrSecret =>
  typeof value === 'string' || ArrayBuffer.isView(value) || isSecret(value);

/** Converts a backup key in any accepted form to a `Secret` of bytes. Returns such a `Secret` unchanged. */
export function asSecret(key: KeyOrSecret): Secret<Uint8Array> {
  if (!isSecret(key)) return secretOf(key);
  const value = key.reveal();
  return typeof value === 'string' ? secretOf(value) : (key as Secret<Uint8Array>);
}
