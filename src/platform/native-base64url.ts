/** Base64url by Node's own code. In JavaScript it is a quarter of what a node spends on reading a record. */
import { type Base64url, setBase64url } from '#protocol/base';

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, length);

const native: Base64url = {
  encode: (bytes) => viewOf(bytes).toString('base64url'),
  decode: (text) => {
    // Not from Node's pool, which other values share: this one may be a secret.
    const bytes = new Uint8Array(Math.floor((text.length * 3) / 4));
    const view = viewOf(bytes);
    view.write(text, 'base64url');
    // Node skips what is no letter, and accepts padding, the other alphabet and stray bits.
    return view.toString('base64url') === text ? bytes : undefined;
  },
};

/** Holds for the whole process from now on. */
export function useNativeBase64url(): void {
  setBase64url(native);
}
