/**
 * Verifier keys of signed notes (c2sp.org/signed-note, "Verifier keys"). Holdfast uses three types: 0x01 for
 * Ed25519 notes (logs and entry-signing keys), and for cosignatures with a time (c2sp.org/tlog-cosignature)
 * 0x04 with Ed25519 and 0x06 with ML-DSA-44. Roots allow ML-DSA-44 only to cosigners, because tokens cannot
 * sign with it.
 *
 *   <name>+<key id, 8 hex digits>+<base64( type | public key )>
 *   key id = SHA-256( name | 0x0A | type | public key )[:4]
 *
 * A key id has 32 bits, so somebody can make a key with the same id. It only helps to find a key; compare the
 * keys themselves.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { fromBase64, toBase64 } from '../base/base64.ts';
import { concatBytes, isWellFormed, toHex, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { isStrongPoint } from './ed25519-points.ts';

/** The type byte. 0x01 signs the text of a note. 0x04 and 0x06 sign a checkpoint with a time. */
export const NOTE_KEY = 0x01;
export const COSIGNATURE_KEY = 0x04;
export const ML_DSA_COSIGNATURE_KEY = 0x06;
export type VkeyType = typeof NOTE_KEY | typeof COSIGNATURE_KEY | typeof ML_DSA_COSIGNATURE_KEY;

/** FIPS 204, table 2. */
const ML_DSA_44_KEY_BYTES = 1312;

/** The longest vkey that files may hold, in characters. One with ML-DSA-44 has some 1,800. */
export const VKEY_LENGTH_MAX = 2400;

export interface Vkey {
  readonly name: string;
  /** 8 lower-case hex digits. */
  readonly keyId: string;
  readonly type: VkeyType;
  /** Ed25519, 32 bytes; for type 0x06 ML-DSA-44, 1312 bytes. */
  readonly key: Uint8Array;
  /** The whole vkey as text. */
  readonly text: string;
}

/**
 * Signs with a key that the caller keeps, usually in a token. Returns a raw Ed25519 signature (RFC 8032), 64
 * bytes.
 */
export type SignBytes = (bytes: Uint8Array) => Promise<Uint8Array>;

const NAME_BYTES_MAX = 255;
/** The base64 part may contain plus signs too. */
const VKEY = /^([^+]+)\+([0-9a-f]{8})\+(.+)$/u;

/**
 * Whether `name` is not empty, fits into 255 bytes, and has no white space, plus sign or control character.
 */
export function isKeyName(name: string): boolean {
  return (
    isWellFormed(name) &&
    name !== '' &&
    utf8(name).length <= NAME_BYTES_MAX &&
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what must not be there
    !/[\p{White_Space}+\u0000-\u001f]/u.test(name)
  );
}

/** The key id that the specification recommends. `type` is one byte, or 0xff and a longer identifier. */
export function noteKeyId(name: string, type: Uint8Array, key: Uint8Array): string {
  return toHex(sha256(concatBytes(utf8(`${name}\n`), type, key)).subarray(0, 4));
}

/** @throws `malformed` if the name or the key is not valid */
export function makeVkey(name: string, type: VkeyType, key: Uint8Array): Vkey {
  if (!isKeyName(name))
    fail('malformed', 'a key name is not empty and has neither white space nor a plus', { got: name });
  if (type === ML_DSA_COSIGNATURE_KEY) {
    if (key.length !== ML_DSA_44_KEY_BYTES)
      fail('malformed', 'expected an ML-DSA-44 public key of 1312 bytes', { name });
  } else if (!isStrongPoint(key)) fail('malformed', 'expected an Ed25519 public key of 32 bytes', { name });
  const typeByte = Uint8Array.of(type);
  const keyId = noteKeyId(name, typeByte, key);
  return { name, keyId, type, key, text: `${name}+${keyId}+${toBase64(concatBytes(typeByte, key))}` };
}

/**
 * @throws `malformed` unless `text` is the canonical spelling of a vkey of type 0x01, 0x04 or 0x06, and its
 *   id fits its key
 */
export function parseVkey(text: string): Vkey {
  const [, name, keyId, encoded] = VKEY.exec(text) ?? [];
  if (name === undefined || keyId === undefined || encoded === undefined)
    return fail('malformed', 'expected a vkey: <name>+<key id>+<base64 of type and key>');
  const bytes = fromBase64(encoded);
  const type = bytes[0];
  if (type !== NOTE_KEY && type !== COSIGNATURE_KEY && type !== ML_DSA_COSIGNATURE_KEY)
    return fail('malformed', 'expected a vkey of type 0x01, 0x04 or 0x06', { got: type ?? 'nothing' });
  const vkey = makeVkey(name, type, bytes.subarray(1));
  return vkey.keyId === keyId
    ? vkey
    : fail('malformed', 'the id of a vkey does not match its key', { got: keyId, expected: vkey.keyId });
}
