/** Decides when a device asks the fleet again. Pure. */
import { DAY_MS } from '#protocol/base';
import type { AccountReading } from '../../vault/reading/reading.ts';

const INTERVAL_MAX_MS = 2 * DAY_MS;
/** The refresh interval after a last guess. The nodes decide within minutes whether it was right. */
const LAST_GUESS_INTERVAL_MS = 60_000;

/**
 * Tells whether the last read of the account is too old. The limit is at most a third of the waiting time for
 * announced changes, which leaves time for a missed refresh, and for the person to cancel.
 * @param seenMs the latest time that this device's clock has shown
 */
export function isReadingOld(reading: AccountReading, seenMs: number, nowMs: number): boolean {
  const { readAtMs, waitingTimeMs = Number.POSITIVE_INFINITY, passcode } = reading;
  if (nowMs < Math.max(seenMs, readAtMs)) return true;
  const limitMs = passcode?.state === 'last-guess' ? LAST_GUESS_INTERVAL_MS : INTERVAL_MAX_MS;
  return nowMs - readAtMs >= Math.min(limitMs, waitingTimeMs / 3);
}
