/**
 * The main thread of a module's process (module-process.ts). It starts threads and reports on their calls. It
 * never enters the module, so it can end the process when the parent has gone, whatever the HSM does.
 */
import type { Worker, WorkerOptions } from 'node:worker_threads';
import { type RunningCall, watchCalls } from './call-watch.ts';

export const REPORT_MS = 500;
/** How long threads may take to finish their work once the parent has gone. */
const GRACE_MS = 1_000;

export interface Report {
  readonly oldest?: RunningCall | undefined;
  /** Why a thread has ended. */
  readonly failure?: string;
}

/**
 * Kills this process at once. `process.exit` would wait for every thread, and for the module's exit handlers.
 */
const die = (): void => void process.kill(process.pid, 'SIGKILL');

export function supervise(startThread: (options: WorkerOptions) => Worker): void {
  const sample = watchCalls();
  const report = (message: Report): void => void process.send?.(message, () => undefined);
  let running = 0;
  const endIfOrphaned = (): void => {
    if (!process.connected) setTimeout(die, running === 0 ? 0 : GRACE_MS);
  };
  process.on('message', (fd: number) => {
    running += 1;
    startThread({ workerData: fd })
      .on('error', (error) => report({ failure: String(error) }))
      .on('exit', () => {
        running -= 1;
        report({ failure: 'a thread ended' });
        endIfOrphaned();
      });
  });
  // Ignore these signals. Terminals and service managers send them to all processes, but the parent needs its
  // token to finish its work.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
  setInterval(() => report({ oldest: sample() }), REPORT_MS);
  process.on('disconnect', endIfOrphaned);
  endIfOrphaned();
}
