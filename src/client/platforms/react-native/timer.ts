/**
 * Provides a timer that also fires while Android suspends React Native's timers, as it does whenever the app is in
 * the background. Native calls still complete then, so it makes cheap native calls in a loop, and checks the clock
 * after each. That costs CPU time, so the loop stops as soon as any system timer fires.
 */
import type { Argon2id } from '#protocol/client';
import { systemTimer, type Timer } from '../../vault/transport/abort.ts';

/** The cheapest Argon2id parameters. Argon2id is the libraries' only call known to run on another thread. */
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
