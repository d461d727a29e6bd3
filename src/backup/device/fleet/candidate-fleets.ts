/**
 * Finds the fleets that may hold a backup's key now. The header beside a backup names the fleet at that time.
 * Since then the key may have moved (move/move.ts), perhaps from another device, and the old fleet may be
 * gone. A key from another fleet counts only if it fits the header's recipient.
 */

import type { FleetEntry } from '#client';
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import type { Profile } from '../state.ts';

/**
 * Returns the fleets in this order: where this device knows the key to be, the one in the header, the active
 * ones, the retiring ones.
 * @throws `wrong-fleet` if the entry does not name the header's fleet. (Attack: an entry without the fleet
 *   that holds the key sends the person's guess to another fleet.)
 */
export function candidateFleets(
  { fleets }: FleetEntry,
  header: Deposit,
  known: Deposit | undefined,
): readonly Id[] {
  const named = fleets.find(({ fleet }) => fleet.id === header.fleet);
  if (named === undefined)
    return fail(
      'wrong-fleet',
      'this device does not know the fleet that keeps the key of this backup: run holdfast setup with its newest profile',
      { wanted: header.fleet },
    );
  const own = known?.recipient === header.recipient ? [known.fleet] : [];
  const inState = (state: string) =>
    fleets.filter((fleet) => fleet.state === state).map(({ fleet }) => fleet.id);
  const first = named.state === 'retired' ? [] : [header.fleet];
  return [...new Set([...own, ...first, ...inState('active'), ...inState('retiring')])];
}

/** Whether a command may go on after this error of a side task. An alarm or a bug always ends it. */
export const isTolerable = (error: unknown): error is HoldfastError =>
  error instanceof HoldfastError && error.code !== 'alarm';

/**
 * Errors after which the next fleet is asked: this one holds nothing, is gone, or serves nobody now. It has
 * seen at most a blinded guess that no quorum counted.
 */
const TRY_NEXT_FLEET: ReadonlySet<string> = new Set([
  'not-found',
  'no-quorum',
  'record-lost',
  'overloaded',
  'rate-limited',
  'timeout',
  'quarantined',
  'token-unavailable',
  'store-unavailable',
  'unreachable',
  'account-service-away',
]);

/**
 * Returns the result of the first fleet that holds something.
 * @throws `not-found` only if every fleet says so; else the first other refusal
 */
export async function tryFleets<T>(fleets: readonly Id[], ask: (fleet: Id) => Promise<T>): Promise<T> {
  const refusals: HoldfastError[] = [];
  for (const fleet of fleets) {
    try {
      return await ask(fleet);
    } catch (error) {
      if (!(error instanceof HoldfastError) || !TRY_NEXT_FLEET.has(error.code)) throw error;
      refusals.push(error);
    }
  }
  const refused = refusals.find(({ code }) => code !== 'not-found') ?? refusals[0];
  throw refused ?? new HoldfastError('not-found', 'the fleet entry names no fleet that still keeps keys');
}

/**
 * Does the same for a backup that was made in a fleet of release 0.1 (v1/fleet.ts). The entry of the
 * fleet to which its key moves cannot name that one, so the key may be in any fleet that this device trusts.
 */
export async function tryFleetsAfterV1<T>(
  entry: FleetEntry,
  header: Deposit,
  { backup, previous }: Profile,
  ask: (fleet: Id) => Promise<T>,
): Promise<T> {
  const isNamed = entry.fleets.some(({ fleet }) => fleet.id === header.fleet);
  const named = isNamed
    ? candidateFleets(entry, header, backup)
    : entry.fleets.filter(({ state }) => state !== 'retired').map(({ fleet }) => fleet.id);
  const trusted = [...named, ...(previous ? [previous.fleet] : [])];
  try {
    return await tryFleets([...new Set([...trusted.filter((id) => id === backup?.fleet), ...trusted])], ask);
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'not-found') throw error;
    const advice = isNamed
      ? 'If the key has moved, run holdfast setup with the profile of the new fleet, and restore again'
      : 'If the key is still there, bring it here first: holdfast move --from OLD_PROFILE';
    return fail(
      'missing',
      `${error.message}. This backup was made in a fleet of an older release. ${advice}`,
    );
  }
}
