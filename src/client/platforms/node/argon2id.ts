/**
 * Argon2id for Node and the runtimes that imitate it. It avoids `crypto.argon2`, which Node 22 lacks, and which
 * exists but throws in Electron and Bun.
 */
import type { Argon2id } from '#protocol/client';

/**
 * Computes Argon2id with WebAssembly, several times as fast as JavaScript. It occupies the calling thread for
 * about 0.4 seconds with the default parameters.
 */
export const nativeArgon2id: Argon2id = async (...given) => {
  // Load it only now, because most commands hash no passcode.
  const { inlineArgon2id } = await import('../../vault/low-level/inline-argon2id.ts');
  return inlineArgon2id(...given);
};
