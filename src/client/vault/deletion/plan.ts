/**
 * Plans any kind of account deletion: lists the account's slots, and orders them. execute.ts carries the plan
 * out.
 */
import { toHex } from '#protocol/base';
import { isAtMost } from '#protocol/client';
import { KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { maxFaulty } from '#protocol/votes';
import type { Account } from '../account.ts';
import { controlsAccount, isOccupied, readSlots, type Slot } from '../reading/slots.ts';
import type { StepResult } from './execute.ts';

/** Reads all slots of these fleets. @returns those of the first fleet last, and each fleet's passcode last */
export async function readAccount(fleets: readonly Account[]): Promise<readonly Slot[]> {
  const slots: Slot[] = [];
  for (const at of fleets) slots.push(...(await readSlots(at)));
  return slots.reverse();
}

export const isSameSlot = (slot: Slot, other: Slot): boolean =>
  slot.method === other.method && slot.at.fleet.id === other.at.fleet.id;

/**
 * Tells whether an empty passcode slot may have open (not yet activated) votes from a move between fleets.
 * Activating them would bring the deleted account back.
 */
export function mayReceiveMove(slot: Slot, results: readonly StepResult[]): boolean {
  const { at, method, generation } = slot;
  // The nodes answer `not-found` if the open votes are for a tombstone, which cannot bring the account back.
  const isHarmless = results.some((result) => result.kind === 'not-found' && isSameSlot(result.slot, slot));
  const isTarget =
    method === PASSCODE && !isOccupied(slot) && at.isActive && at.elsewhere('retiring').length > 0;
  return isTarget && !isHarmless && !isAtMost(at, slot, 'voted', generation);
}

/** Returns how long the slot's tombstone must wait. For a lost record, only the nodes know that. */
export const waitSecondsOf = ({ registration }: Slot): number =>
  registration?.core.policy.coolingOffSeconds ?? Number.MAX_SAFE_INTEGER;

/** Identifies the owner key of a slot within its fleet. */
export const ownerIdOf = ({ at, registration }: Slot): string =>
  `${at.fleet.id} ${registration === undefined ? 'lost' : toHex(registration.core.ownerKey)}`;

/**
 * Tells whether open votes in this slot can block the deletion of another one. Nodes remove an owner key's last
 * method only if no other slot has open votes, or no other owner key remains. An empty slot counts only if enough
 * nodes have voted in it for its deletion to be announced.
 * @param slots all slots of the account
 */
export function blocksOthers(slot: Slot, slots: readonly Slot[]): boolean {
  const { at, method, generation, reports } = slot;
  const owning = slots.filter((other) => other.at.fleet.id === at.fleet.id && controlsAccount(other));
  if (method === KEY_HISTORY || slot.isLost || countOwners(owning) < 2) return false;
  return isOccupied(slot)
    ? !isAtMost(at, slot, 'voted', generation)
    : reports.filter(({ voted }) => voted > generation).length > maxFaulty(at.fleet);
}

/**
 * Chooses and sorts the slots that a deletion without a key removes. Slots whose open votes block others go first,
 * as after an interrupted rotation. Among them, a slot goes last if its owner key has no slot outside this group.
 * If some votes would still block, the passcode goes before all others, because nodes ignore open votes from then on.
 * @param slots all slots of the account
 * @param staysLongest chooses the slots that go last, whatever their waiting time
 */
export function slotsToDelete(
  slots: readonly Slot[],
  staysLongest: (slot: Slot) => boolean = () => false,
): readonly Slot[] {
  const owning = slots.filter(controlsAccount);
  const blocking = slots.filter(
    (slot) => blocksOthers(slot, slots) && !(isOccupied(slot) && staysLongest(slot)),
  );
  const rest = owning.filter((slot) => !blocking.includes(slot));
  const endsOwner = (slot: Slot): boolean =>
    isOccupied(slot) && !rest.some((other) => ownerIdOf(other) === ownerIdOf(slot));
  const ordered = [...withLast(blocking, endsOwner), ...inDeletionOrder(rest, staysLongest)];
  const staysBlocked = ({ at }: Slot): boolean => {
    const isHere = (slot: Slot): boolean => slot.at.fleet.id === at.fleet.id;
    const hasVotesLeft = slots.some((slot) => isHere(slot) && !blocking.includes(slot) && hasAnyVote(slot));
    const blockEachOther = countOwners(blocking.filter(isHere).filter(endsOwner)) > 1;
    return blockEachOther || (hasVotesLeft && countOwners(owning.filter(isHere)) > 1);
  };
  return withLast(ordered, (slot) => slot.method !== PASSCODE || !staysBlocked(slot));
}

const countOwners = (slots: readonly Slot[]): number => new Set(slots.map(ownerIdOf)).size;

/** Tells whether even one node has an open vote in a slot that gives control over the account. */
const hasAnyVote = ({ method, reports, generation }: Slot): boolean =>
  method !== KEY_HISTORY && reports.some(({ voted }) => voted > generation);

/** Moves the chosen slots to the end, and otherwise keeps the order. */
export const withLast = (slots: readonly Slot[], isChosen: (slot: Slot) => boolean): readonly Slot[] => [
  ...slots.filter((slot) => !isChosen(slot)),
  ...slots.filter(isChosen),
];

/**
 * Sorts occupied slots for their deletion. The longest wait comes first: once the nodes allow that slot's
 * deletion, the others are due too. Handles depend on this order, so it must not change.
 * @param occupied slots that rank equally keep this order
 * @param staysLongest chooses the slots that go last, whatever their wait
 */
export function inDeletionOrder(
  occupied: readonly Slot[],
  staysLongest: (slot: Slot) => boolean = () => false,
): readonly Slot[] {
  const byMethod = withLast(occupied, ({ method }) => method === PASSCODE);
  // Put the last slot of each owner key late: its deletion restarts all other waits in that fleet.
  const lastOfEachOwner = new Map(withLast(byMethod, staysLongest).map((slot) => [ownerIdOf(slot), slot]));
  const byOwner = withLast(byMethod, (slot) => lastOfEachOwner.get(ownerIdOf(slot)) === slot);
  const byWait = [...byOwner].sort((a, b) => waitSecondsOf(b) - waitSecondsOf(a));
  return withLast(byWait, staysLongest);
}
