/**
 * Tracks whether a store's disk accepts writes. A full disk is not fatal: transactions fail until there is
 * space again. Meanwhile this file retries a write, because an idle node would not notice the free space
 * otherwise.
 */
import { HoldfastError } from '#protocol/base';
import type { Commit } from './group-commit.ts';

const RETRY_MS = 1_000;

export interface DiskSpace {
  readonly commit: Commit;
  readonly isFull: boolean;
  stop(): void;
}

/** @param tryAgain writes something that changes nothing */
export function watchDiskSpace(commit: Commit, probe: () => Promise<void>): DiskSpace {
  /** Runs only while the disk is full. */
  let retryTimer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearInterval(retryTimer);
    retryTimer = undefined;
  };
  return {
    commit: async (batch) => {
      try {
        await commit(batch);
        stop();
      } catch (error) {
        if (error instanceof HoldfastError && error.code === 'overloaded')
          retryTimer ??= setInterval(() => void probe().catch(() => undefined), RETRY_MS).unref();
        else stop();
        throw error;
      }
    },
    get isFull() {
      return retryTimer !== undefined;
    },
    stop,
  };
}
