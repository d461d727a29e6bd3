/** Reports a call's progress to the host, throttled so that not every chunk causes a message. */

import type { HistoryCallOptions, HistoryProgress } from '../../history/types.ts';
import { abortable } from '../../vault/transport/abort.ts';

const INTERVAL_MS = 100;

interface Options {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: HistoryProgress) => Promise<void>;
}

/**
 * Runs the work with throttled progress reports. They are sent one at a time, and the last has the final figures.
 * An error in the callback ends the call.
 */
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
