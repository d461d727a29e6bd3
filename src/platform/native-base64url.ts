/**
 * Base64url using Node's native code. The JavaScript version takes a quarter of the time that a node spends
 * on reading a record.
 */
import { type Base64url, setBase64url } from '#protocol/base';

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, length);

const native: Base64url = {
  encode: (bytes) => viewOf(bytes).toString('base64url'),
  decode: (text) => {
    // Do not allocate from Node's shared buffer pool, because this value may be a secret.
    const bytes = new Uint8Array(Math.floor((text.length * 3) / 4));
    const view = viewOf(bytes);
    view.write(text, 'base64url');
    // Accept only the canonical form, by encoding again. Node's decoder skips invalid characters, and accepts
    // padding, the standard alphabet and stray bits.
    return view.toString('base64url') === text ? bytes : undefined;
  },
};

/** Makes the whole process use the native base64url from now on. */
export function useNativeBase64url(): void {
  setBase64url(native);
}
