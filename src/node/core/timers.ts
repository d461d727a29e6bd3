/**
 * The timers of a node: those of the machine, or those of the simulation, where the same seed gives the same
 * schedule.
 */

/** Calls `run` after `ms` milliseconds. @returns a function that cancels it */
export type Timer = (ms: number, run: () => void) => () => void;

/** These timers do not keep the process alive. The listeners do. */
export const systemTimer: Timer = (ms, run) => {
  // setTimeout takes 31 bits. A longer wait ends early.
  const timer = setTimeout(run, Math.min(Math.max(ms, 0), 0x7fff_ffff)).unref();
  return () => clearTimeout(timer);
};

/**
 * The reason for all timeouts. It is shared, because creating an Error is slow, and most timers fire after
 * their call has ended.
 */
const LATE = new Error('the time is up');

/** Returns a signal that aborts with `stop`, and when the time is up. */
export function withTimeout(timer: Timer, stop: AbortSignal, ms: number): AbortSignal {
  const late = new AbortController();
  timer(ms, () => late.abort(LATE));
  return AbortSignal.any([stop, late.signal]);
}
