/** Dates an event that several nodes have recorded. */
import { UNKNOWN_TIME } from '../record.ts';

/**
 * Finds the time of an event from the nodes' clocks. Nodes that do not know the time are ignored.
 * @param timesMs from `SeenEvent.seen`
 * @returns the median, in milliseconds since 1970; 0 if no node knows the time
 */
export function medianTimeMs(timesMs: readonly number[]): number {
  const known = timesMs.filter((ms) => ms !== UNKNOWN_TIME).sort((a, b) => a - b);
  return known[Math.floor(known.length / 2)] ?? UNKNOWN_TIME;
}
