/**
 * Bytes and their encodings. Identifiers (slots, digests, nodes, fleets) are 32 bytes. They are kept as
 * lower-case hex strings, so that they compare with `===` and work as map keys. All other binary values are
 * `Uint8Array`.
 */
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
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

/** As `String.prototype.isWellFormed`, which React Native lacks: no surrogate is without its other half. */
export const isWellFormed = (text: string): boolean => !/[\ud800-\udfff]/u.test(text);

/**
 * @throws `malformed` for a surrogate without its other half. (Attack: UTF-8 has no form for it, so all such
 * texts would have the same bytes, and two logins the same account.)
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

/**
 * The alphabet of RFC 4648, section 5. Tables are faster than btoa and atob, which need binary strings, and a
 * node encodes all that it sends and stores.
 */
const LETTERS = encoder.encode('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_');
const NO_LETTER = 255;
const SIXES = new Uint8Array(128).fill(NO_LETTER);
for (const [six, letter] of LETTERS.entries()) SIXES[letter] = six;

/** A reusable buffer for encoding short values, because allocating one takes longer than filling it. */
const SCRATCH = new Uint8Array(4096);

export interface Base64url {
  encode(bytes: Uint8Array): string;
  /** @returns undefined unless `text` is exactly what `encode` makes of the result */
  decode(text: string): Uint8Array | undefined;
}

let native: Base64url | undefined;
/** For shorter values, a call of native code costs more than it saves. */
const NATIVE_LENGTH_MIN = 128;

/** Installs a faster base64url implementation for long values, for the whole process. */
export function setBase64url(faster: Base64url): void {
  native = faster;
}

export function toBase64url(bytes: Uint8Array): string {
  if (native !== undefined && bytes.length >= NATIVE_LENGTH_MIN) return native.encode(bytes);
  const length = Math.ceil((bytes.length * 4) / 3);
  const letters = length <= SCRATCH.length ? SCRATCH.subarray(0, length) : new Uint8Array(length);
  let held = 0;
  let bits = 0;
  let at = 0;
  for (let i = 0; i < bytes.length; i += 1) {
    held = (held << 8) | (bytes[i] as number);
    for (bits += 8; bits >= 6; bits -= 6) letters[at++] = LETTERS[(held >> (bits - 6)) & 63] as number;
  }
  if (bits > 0) letters[at] = LETTERS[(held << (6 - bits)) & 63] as number;
  const text = decoder.decode(letters);
  // Wipe the buffer, because the value may be a secret.
  letters.fill(0);
  return text;
}

/** @throws `malformed` unless `text` is unpadded base64url in its one canonical spelling. */
export function fromBase64url(text: string): Uint8Array {
  const decoded = text.length >= NATIVE_LENGTH_MIN ? native?.decode(text) : undefined;
  if (decoded !== undefined) return decoded;
  if (text.length % 4 === 1) return fail('malformed', 'expected unpadded base64url');
  const bytes = new Uint8Array(Math.floor((text.length * 3) / 4));
  let held = 0;
  let bits = 0;
  let at = 0;
  for (let i = 0; i < text.length; i += 1) {
    const six = SIXES[text.charCodeAt(i)] ?? NO_LETTER;
    if (six === NO_LETTER) return fail('malformed', 'expected unpadded base64url');
    held = (held << 6) | six;
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      bytes[at++] = held >> bits;
      held &= (1 << bits) - 1;
    }
  }
  // Accepting a second spelling of the same bytes would let somebody replay a signed value as another text
  // (RFC 4648, section 3.5).
  return held === 0 ? bytes : fail('malformed', 'base64url has stray bits at its end');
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
