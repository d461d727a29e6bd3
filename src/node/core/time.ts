/** The time limits of a node, and the clocks of its machine. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Clock } from '#protocol/base';
import type { Moment } from '#protocol/member';

/** In milliseconds. config.ts describes each. */
export const DEFAULT_TIMING = {
  limitMs: 15_000,
  answerLingerMs: 150,
  recordLingerMs: 1_000,
  peerLimitMs: 5_000,
  rejoinIntervalMs: 3_000,
  catchUpIntervalMs: 2_000,
  dueIntervalMs: 60_000,
  lockRetryMs: 60_000,
};

export type Timing = Readonly<typeof DEFAULT_TIMING>;

export const DEFAULT_LOCK_DELAY_MS = 60_000;

/** How long the TLS certificate for peers is valid. It is also how long a node's token may be unavailable. */
export const LEAF_LIFE_MS = 7 * 86_400_000;

const BOOT_ID = '/proc/sys/kernel/random/boot_id';

/**
 * Reads the wall clock, which can be set, together with the kernel's steady clock.
 * @param clock the wall clock
 * @returns a function that reads both; `run` changes when the machine restarts, or with each process if the
 *   kernel does not identify its start
 */
export function momentsOf(clock: Clock): () => Moment {
  const run = bootId() ?? randomUUID();
  return () => ({ wallMs: clock(), run, steadyMs: Number(process.hrtime.bigint() / 1_000_000n) });
}

function bootId(): string | undefined {
  try {
    return readFileSync(BOOT_ID, 'utf8').trim();
  } catch {
    return undefined;
  }
}
