/** Starts the process of a token, whose worker threads (worker.ts) each answer calls one after the other. */
import type { ErrorData, Remote } from '#platform/system';
import type { OpenConfig } from './binding/find.ts';
import type { PublicKeys } from './capabilities/public-keys.ts';
import { ModuleProcess, type ProcessOptions } from './isolation/module-process.ts';
import type { ThreadApi } from './worker.ts';

/** A worker thread. Its event reports that background work has failed, and that it needs a new session. */
export type Thread = Remote<ThreadApi, ErrorData>;

export const startTokenProcess = (options?: ProcessOptions): ModuleProcess =>
  new ModuleProcess(new URL('./process.ts', import.meta.url), options);

/** Reads a token's public keys without its PIN (capabilities/public-keys.ts), in a separate process. */
export async function lookAtToken(
  location: Omit<OpenConfig, 'pin'>,
  stop?: AbortSignal,
): Promise<PublicKeys | undefined> {
  const child = startTokenProcess();
  const close = (): Promise<void> => child.close();
  stop?.addEventListener('abort', close);
  try {
    return await child.startThread<ThreadApi>().call('look', location);
  } finally {
    stop?.removeEventListener('abort', close);
    await close();
  }
}
