/** Starts the thread that writes to SQLite (writer.ts), and gives it one transaction at a time. */
import { Worker } from 'node:worker_threads';
import { Remote } from '#platform/system';
import type { Commit } from './group-commit.ts';
import type { WriterApi } from './writer.ts';

export interface WriterThread {
  readonly commit: Commit;
  close(): Promise<void>;
}

/** @throws `store-damaged`, or the error of opening the file */
export async function startWriter(folder: string): Promise<WriterThread> {
  const worker = new Worker(new URL('./writer.ts', import.meta.url));
  const writer = new Remote<WriterApi>(worker, {
    onEnd: (cause) => (cause instanceof Error ? cause : new Error('the thread of the store ended')),
  });
  const close = async (): Promise<void> => {
    await writer.call('close').catch(() => undefined);
    await worker.terminate();
  };
  await writer.call('open', folder).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return { commit: (batch) => writer.call('commit', batch), close };
}
