/** The worker script for argon2id.ts. It posts undefined if the computation fails. */
import type { Argon2id } from '#protocol/client';
import { wasmArgon2id } from './argon2id-wasm.ts';

globalThis.onmessage = async ({ data }: MessageEvent<Parameters<Argon2id>>) =>
  postMessage(await wasmArgon2id(...data).catch(() => undefined));
