/** What an account loses when something happens to its fleet. */
import {
  type Account,
  differences,
  doubted,
  GUESSES,
  type Guesses,
  type Items,
  mixtures,
  PARTS,
  partsIn,
  WAIT_DAYS,
  withItems,
} from './account.ts';

const GUESSES_AFTER_DISASTER = 3;

const cut = ({ left, wrong }: Guesses): Guesses => ({ left: Math.min(left, GUESSES_AFTER_DISASTER), wrong });

export const passDays = (account: Account, days: number): Account => ({
  ...account,
  day: account.day + days,
});

/** An outage, a heal, an old disk or a takeover loses no key and no guess. Guesses that were cut may count for the delay. */
export function repair(account: Account): Account {
  const { left } = account.guesses;
  return { ...account, guesses: { left, wrong: GUESSES - left }, announced: account.announced.map(doubted) };
}

export const readmit = (account: Account): Account => ({ ...account, guesses: cut(account.guesses) });

export function takeSnapshot(account: Account): Account {
  const { items, guesses, unfinished } = account;
  return { ...account, snapshot: { items, guesses, unfinished }, later: [] };
}

/** If a node survives, it has all that came after the snapshot. */
export function restoreBesideSurvivor(account: Account): Account {
  const announced = account.announced.map(doubted);
  return readmit({ ...account, announced, restored: account.snapshot, holdUntil: account.day + WAIT_DAYS });
}

export function restore(account: Account): Account {
  const { items, guesses } = account.snapshot!;
  const undone = [...account.undone, ...account.later];
  return restoreBesideSurvivor({
    ...account,
    items,
    guesses,
    undone,
    announced: [],
    atDisaster: { items: account.items, guesses: account.guesses },
  });
}

/**
 * After a restore, a device or a node from before it may bring back what was in force, and nothing else. A device
 * must bring back the passcode that it has set. A deletion comes back only from a device, during the hold.
 */
export function bringBack(account: Account, device?: string): Account[] {
  const { items, undone } = account;
  const mayDelete = items.passcode === undefined || (device !== undefined && account.day < account.holdUntil);
  const own = device === undefined ? -1 : undone.findLastIndex((state) => state.device === device);
  const isDeleted = undone.slice(Math.max(own, 0)).some((state) => state.items.passcode === undefined);
  const mayStay = own < 0 || (isDeleted && !mayDelete);
  const states = [{ items }, ...undone].map(
    (state): Items => Object.fromEntries(PARTS.map((part) => [part, state.items[part]])),
  );
  return states.flatMap(({ passcode }, i) => {
    if ((passcode === undefined && !mayDelete) || (i <= own && !mayStay)) return [];
    const isOther = differences({ passcode }, { passcode: items.passcode }).length > 0;
    const guesses = isOther ? { left: GUESSES_AFTER_DISASTER, wrong: 0 } : account.guesses;
    // No removal comes back without the passcode of its time.
    return mixtures(items, states.slice(0, i + 1)).map((next) =>
      withItems({ ...account, guesses }, { ...next, passcode }),
    );
  });
}

/**
 * A node that was absent also brings what it has counted: further wrong guesses, or a success. That changes nothing
 * once the owner has their guesses again.
 */
export function returnNode(account: Account): Account[] {
  const { items, guesses } = account.atDisaster!;
  return bringBack(account).flatMap((back) => {
    const { left } = back.guesses;
    if (left > GUESSES_AFTER_DISASTER || back.items.passcode?.id !== items.passcode?.id) return repair(back);
    const counts = [0, 1, 2, 3].filter((count) => count >= Math.min(left, guesses.left));
    return counts.map((count) => repair({ ...back, guesses: { left: count, wrong: 0 } }));
  });
}

/** The operator begins a new fleet, to which each account has to move. */
export const succeed = (account: Account): Account => ({
  ...account,
  mustMove: partsIn(account.items).length > 0,
});

/** What the notice of a restore may say of the passcode: that it is later than the snapshot, or not. */
export function noticesOf({ items: { passcode }, restored }: Account): string[] {
  if (passcode === undefined || restored === undefined) return ['none'];
  if (passcode.id === restored.items.passcode?.id) return ['snapshot'];
  const wasBegun = restored.unfinished.some(({ items }) => items.passcode?.id === passcode.id);
  return wasBegun ? ['snapshot', 'later', 'unknown'] : ['later'];
}
