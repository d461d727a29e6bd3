/** Ends a wait when the app's `AbortSignal` fires. */
import { HoldfastError } from '#protocol/base';

/** @throws `aborted` if the signal has fired */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new HoldfastError('aborted', 'the call was aborted', {}, signal.reason);
}

/**
 * Runs `work`, and stops waiting for it when the signal fires.
 * @throws `aborted`, without starting the work if the signal has fired already
 */
export function abortable<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work();
  return new Promise((resolve, reject) => {
    const abort = () => reject(new HoldfastError('aborted', 'the call was aborted', {}, signal.reason));
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort);
    work()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', abort));
  });
}

/** Calls `wake` after `ms` milliseconds. @returns a function that cancels the timer */
export type Timer = (wake: () => void, ms: number) => () => void;

export const systemTimer: Timer = (wake, ms) => {
  const timer = setTimeout(wake, ms);
  return () => clearTimeout(timer);
};

let startTimer = systemTimer;

/** Replaces the timer of `sleep`, for the whole process. */
export function useTimer(timer: Timer): void {
  startTimer = timer;
}

/**
 * Waits for `ms` milliseconds.
 * @throws `aborted`
 */
export function sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
  let cancel: (() => void) | undefined;
  const passed = () =>
    new Promise<void>((resolve) => {
      cancel = startTimer(resolve, ms);
    });
  return abortable(passed, signal).finally(() => cancel?.());
}
