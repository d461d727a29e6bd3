/** Node's own primitives. Its WebCrypto copies each chunk and sends it to a thread, which takes longer than the work. */
import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { type History, openHistory as openAnywhere } from '../history.ts';
import { free } from '../memory.ts';
import { type Primitives, TAG_BYTES } from '../primitives.ts';
import type { HistoryOptions } from '../types.ts';

/** Too large for Node's pool, and large enough for any output, so that zlib makes exactly one buffer. */
const roomFor = (bytes: number): number => Math.max(bytes + 1024, Buffer.poolSize / 2);

/** Gives back the unused rest of zlib's buffer, and so lets `free` take the result. */
const exact = (output: Buffer<ArrayBuffer>): Uint8Array =>
  output.length === 0 ? output : new Uint8Array(output.buffer.transfer(output.length));

/** The primitives that `openHistory` has in Node, for a bundle that is built without the condition `node`. */
export const nodePrimitives: Primitives = {
  hmac: (key, data) => createHmac('sha256', key).update(data).digest(),
  encrypt(key, nonce, data) {
    const cipher = createCipheriv('aes-256-gcm', key, nonce);
    const body = cipher.update(data);
    cipher.final();
    // Not from Node's pool, which only the garbage collector frees.
    const sealed = Buffer.allocUnsafeSlow(body.length + TAG_BYTES);
    sealed.set(body);
    sealed.set(cipher.getAuthTag(), body.length);
    free(body);
    return sealed;
  },
  decrypt(key, nonce, data) {
    const cipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES });
    const plain = cipher.setAuthTag(data.subarray(-TAG_BYTES)).update(data.subarray(0, -TAG_BYTES));
    cipher.final();
    return plain;
  },
  deflate: (data) => exact(deflateRawSync(data, { level: 1, chunkSize: roomFor(data.length) })),
  inflate: (data, bytesMax) =>
    exact(inflateRawSync(data, { maxOutputLength: bytesMax, chunkSize: roomFor(bytesMax) })),
};

export const openHistory = (options: HistoryOptions): History =>
  openAnywhere({ ...options, primitives: { ...nodePrimitives, ...options.primitives } });
