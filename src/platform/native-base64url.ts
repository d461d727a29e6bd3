/**
 * Base64url through Node's `Buffer`, which is several times as fast as JavaScript. That matters, because a node
 * encodes all binary data that it sends or stores.
 */
import { type Base64url, setBase64url } from '#protocol/base';

const native: Base64url = {
  encode: (bytes) => wiping(Buffer.from(bytes), (buffer) => buffer.toString('base64url')),
  decode: (text) =>
    wiping(Buffer.from(text, 'base64url'), (buffer) => {
      // Accept only the canonical form, by encoding again. Node's decoder skips invalid characters, and accepts
      // padding, the standard alphabet and stray bits.
      if (buffer.toString('base64url') !== text) throw new SyntaxError('not canonical');
      return new Uint8Array(buffer);
    }),
};

/** Wipes the buffer after its use, because it is part of Node's shared pool, and may hold a secret. */
function wiping<T>(buffer: Buffer, use: (buffer: Buffer) => T): T {
  try {
    return use(buffer);
  } finally {
    buffer.fill(0);
  }
}

/** Makes the whole process use the native base64url from now on. */
export function useNativeBase64url(): void {
  setBase64url(native);
}
