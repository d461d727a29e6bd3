/** Ctrl-C or a signal ends long work at its next step, so that temporary files are removed. */
import { say } from '#platform/output';
import { Stopped } from '#platform/prompts';

/**
 * Starts listening for SIGINT, SIGTERM and SIGHUP.
 * @returns a function that throws `Stopped` after a signal. A second signal ends the process at once, as
 * usual.
 */
export function stoppable(): () => void {
  let stopped: NodeJS.Signals | undefined;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      stopped = signal;
      // After SIGHUP there is no terminal to read the message.
      if (signal !== 'SIGHUP') say('stopping ...');
    });
  }
  return () => {
    if (stopped !== undefined) throw new Stopped(stopped);
  };
}
