/**
 * Implements the primitives with `node:crypto`. Node's WebCrypto copies each chunk and sends it to a thread,
 * which takes longer than the work itself.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { type History, openHistory as openAnywhere } from '../../../history/history.ts';
import { free } from '../../../history/memory.ts';
import { type Primitives, TAG_BYTES } from '../../../history/primitives.ts';
import type { HistoryOptions } from '../../../history/types.ts';
import { hmac } from './digests.ts';
import { compression } from './zlib.ts';

/**
 * Encryption works in slices of this size. A cipher allocates its output, which is then copied, and small
 * slices save memory and stay in the CPU cache.
 */
const SLICE_BYTES = 64 << 10;

/** The primitives that `openHistory` uses in Node. */
export const nodePrimitives: Primitives = {
  hmac,
  encrypt(key, nonce, data) {
    const cipher = createCipheriv('aes-256-gcm', key, nonce);
    // Avoid Node's buffer pool, which only the garbage collector frees.
    const sealed = Buffer.allocUnsafeSlow(data.length + TAG_BYTES);
    for (let at = 0; at < data.length; at += SLICE_BYTES) {
      const slice = cipher.update(data.subarray(at, at + SLICE_BYTES));
      sealed.set(slice, at);
      free(slice);
    }
    cipher.final();
    sealed.set(cipher.getAuthTag(), data.length);
    return sealed;
  },
  decrypt(key, nonce, data) {
    const cipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES });
    const plain = cipher.setAuthTag(data.subarray(-TAG_BYTES)).update(data.subarray(0, -TAG_BYTES));
    cipher.final();
    return plain;
  },
  ...compression,
};

export function openHistory(options: HistoryOptions): History {
  // An app that brings its own compression does not get Node's in its place.
  const compressZstd = options.primitives?.deflate ? undefined : nodePrimitives.compressZstd;
  return openAnywhere({ ...options, primitives: { ...nodePrimitives, compressZstd, ...options.primitives } });
}
