/** Retries a file operation while another program, such as a virus scanner, briefly holds the file. */
import { setTimeout } from 'node:timers/promises';

const PAUSES_MS = [10, 20, 50, 100, 200, 400, 800, 1600];

type Test = (error: NodeJS.ErrnoException) => boolean;

export const isBusy: Test = ({ code }) => code === 'EBUSY';

/** Tells whether a file is locked. For a call that changes the file, Windows reports this as a permission error. */
const blocksChange: Test = (error) =>
  isBusy(error) || (process.platform === 'win32' && ['EPERM', 'EACCES'].includes(error.code ?? ''));

/** Returns how long to wait before the next try. @throws the error if no further try can help */
function pauseAfter(error: unknown, tries: number, isLock: Test): number {
  const pauseMs = PAUSES_MS[tries];
  if (pauseMs === undefined || !isLock(error as NodeJS.ErrnoException)) throw error;
  return pauseMs;
}

export async function whenUnlocked<T>(work: () => T | Promise<T>, isLock = blocksChange): Promise<T> {
  for (let tries = 0; ; tries += 1) {
    try {
      return await work();
    } catch (error) {
      await setTimeout(pauseAfter(error, tries, isLock));
    }
  }
}

/** Like `whenUnlocked`, but blocks the thread while waiting, so that the caller's earlier check still holds. */
export function whenUnlockedSync<T>(work: () => T): T {
  for (let tries = 0; ; tries += 1) {
    try {
      return work();
    } catch (error) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseAfter(error, tries, blocksChange));
    }
  }
}
