/** Decodes a file that a person saved, as "decode" of the WHATWG Encoding Standard does, but strictly. */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { decodeAs } from './decode.ts';

/**
 * Decodes UTF-8, or the UTF-16 that a byte order mark announces. Normalises line endings to LF.
 * @param name the subject of error messages, such as "the file"
 * @throws `malformed`, which says to save the file as UTF-8
 */
export const decodeText = (bytes: Uint8Array, name: string): string =>
  decodeAs(getBOMEncoding(bytes) ?? 'utf-8', bytes, name);
