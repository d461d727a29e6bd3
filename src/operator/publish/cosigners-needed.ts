/**
 * Decides how many cosigners a bundle needs before the nodes get it. Nobody can register with a bundle that lacks
 * the root's threshold, so an ordinary new entry waits for that many. A repair (a restore, a readmission or a
 * replaced token) does not wait, because recoveries depend on it.
 */
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { replacementsOf } from '#protocol/spares';
import { cosignersToRegister, parseBundle, parseSignedEntry } from '#protocol/trust';
import type { OperatorContext } from './context.ts';

const replacementsIn = (fleet: EntryFleet | undefined): number =>
  fleet?.nodes.reduce((count, node) => count + replacementsOf(fleet, node), 0) ?? 0;

/** Whether `entry` has a restore, a readmission or a replaced token that `delivered` lacks. */
export function isRepair(entry: FleetEntry, delivered: FleetEntry | undefined): boolean {
  return entry.fleets.some((fleet) => {
    const before = delivered?.fleets.find((other) => other.fleet.id === fleet.fleet.id);
    const begins = (what: 'restored' | 'readmitted'): boolean =>
      (fleet[what]?.entry ?? 0) > (before?.[what]?.entry ?? 0);
    return begins('restored') || begins('readmitted') || replacementsIn(fleet) > replacementsIn(before);
  });
}

/**
 * Returns how many cosigners a bundle with this entry needs. The entry that was delivered last needs no majority,
 * because refreshing its cosignatures leaves users no worse off.
 */
export function cosignersNeeded(
  entry: FleetEntry,
  {
    state,
    roots,
    minCosigners,
    isRepairing,
  }: Pick<OperatorContext, 'state' | 'roots' | 'minCosigners' | 'isRepairing'>,
): number {
  const { bundle } = state;
  const delivered = bundle === undefined ? undefined : parseSignedEntry(parseBundle(bundle).entry).entry;
  return isRepairing || entry.digest === delivered?.digest || isRepair(entry, delivered)
    ? minCosigners
    : cosignersToRegister(roots.latest, minCosigners);
}
