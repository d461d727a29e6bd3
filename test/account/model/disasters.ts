/** Models what an account loses when something happens to its fleet. */
import {
  type Account,
  ALL_GUESSES,
  differences,
  doubted,
  GUESSES,
  type Guesses,
  type Items,
  mixtures,
  PARTS,
  partsIn,
  uncertain,
  WAIT_DAYS,
  withItems,
} from './account.ts';

const GUESSES_AFTER_DISASTER = 3;

const capped = ({ left, wrong }: Guesses): Guesses => ({
  left: Math.min(left, GUESSES_AFTER_DISASTER),
  wrong,
});

export const passDays = (account: Account, days: number): Account => ({
  ...account,
  day: account.day + days,
});

/**
 * Models an outage, a heal, an old disk or a takeover, which lose no key and no guess. Guesses that an
 * earlier disaster took away may count for the delay.
 */
export function repair(account: Account): Account {
  const { left } = account.guesses;
  return { ...account, guesses: { left, wrong: GUESSES - left }, announced: account.announced.map(doubted) };
}

/** Models a takeover by a spare, which has not seen the snapshot that was restored. */
export const takeOver = (account: Account): Account =>
  repair({ ...account, restored: account.restored && { ...account.restored, mayBeForgotten: true } });

/** Models a takeover after which the tokens that took part in the last restore are a minority. */
export const takeOverMajority = (account: Account): Account => takeOver({ ...account, holdMayEnd: true });

export const readmit = (account: Account): Account => ({ ...account, guesses: capped(account.guesses) });

export function takeSnapshot(account: Account): Account {
  const { items, guesses, unfinished } = account;
  return { ...account, snapshot: { items, guesses, unfinished }, later: [] };
}

/** Models a restore with a surviving node, which has all changes since the snapshot. */
export function restoreBesideSurvivor(account: Account): Account {
  const announced = account.announced.map(doubted);
  const hold = { holdUntil: account.day + WAIT_DAYS, holdMayEnd: false };
  const unfinished = account.unfinished.map((change) => ({ ...change, predatesRestore: true }));
  return readmit({ ...account, ...hold, announced, unfinished, restored: account.snapshot });
}

export function restore(account: Account): Account {
  const { items, guesses } = account.snapshot!;
  return restoreBesideSurvivor({
    ...account,
    items,
    guesses,
    undone: [...account.undone.map(uncertain), { items, device: undefined }, ...account.later],
    announced: [],
    unfinished: account.unfinished.map(({ device, items }) => ({ device, items })),
    atDisaster: { items: account.items, guesses: account.guesses },
  });
}

/**
 * Models what a device brings back after a restore: only what was once active. No part goes back in time, and
 * the device must bring back what it has changed. After the hold, it takes nothing from an account without a
 * passcode.
 */
export function bringBack(account: Account, device: string): Account[] {
  const { items, undone } = account;
  const isHoldOver = account.day >= account.holdUntil;
  const mayBeRefused = isHoldOver && undone.some((state) => state.items.passcode === undefined);
  let all = [items];
  for (const part of PARTS) {
    const isSame = (state: Items, other: Items): boolean => !differences(state, other).includes(part);
    const active = undone.findIndex((state) => isSame(state.items, items));
    const own = undone.findLastIndex(
      (state, i) => state.device === device && !isSame(state.items, undone[i - 1]!.items),
    );
    const states = undone.slice(Math.max(active, mayBeRefused ? 0 : own));
    const values = new Set(states.map((state) => state.items[part]));
    all = all.flatMap((next) => [...values].map((value) => ({ ...next, [part]: value })));
  }
  const isAllowed = (next: Items): boolean =>
    !isHoldOver || next.passcode !== undefined || partsIn(items).every((part) => next[part] !== undefined);
  return all.filter(isAllowed).map((next) => withLate(account, next));
}

/**
 * Models the return of an absent node. It brings back the account as it was at the disaster, unless that has
 * no passcode that works. It also brings the guesses that it has counted, unless the owner has had all of
 * theirs again.
 */
export function returnNode(account: Account): Account[] {
  const { items, guesses } = account.atDisaster!;
  const isUnchanged = account.undone.length > 0;
  const isClosed = items.passcode === undefined || guesses.left === 0;
  const mayStay = isClosed && partsIn(account.items).length > 0;
  const kept = (next: Items): boolean => partsIn(account.items).every((part) => next[part] !== undefined);
  // A passcode that works is never given up for one that does not.
  const takesLock = (next: Items): boolean =>
    account.items.passcode !== undefined && differences(next, account.items).includes('passcode');
  const whole = mayStay
    ? mixtures(account.items, [items]).filter((next) => kept(next) && !takesLock(next))
    : [items];
  return (isUnchanged ? whole : [account.items]).flatMap((next) => {
    const back = withLate(account, next);
    const { left } = back.guesses;
    if (left > GUESSES_AFTER_DISASTER || next.passcode?.id !== items.passcode?.id) return repair(back);
    const counts = [0, 1, 2, 3].filter((count) => count >= Math.min(left, guesses.left));
    return counts.map((count) => repair({ ...back, guesses: { left: count, wrong: 0 } }));
  });
}

function withLate(account: Account, items: Items): Account {
  const isOther = differences(items, account.items).includes('passcode');
  return withItems({ ...account, guesses: isOther ? capped(ALL_GUESSES) : account.guesses }, items);
}

/** Models the start of a new fleet, to which each account has to move. */
export const succeed = (account: Account): Account => ({
  ...account,
  mustMove: partsIn(account.items).length > 0,
});

/** Returns what the notice of a restore may say about the passcode: whether it is later than the snapshot. */
export function noticesOf({ items: { passcode }, restored }: Account): string[] {
  if (passcode === undefined || restored === undefined) return ['none'];
  const unknown = restored.mayBeForgotten ? ['unknown'] : [];
  if (passcode.id === restored.items.passcode?.id) return ['snapshot', ...unknown];
  const wasBegun = restored.unfinished.some(({ items }) => items.passcode?.id === passcode.id);
  return wasBegun ? ['snapshot', 'later', 'unknown'] : ['later', ...unknown];
}
