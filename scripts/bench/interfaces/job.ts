/** Defines what the benchmark passes to each interface, and what it gets back. */
import type { Backend } from '../../../test/native/backend.ts';

export interface Job {
  readonly backend: Backend;
  /** A user without an account. */
  readonly user: string;
  /** The folder to back up. */
  readonly data: string;
  /** A temporary folder for the results. */
  readonly folder: string;
}

/** Milliseconds, by the name of what took them. */
export type Times = Readonly<Record<string, number>>;

export async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}
