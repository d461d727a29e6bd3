/** Runs Argon2id in a worker, because it would freeze the page's main thread for a second. */
import { type Argon2id, portableArgon2id } from '#protocol/client';

type Given = Parameters<Argon2id>;

function hashIn(worker: Worker, given: Given): Promise<Uint8Array> {
  const hash = new Promise<Uint8Array>((resolve, reject) => {
    worker.onmessage = ({ data }: MessageEvent<Uint8Array | undefined>) => {
      if (data === undefined) reject(new Error('Argon2id failed in the worker'));
      else resolve(data);
    };
    worker.onerror = reject;
    worker.postMessage(given);
  });
  // Terminating the worker also frees its memory, which WebAssembly never releases.
  return hash.finally(() => worker.terminate());
}

/** Uses the worker that Vite and webpack emit. A strict content security policy allows only this one. */
async function inEmittedWorker(given: Given): Promise<Uint8Array> {
  // Bundlers look for exactly this expression.
  return hashIn(new Worker(new URL('./argon2id-worker.ts', import.meta.url), { type: 'module' }), given);
}

/** Makes the worker from a string, because esbuild emits none. */
async function inBlobWorker(given: Given): Promise<Uint8Array> {
  const { WORKER_SCRIPT } = await import('./argon2id-script.ts');
  if (WORKER_SCRIPT === undefined) throw new Error('this build has no script for the worker');
  const url = URL.createObjectURL(new Blob([WORKER_SCRIPT], { type: 'text/javascript' }));
  try {
    return await hashIn(new Worker(url), given);
  } finally {
    URL.revokeObjectURL(url);
  }
}

async function onThisThread(given: Given): Promise<Uint8Array> {
  // Fall back to the built-in version if the import fails: `checkPasscode` must work offline, where no script
  // loads.
  const { wasmArgon2id = portableArgon2id } =
    (await import('./argon2id-wasm.ts').catch(() => undefined)) ?? {};
  return wasmArgon2id(...given);
}

/**
 * Computes Argon2id with WebAssembly in a worker. If no worker starts, for example because the content security
 * policy forbids it, this computes the same bytes on the page's thread.
 */
export const browserArgon2id: Argon2id = (...given) =>
  inEmittedWorker(given)
    .catch(() => inBlobWorker(given))
    .catch(() => onThisThread(given));
