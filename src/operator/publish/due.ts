/** What ends by itself in a published fleet, and how the operator renews it. Pure. */
import { EXPIRIES, fail, REMEDIES } from '#protocol/base';
import type { FleetEntry } from '#protocol/formats';
import type { Root } from '#protocol/trust';

const DAY_MS = 24 * 3_600_000;

type Renewed = 'entry' | 'root';

const warnMsOf = (what: Renewed): number => EXPIRIES[what].warnDays * DAY_MS;
const remedyOf = (what: Renewed): string => REMEDIES[EXPIRIES[what].problem];

const MEANWHILE = 'people can recover, but cannot register';
const dayOf = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

/** @throws `configuration` naming the command that renews it */
export function requireNotEnded(what: Renewed, endMs: number, nowMs: number): void {
  if (nowMs >= endMs)
    fail('configuration', `the ${what} ended on ${dayOf(endMs)}, so ${MEANWHILE}. ${remedyOf(what)}`);
}

/** Returns a sentence for each of the two that ends soon. */
export function endingSoon(
  { validFrom, validUntil }: FleetEntry,
  { expires }: Root,
  nowMs: number,
): string[] {
  const warning = (what: Renewed, endMs: number, warnMs: number = warnMsOf(what)): string[] =>
    endMs - nowMs > warnMs
      ? []
      : [`the ${what} ends on ${dayOf(endMs)}, and then ${MEANWHILE}. ${remedyOf(what)}`];
  const entryWarnMs = Math.min(warnMsOf('entry'), (validUntil - validFrom) / 2);
  return [...warning('entry', validUntil, entryWarnMs), ...warning('root', expires)];
}
