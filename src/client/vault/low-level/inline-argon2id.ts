/**
 * Computes Argon2id with WebAssembly that is embedded in the script, so it needs neither SIMD nor a separate file
 * that a bundler must emit.
 */
import { argon2id } from 'hash-wasm';
import { type Argon2id, HARDENED_BYTES } from '#protocol/client';

export const inlineArgon2id = (
  ...[password, salt, { memoryKiB, passes, parallelism }]: Parameters<Argon2id>
): Promise<Uint8Array> =>
  argon2id({
    password,
    salt,
    memorySize: memoryKiB,
    iterations: passes,
    parallelism,
    hashLength: HARDENED_BYTES,
    outputType: 'binary',
  });
