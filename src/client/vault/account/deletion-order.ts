/** The order in which a deletion by handle empties the slots. Its handle fixes that order. */
import { toHex } from '#protocol/base';
import { PASSCODE, SECRETS } from '#protocol/registration';
import type { Slot } from './slots.ts';

/** How long the slot's tombstone must wait. For a lost record, nodes take the longest time that the tenant allows. */
export const waitSecondsOf = ({ registration }: Slot): number =>
  registration?.core.policy.coolingOffSeconds ?? Number.MAX_SAFE_INTEGER;

const ownerIdOf = ({ at, registration }: Slot): string =>
  `${at.fleet.id} ${registration === undefined ? 'lost' : toHex(registration.core.ownerKey)}`;

const hasSecrets = ({ method }: Slot): boolean => method === SECRETS;

/** @returns the same order, but with the chosen slots at its end */
const withLast = (slots: readonly Slot[], isChosen: (slot: Slot) => boolean): readonly Slot[] => [
  ...slots.filter((slot) => !isChosen(slot)),
  ...slots.filter(isChosen),
];

/**
 * The longest wait comes first: once the nodes let that slot go, the others are due too. The secrets come last,
 * because the owner can set up any recovery method again, but may have no other copy of them.
 * @param occupied of equal slots, the later one stays longer
 */
export function inDeletionOrder(occupied: readonly Slot[]): readonly Slot[] {
  const byMethod = withLast(occupied, ({ method }) => method === PASSCODE);
  // When the last slot of an owner key goes, the nodes begin all other waits in that fleet again.
  const lastOfEachOwner = new Map(withLast(byMethod, hasSecrets).map((slot) => [ownerIdOf(slot), slot]));
  const byOwner = withLast(byMethod, (slot) => lastOfEachOwner.get(ownerIdOf(slot)) === slot);
  const byWait = [...byOwner].sort((a, b) => waitSecondsOf(b) - waitSecondsOf(a));
  return withLast(byWait, hasSecrets);
}
