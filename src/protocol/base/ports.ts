/** Clock and randomness. Programs pass the real ones, and tests may pass others. */
import { requireGlobal } from './globals.ts';

/** Milliseconds since 1970, UTC. */
export type Clock = () => number;

/** Cryptographically strong random bytes. */
export type Random = (length: number) => Uint8Array;

export const systemClock: Clock = () => Date.now();

export const systemRandom: Random = (length) => {
  requireGlobal('crypto.getRandomValues');
  return crypto.getRandomValues(new Uint8Array(length));
};

/** Formats a time as fleet entries and roots have it: 2026-01-31T12:00:00Z. */
export const isoSeconds = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** Says by how much the clock of this device is wrong. */
export function describeClock(aheadSeconds: number): string {
  return `the clock of this device is ${Math.abs(aheadSeconds)} s ${aheadSeconds > 0 ? 'fast' : 'slow'}`;
}
