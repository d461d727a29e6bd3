/** Runs a node or a witness in the foreground, as service managers expect. */
import { setTimeout as pause } from 'node:timers/promises';
import { EXIT, say } from '#platform/output';
import { requireSafeNode } from '#platform/system';
import { type Code, HoldfastError } from '#protocol/base';
import { hasUnrepeatablePins, restartInPlace } from './pin/reexec.ts';
import type { RestartReason } from './pkcs11/pool/restart.ts';

/**
 * Time that a shutdown may take beyond the limit for running requests: the timeout of one call to the token.
 */
const HANG_MS = 10_000;
/** How long to wait at exit for somebody to read the remaining output. */
const UNREAD_MS = 1_000;
/** Time between two attempts to open an unavailable token. */
const AWAY_MS = 5_000;

export interface Running {
  /** Resolves with a reason if the process must be restarted, or with undefined to request a normal shutdown. */
  readonly spent: Promise<RestartReason | undefined>;
  close(): Promise<void>;
}

/**
 * Runs a program until SIGTERM or SIGINT. A second signal ends it at once.
 * @param start starts the program; it may wait for custodians until its signal is aborted
 * @param started returns the message to print once the program runs
 * @param retried the error codes after which the start is retried, if this process has a PIN that cannot be
 * read again
 */
export async function foreground<T extends Running>(
  start: (stop: AbortSignal) => Promise<T | undefined>,
  shutdownMs: number,
  started: (running: T) => string,
  retried: readonly Code[] = ['token-unavailable'],
): Promise<void> {
  requireSafeNode();
  const stop = new AbortController();
  const asked = new Promise<undefined>((resolve) =>
    stop.signal.addEventListener('abort', () => resolve(undefined)),
  );
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => stop.abort());
  // Ignore SIGHUP, which would end the program. Hooks for certificates and logs send it, and
  // `fileCredentials` reloads on it.
  process.on('SIGHUP', () => undefined);
  const running = await start(stop.signal).catch(async (error: unknown) => {
    if (error === stop.signal.reason)
      return void say('stopped before it had the PIN of its token, or had used it');
    await tryAgain(error, retried, stop.signal);
    throw error;
  });
  if (running === undefined) return;
  say(started(running));
  const spent = await Promise.race([asked, running.spent]);
  // A program that hangs is killed. This loses nothing: it stores everything before it acknowledges it.
  setTimeout(() => process.exit(EXIT.failure), shutdownMs + HANG_MS).unref();
  await running.close();
  // Unread output on stderr would keep this process alive.
  setTimeout(() => process.stderr.writableLength > 0 && process.exit(), UNREAD_MS).unref();
  if (spent === undefined) return;
  if (spent.inPlace) {
    say(`restarts with the PIN that it has: ${spent.why.message}`);
    try {
      restartInPlace();
    } catch (error) {
      say(`cannot restart by itself (${(error as NodeJS.ErrnoException).code ?? 'unknown'}), and ends`);
    }
  }
  throw spent.why;
}

/**
 * Waits and restarts the program in place, if the error is one of `retried` and the PIN cannot be read again.
 * A token may be unavailable for hours, and a mistake may take as long to correct. While this process keeps
 * the PIN, no custodian has to enter it again.
 */
export async function tryAgain(error: unknown, retried: readonly Code[], stop?: AbortSignal): Promise<void> {
  if (!(hasUnrepeatablePins() && error instanceof HoldfastError && retried.includes(error.code))) return;
  say(`${error.message}: tries again in ${AWAY_MS / 1000} s`);
  await pause(AWAY_MS, undefined, { signal: stop });
  restartInPlace();
}
