/** Selects the fleet that an operator command applies to. */
import { fail } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';

/**
 * Finds the fleet in the entry that is in use and whose id begins with `wanted`.
 * @throws `missing` unless exactly one matches
 */
export function selectFleet({ fleets }: FleetEntry, wanted = ''): EntryFleet {
  const found = fleets.filter(({ state, fleet: { id } }) => state !== 'retired' && id.startsWith(wanted));
  const [fleet, ...more] = found;
  if (fleet === undefined || more.length > 0)
    return fail(
      'missing',
      `the entry names ${found.length} matching fleets in use: choose one with --fleet`,
      { wanted },
    );
  return fleet;
}
