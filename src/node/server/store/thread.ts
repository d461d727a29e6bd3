/** Starts the thread that writes to SQLite (writer.ts), and gives it one transaction at a time. */
import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { type Code, codes, fail, HoldfastError } from '#protocol/base';
import { damaged, markDamaged } from './damage.ts';
import type { Commit } from './group-commit.ts';
import { FILE } from './schema.ts';
import type { WriterRequest, WriterResult } from './writer.ts';

export interface WriterThread {
  readonly commit: Commit;
  close(): Promise<void>;
}

/** @throws `store-damaged`, or the error of opening the file */
export async function startWriter(folder: string): Promise<WriterThread> {
  const file = join(folder, FILE);
  const worker = new Worker(new URL('./writer.ts', import.meta.url), { workerData: file });
  const [{ failed }] = (await once(worker, 'message')) as [WriterResult];
  if (failed !== undefined) {
    await worker.terminate();
    if (failed.damaged) throw damaged(folder, failed.message);
    fail(failed.code in codes ? (failed.code as Code) : 'configuration', failed.message, { file });
  }
  let settle = (_: WriterResult | Error): void => undefined;
  worker.on('message', (result: WriterResult) => settle(result));
  worker.on('error', (error) => settle(error));
  worker.on('exit', () => settle(new Error('the thread of the store ended')));
  return {
    commit: async (batch) => {
      const result = await new Promise<WriterResult | Error>((resolve) => {
        settle = resolve;
        worker.postMessage({ batch } satisfies WriterRequest);
      });
      if (result instanceof Error) throw result;
      if (result.failed?.full) throw new HoldfastError('overloaded', 'the disk of the store is full');
      if (result.failed?.damaged) throw markDamaged(folder, result.failed.message);
      // After a failed fsync nobody knows what the disk holds, even if a later fsync succeeds. Only a restart
      // reads it again.
      if (result.failed !== undefined)
        throw new HoldfastError('alarm', 'the store cannot be written', { reason: result.failed.message });
    },
    close: async () => {
      const exited = once(worker, 'exit');
      worker.postMessage('close' satisfies WriterRequest);
      await exited;
    },
  };
}
