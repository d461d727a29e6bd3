/**
 * Computes SHA-256 and HMAC with `node:crypto`. Each result passes through a string into Node's buffer pool, because
 * a buffer of its own would take as long to allocate as a small chunk takes to hash.
 */
import { createHmac, hash } from 'node:crypto';

const pooled = (digest: string): Uint8Array => Buffer.from(digest, 'binary');

export const sha256 = (data: string | Uint8Array): Uint8Array => pooled(hash('sha256', data, 'binary'));

export const hmac = (key: Uint8Array, data: Uint8Array): Uint8Array =>
  pooled(createHmac('sha256', key).update(data).digest('binary'));
