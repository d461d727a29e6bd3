/**
 * Argon2id through OpenSSL, which computes its lanes on several cores. The SDK's default uses one, because it must
 * also run where `crypto.argon2` does not.
 */
import { argon2 } from 'node:crypto';
import { promisify } from 'node:util';
import type { Argon2id } from '#client';

export const argon2id: Argon2id = (message, nonce, { memoryKiB, passes, parallelism }) =>
  promisify(argon2)('argon2id', { message, nonce, memory: memoryKiB, passes, parallelism, tagLength: 32 });
