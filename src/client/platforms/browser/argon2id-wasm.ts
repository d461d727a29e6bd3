/** Computes Argon2id with the fastest implementation that this browser allows. All of them give the same result. */
import { Argon2Type, Argon2Version } from '@phi-ag/argon2';
import { assert } from '#protocol/base';
import { type Argon2id, HARDENED_BYTES, portableArgon2id } from '#protocol/client';
import { inlineArgon2id } from '../../vault/low-level/inline-argon2id.ts';
import { loadModule } from './argon2id-module.ts';

type Given = Parameters<Argon2id>;

/** The functions of the reference implementation (argon2.h) that the module exports. */
interface Reference {
  readonly memory: WebAssembly.Memory;
  _initialize(): void;
  malloc(bytes: number): number;
  argon2_hash(...numbersAndPointers: number[]): number;
}

/** Calls the package's WebAssembly module directly, because its wrapper accepts only text as a password. */
async function withSimd(...[password, salt, { memoryKiB, passes, parallelism }]: Given): Promise<Uint8Array> {
  const { instance } = await WebAssembly.instantiate(await loadModule());
  const c = instance.exports as unknown as Reference;
  c._initialize();
  // Create a new view each time, because growing the memory invalidates the old one.
  const heap = () => new Uint8Array(c.memory.buffer);
  const copyIn = (bytes: Uint8Array): [pointer: number, length: number] => {
    const pointer = c.malloc(bytes.length);
    heap().set(bytes, pointer);
    return [pointer, bytes.length];
  };
  const tag = copyIn(new Uint8Array(HARDENED_BYTES));
  const notEncoded = [0, 0];
  const buffers = [...copyIn(password), ...copyIn(salt), ...tag, ...notEncoded];
  const variant = [Argon2Type.Argon2id, Argon2Version.Version13];
  assert(c.argon2_hash(passes, memoryKiB, parallelism, ...buffers, ...variant) === 0, 'Argon2id succeeds');
  return heap().slice(tag[0], tag[0] + HARDENED_BYTES);
}

/**
 * Falls back to plain JavaScript, because a content security policy or a browser's strictest mode may forbid
 * WebAssembly.
 */
export const wasmArgon2id = (...given: Given): Promise<Uint8Array> =>
  withSimd(...given)
    .catch(() => inlineArgon2id(...given))
    .catch(() => portableArgon2id(...given));
