/**
 * Bytes and their encodings. Identifiers (slots, digests, nodes, fleets) are 32 bytes. They are kept as
 * lower-case hex strings, so that they compare with `===` and work as map keys. All other binary values are
 * `Uint8Array`.
 */
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
import { base64urlnopad } from '@scure/base';
import { fail } from './errors.ts';
import { encoder } from './text-encoder.ts';

export { bytesToHex as toHex, concatBytes, isBytes } from '@noble/hashes/utils.js';

/** 64 lower-case hex digits: 32 bytes. */
export type Id = string & { readonly __id: true };

const ID = /^[0-9a-f]{64}$/;

/** All zeros. It means "none" in a fixed-width field. */
export const NO_ID = '0'.repeat(64) as Id;

export function isId(text: string): text is Id {
  return ID.test(text);
}

/** @throws `malformed` unless `text` is 64 lower-case hex digits. */
export function toId(text: string): Id {
  return isId(text) ? text : fail('malformed', 'expected 64 lower-case hex digits', { got: text.length });
}

const DIGITS = '0123456789abcdef';
const digitsOfId = Array.from({ length: 64 }, () => 0);

/** @throws `malformed` unless `bytes` has 32 bytes. */
export function idFromBytes(bytes: Uint8Array): Id {
  return bytes.length === 32 ? idAt(bytes, 0) : fail('malformed', 'expected 32 bytes', { got: bytes.length });
}

/** Reads the 32 bytes from `start` on, without a copy. The caller has checked that they exist. */
export function idAt(bytes: Uint8Array, start: number): Id {
  // Build the string in one call. `toHex` appends byte by byte, and its result takes ten times the memory and
  // is copied when it is first compared.
  for (let i = 0; i < 32; i += 1) {
    const byte = bytes[start + i] as number;
    digitsOfId[2 * i] = DIGITS.charCodeAt(byte >> 4);
    digitsOfId[2 * i + 1] = DIGITS.charCodeAt(byte & 15);
  }
  return String.fromCharCode(...digitsOfId) as Id;
}

export function idToBytes(id: Id): Uint8Array {
  return hexToBytes(id);
}

const decoder = strictDecoder();

/**
 * Returns a decoder that throws on invalid UTF-8. React Native has no `TextDecoder`, and some of its
 * polyfills refuse `fatal`. There it uses `decodeURIComponent`, which is just as strict.
 */
function strictDecoder(): { decode(bytes: Uint8Array): string } {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  } catch {
    return { decode: (bytes) => decodeURIComponent(bytesToHex(bytes).replace(/../g, '%$&')) };
  }
}

/** Whether the string has no lone surrogate. React Native lacks `String.prototype.isWellFormed`. */
export const isWellFormed = (text: string): boolean => !/[\ud800-\udfff]/u.test(text);

/**
 * @throws `malformed` for a lone surrogate. (Attack: UTF-8 cannot encode one, so different strings would get the
 *   same bytes, and two logins would map to the same account.)
 */
export function utf8(text: string): Uint8Array {
  return isWellFormed(text) ? encoder.encode(text) : fail('malformed', 'expected well-formed Unicode text');
}

/** @throws `malformed` unless `bytes` is well-formed UTF-8. */
export function fromUtf8(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    return fail('malformed', 'expected UTF-8 text');
  }
}

/** `decode` throws unless its input is canonical: encoding the result must give the same string. */
export interface Base64url {
  encode(bytes: Uint8Array): string;
  decode(text: string): Uint8Array;
}

let base64url: Base64url = base64urlnopad;

/** Installs a faster base64url implementation for the whole process. */
export function setBase64url(faster: Base64url): void {
  base64url = faster;
}

export const toBase64url = (bytes: Uint8Array): string => base64url.encode(bytes);

/**
 * @throws `malformed` unless `text` is unpadded base64url in its one canonical spelling. (Attack: replay a
 * signed value under a second spelling. See RFC 4648, section 3.5.)
 */
export function fromBase64url(text: string): Uint8Array {
  try {
    return base64url.decode(text);
  } catch {
    // Drop the library's error, which quotes a letter of what may be a secret.
    return fail('malformed', 'expected unpadded base64url');
  }
}

/** Compares in variable time, so use it for public values only. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && startsWith(a, b);
}

/** Compares in variable time, so use it for public values only. */
export function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  for (let i = 0; i < start.length; i += 1) if (bytes[i] !== start[i]) return false;
  return true;
}
