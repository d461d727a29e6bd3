/**
 * Base64url through the methods of `Uint8Array`, which not all of the SDK's engines have. They are several times as
 * fast as JavaScript. That matters, because a node encodes all binary data that it sends or stores.
 */
import { type Base64url, setBase64url } from '#protocol/base';

const FORMAT = { alphabet: 'base64url', omitPadding: true } as const;

const native: Base64url = {
  encode: (bytes) => bytes.toBase64(FORMAT),
  decode(text) {
    const bytes = Uint8Array.fromBase64(text, FORMAT);
    // Accept only the canonical form, by encoding again. The decoder accepts white space, padding and stray bits.
    if (bytes.toBase64(FORMAT) !== text) throw new SyntaxError('not canonical');
    return bytes;
  },
};

/** Makes the whole process use the native base64url from now on. */
export function useNativeBase64url(): void {
  setBase64url(native);
}
