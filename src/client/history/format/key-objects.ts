/**
 * Names and encrypts the objects in `keys/`, which an account keeps in the storage (docs/spec/history.md, "The
 * account's objects"). Each object has its own key, so the nonce is zero. Pure.
 */
import { gcm } from '@noble/ciphers/aes.js';
import { hkdf } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import {
  fromBase64url,
  fromUtf8,
  type Id,
  idToBytes,
  Secret,
  systemRandom,
  toBase64url,
  toHex,
  utf8,
} from '#protocol/base';
import * as v from '#protocol/schema';
import { parseRecord, serialiseRecord } from '../../vault/device-state/versioned-json.ts';
import { roundUp } from './cipher.ts';
import { Epoch } from './epoch.ts';

export const KEYS_PREFIX = 'keys/';
export const KEY_OBJECT_BYTES_MAX = 65_536;
const RECORD_STEP_BYTES = 1024;
const TAG_BYTES = 16;
const LABEL_BYTES = 64;
const NONCE = new Uint8Array(12);
const NAME = /^keys\/([0-9a-f]{16})\.(key|fleet|replaced|off|passkey)\.([0-9a-f]{24})\.[0-9a-f]{32}$/;

/** An empty object that ends a key for good. */
export type MarkerKind = 'replaced' | 'off';
/** `key`: the key was made without a fleet. `fleet`: the note that it is deposited in one. */
export type RecordKind = 'key' | 'fleet';

/** What a name claims. Only `isAuthentic` shows that the key has made it. */
export interface KeyObject {
  readonly name: string;
  readonly keyId: string;
  readonly kind: MarkerKind | RecordKind | 'passkey';
  readonly salt: string;
}

export interface KeyRecord {
  /** The backup keys that this key has replaced, newest first. */
  readonly earlier: readonly string[];
  /** The ids of the keys that the person gave up when they started over. */
  readonly abandoned: readonly string[];
}

/** A passkey as it is stored. Bytes are in base64url. */
export interface WrappedKey {
  readonly relyingParty: string;
  readonly credentialId: string;
  readonly wrapped: string;
  readonly label: string;
}

const textOf = (pattern: RegExp) => v.pipe(v.string(), v.regex(pattern));
const recordSchema: v.Schema<KeyRecord> = v.object({
  earlier: v.array(textOf(/^[0-9a-f]{64}$/)),
  abandoned: v.array(textOf(/^[0-9a-f]{16}$/)),
});
const encoded = textOf(/^[\w-]{2,1400}$/);
const wrappedSchema: v.Schema<WrappedKey> = v.object({
  relyingParty: textOf(/^.{1,253}$/),
  credentialId: encoded,
  wrapped: encoded,
  label: encoded,
});

export const epochOf = (key: string): Epoch => Epoch.of(new Secret(idToBytes(key as Id)));

export const isMarker = (kind: KeyObject['kind']): kind is MarkerKind =>
  kind === 'replaced' || kind === 'off';

function nameOf(epoch: Epoch, kind: KeyObject['kind'], salt: string): string {
  const stem = `${epoch.keyId}.${kind}.${salt}`;
  return `${KEYS_PREFIX}${stem}.${epoch.accountTag(stem)}`;
}

/** Returns the name for a new object. A marker always has the same one, so that it is stored once. */
export const newName = (epoch: Epoch, kind: KeyObject['kind']): string =>
  nameOf(epoch, kind, toHex(isMarker(kind) ? new Uint8Array(12) : systemRandom(12)));

/** @returns undefined for any other name, such as that of a later release's object */
export function parseName(name: string): KeyObject | undefined {
  const [, keyId, kind, salt] = NAME.exec(name) ?? [];
  if (keyId === undefined || salt === undefined) return undefined;
  return { name, keyId, kind: kind as KeyObject['kind'], salt };
}

export const isAuthentic = (epoch: Epoch, { name, kind, salt }: KeyObject): boolean =>
  name === nameOf(epoch, kind, salt);

/** Runs a decoder on bytes from the storage, which may be anything. */
function unlessDamaged<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}

function padded(text: string, length: number, filler: number): Uint8Array {
  const bytes = new Uint8Array(length).fill(filler);
  bytes.set(utf8(text));
  return bytes;
}

export function sealRecord(epoch: Epoch, name: string, record: KeyRecord): Uint8Array {
  const text = serialiseRecord(recordSchema, record);
  const length = roundUp(text.length + TAG_BYTES, RECORD_STEP_BYTES) - TAG_BYTES;
  return gcm(epoch.objectKey(name).reveal(), NONCE).encrypt(padded(text, length, 0x20));
}

export const openRecord = (epoch: Epoch, name: string, bytes: Uint8Array): KeyRecord | undefined =>
  unlessDamaged(() => {
    const plain = gcm(epoch.objectKey(name).reveal(), NONCE).decrypt(bytes);
    return parseRecord(recordSchema, fromUtf8(plain), name);
  });

const keyCipher = (name: string, prfValue: Secret<Uint8Array>) =>
  gcm(hkdf(sha256, prfValue.reveal(), utf8(name), utf8('holdfast storage passkey 1'), 32), NONCE);

const labelCipher = (epoch: Epoch, name: string, passkey: Omit<WrappedKey, 'label'>) =>
  gcm(
    epoch.objectKey(name).reveal(),
    NONCE,
    utf8(JSON.stringify([passkey.relyingParty, passkey.credentialId, passkey.wrapped])),
  );

/** A passkey that has just been created. */
export interface PasskeySecret {
  readonly relyingParty: string;
  readonly credentialId: Uint8Array;
  readonly prfValue: Secret<Uint8Array>;
  /** The person's name for it, of at most 64 bytes. */
  readonly label: string;
}

export function sealPasskey(key: string, name: string, given: PasskeySecret): Uint8Array {
  const passkey = {
    relyingParty: given.relyingParty,
    credentialId: toBase64url(given.credentialId),
    wrapped: toBase64url(keyCipher(name, given.prfValue).encrypt(idToBytes(key as Id))),
  };
  const label = labelCipher(epochOf(key), name, passkey).encrypt(padded(given.label, LABEL_BYTES, 0));
  return utf8(serialiseRecord(wrappedSchema, { ...passkey, label: toBase64url(label) }));
}

export const parsePasskey = (bytes: Uint8Array): WrappedKey | undefined =>
  unlessDamaged(() => {
    const passkey = parseRecord(wrappedSchema, fromUtf8(bytes), 'a passkey');
    fromBase64url(passkey.credentialId);
    return passkey;
  });

/** Returns the person's name for a passkey. @returns undefined if any part of the object was changed */
export const openLabel = (epoch: Epoch, name: string, passkey: WrappedKey): string | undefined =>
  unlessDamaged(() =>
    fromUtf8(labelCipher(epoch, name, passkey).decrypt(fromBase64url(passkey.label))).replace(/\0+$/, ''),
  );

/** @returns the backup key, unless the value is wrong, or the object is not that key's */
export const unwrapKey = (
  object: KeyObject,
  passkey: WrappedKey,
  prfValue: Secret<Uint8Array>,
): string | undefined =>
  unlessDamaged(() => {
    const key = toHex(keyCipher(object.name, prfValue).decrypt(fromBase64url(passkey.wrapped)));
    return key.length === 64 && isAuthentic(epochOf(key), object) ? key : undefined;
  });
