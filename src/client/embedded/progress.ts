/** Tells the host of a call's progress, without a message for each chunk. */

import type { HistoryCallOptions, HistoryProgress } from '../history/types.ts';
import { abortable } from '../transport/abort.ts';

const INTERVAL_MS = 100;

interface Options {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: HistoryProgress) => Promise<void>;
}

/** Reports come one at a time, and the last one has the final figures. An error of the callback ends the call. */
export async function withProgress<O extends Options, R>(
  { onProgress, ...options }: O,
  work: (options: Omit<O, 'onProgress'> & HistoryCallOptions) => Promise<R>,
): Promise<R> {
  if (onProgress === undefined) return work(options);
  let reporting: Promise<void> | undefined;
  let failure: Error | undefined;
  let unreported: HistoryProgress | undefined;
  let lastMs = 0;
  const report = (progress: HistoryProgress): void => {
    if (failure !== undefined) throw failure;
    unreported = progress;
    if (reporting !== undefined || Math.abs(Date.now() - lastMs) < INTERVAL_MS) return;
    unreported = undefined;
    lastMs = Date.now();
    reporting = onProgress(progress).then(
      () => {
        reporting = undefined;
      },
      (error: Error) => {
        failure = error;
      },
    );
  };
  const result = await work({ ...options, onProgress: report });
  await abortable(async () => {
    await reporting;
    if (failure !== undefined) throw failure;
    if (unreported !== undefined) await onProgress(unreported);
  }, options.signal);
  return result;
}
