/**
 * A timer that also ends while Android holds those of React Native, as it does whenever the app is not in front.
 * Native calls still end then, so it looks at the clock after each of a series of them. That takes CPU time, so it
 * stops as soon as any timer fires.
 */
import type { Argon2id } from '#protocol/client';
import { systemTimer, type Timer } from '../transport/abort.ts';

/** The least that Argon2id takes. It is the only call of the libraries that is known to run on another thread. */
const CHEAPEST = { kind: 'argon2id', memoryKiB: 8, passes: 1, parallelism: 1 } as const;

export function timerWith(argon2id: Argon2id): Timer {
  let running: Promise<unknown> | undefined;
  function nativeTurn(): Promise<unknown> {
    running ??= Promise.resolve(argon2id(new Uint8Array(16), new Uint8Array(16), CHEAPEST)).finally(() => {
      running = undefined;
    });
    return running;
  }

  return (wake, ms) => {
    const beganMs = Date.now();
    let isWatching = true;
    const stopWatching = (): void => {
      isWatching = false;
    };
    const cancels = [stopWatching, systemTimer(stopWatching, 0), systemTimer(wake, ms)];
    async function watchClock(): Promise<void> {
      do await nativeTurn();
      while (isWatching && Math.abs(Date.now() - beganMs) < ms);
      if (isWatching) wake();
    }
    // If watching the clock fails, the system's timer still fires.
    watchClock().catch(() => undefined);
    return () => {
      for (const cancel of cancels) cancel();
    };
  };
}
