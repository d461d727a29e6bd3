/** Runs Argon2id in a worker, because it would freeze the page's main thread for a second. */
import { type Argon2id, portableArgon2id } from '#protocol/client';

const inWorker: Argon2id = (...given) =>
  new Promise((resolve, reject) => {
    // Bundlers look for exactly this expression.
    const worker = new Worker(new URL('./argon2id-worker.ts', import.meta.url), { type: 'module' });
    worker.onmessage = ({ data }: MessageEvent<Uint8Array | undefined>) => {
      // Terminating the worker also frees its memory, which WebAssembly never releases.
      worker.terminate();
      if (data === undefined) reject(new Error('Argon2id failed in the worker'));
      else resolve(data);
    };
    worker.onerror = (error) => {
      worker.terminate();
      reject(error);
    };
    worker.postMessage(given);
  });

/**
 * Computes Argon2id with WebAssembly in a worker. If the worker does not start, for example because your
 * bundler did not emit it, this computes the same bytes on the page's thread.
 */
export const browserArgon2id: Argon2id = async (...given) => {
  try {
    return await inWorker(...given);
  } catch {
    // Fall back to the built-in version if the import fails: `checkPasscode` must work offline, where no script
    // loads.
    const { wasmArgon2id = portableArgon2id } =
      (await import('./argon2id-wasm.ts').catch(() => undefined)) ?? {};
    return wasmArgon2id(...given);
  }
};
