/** Node's own Argon2id, about ten times as fast as JavaScript. Node has it since version 24.7. */
import * as crypto from 'node:crypto';
import { promisify } from 'node:util';
import { type Argon2id, portableArgon2id } from '#protocol/client';

// A named import of a missing function would fail to load.
const { argon2 } = crypto as Partial<Pick<typeof crypto, 'argon2'>>;
const derive = argon2 && promisify(argon2);

/**
 * Computes Argon2id with Node's own implementation, or in JavaScript if this version of Node has none.
 * @example
 * new VaultClient({ ...options, argon2id: nativeArgon2id });
 */
export const nativeArgon2id: Argon2id = (message, nonce, parameters) => {
  const { memoryKiB: memory, passes, parallelism } = parameters;
  if (derive === undefined) return portableArgon2id(message, nonce, parameters);
  return derive('argon2id', { message, nonce, memory, passes, parallelism, tagLength: 32 });
};
