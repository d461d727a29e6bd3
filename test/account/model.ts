/**
 * What an account is to its owner (docs/understand/account.md). It imports nothing, and knows no node. Each function
 * returns all outcomes that are allowed: there are several only after a cut or a disaster.
 */

const GUESSES = 10;
const GUESSES_AFTER_DISASTER = 3;
const WAIT_DAYS = 7;

export const PARTS = ['passcode', 'code', 'passkey', 'contacts', 'secrets'] as const;
export type Part = (typeof PARTS)[number];

/** A recovery method, or the secrets. `id` names the call that made it, and so its passcode, code or value. */
export interface Item {
  readonly id: number;
  readonly key: number;
}
export type Items = { readonly [P in Part]?: Item | undefined };

export interface Account {
  readonly items: Items;
  readonly guessesLeft: number;
  readonly day: number;
  /** Until this day a restored account takes no change from its key. */
  readonly holdUntil: number;
  /** `isDoubtful`: a repair or a cut call may have ended the announcement, or made it wait longer. */
  readonly startOver?:
    | { readonly of: Items; readonly until: number; readonly isDoubtful: boolean }
    | undefined;
  /** What calls that were cut have left for `resume`. */
  readonly unfinished: readonly { readonly device: string; readonly items: Items }[];
  readonly snapshot?: Pick<Account, 'items' | 'guessesLeft'> | undefined;
  /** The states since the snapshot, with the device that knows each for certain. */
  readonly later: readonly { readonly items: Items; readonly device: string | undefined }[];
  /** Those that a restore has undone, while they can still come back. */
  readonly undone: Account['later'];
}

export type Call =
  | { readonly name: 'set'; readonly part: Part; readonly item: Item }
  | { readonly name: 'rotate'; readonly key: number; readonly item: Item }
  | { readonly name: 'finishStartOver'; readonly item: Item }
  | { readonly name: 'delete' | 'cancel'; readonly key: number }
  | { readonly name: 'recover' | 'recoverWithCode'; readonly id: number }
  | { readonly name: 'status' | 'resume' | 'startOver' };

export type Outcome = readonly [result: string, account: Account];

export const EMPTY: Account = {
  items: {},
  guessesLeft: GUESSES,
  day: 0,
  holdUntil: 0,
  unfinished: [],
  later: [],
  undone: [],
};

const partsIn = (items: Items): Part[] => PARTS.filter((part) => items[part] !== undefined);
export const keysIn = (items: Items): number[] => [
  ...new Set(partsIn(items).map((part) => items[part]!.key)),
];

/** A call that runs to its end. */
export function complete(account: Account, device: string, call: Call): Outcome[] {
  const { items, guessesLeft, day, startOver } = account;
  const { passcode, code, secrets } = items;
  const same = (result: string): Outcome[] => [[result, account]];
  const byKey = (key: number, next: Items): Outcome[] => {
    if (keysIn(items).length > 0 && keysIn(items)[0] !== key) return same('not-allowed');
    if (keysIn(items).length > 0 && day < account.holdUntil) return same('on hold');
    return [['done', changed(account, next, device)]];
  };

  switch (call.name) {
    case 'status':
      return same('done');
    case 'set':
      if (passcode === undefined && call.part !== 'passcode') return same('not-allowed');
      return byKey(call.item.key, { ...items, [call.part]: call.item });
    case 'rotate':
      if (passcode === undefined) return same('not-allowed');
      return byKey(call.key, { passcode: call.item, secrets: secrets && { ...secrets, key: call.item.key } });
    case 'delete':
      return byKey(call.key, {});
    case 'recover':
      if (passcode === undefined) return same('nothing');
      if (guessesLeft === 0) return same('locked');
      if (call.id !== passcode.id) return [['wrong', { ...account, guessesLeft: guessesLeft - 1 }]];
      return [[`key ${passcode.key}`, { ...account, guessesLeft: GUESSES }]];
    case 'recoverWithCode':
      if (code === undefined) return same('nothing');
      return same(call.id === code.id ? `key ${code.key}` : 'wrong');
    case 'resume': {
      const own = account.unfinished
        .filter((change) => change.device === device)
        .map((change) => change.items);
      return mixtures(items, own).map((next) => ['done', changed(account, next)]);
    }
    case 'cancel':
      return [['done', { ...account, startOver: undefined }]];
    case 'startOver': {
      const fresh = { of: items, until: day + WAIT_DAYS, isDoubtful: startOver?.isDoubtful ?? false };
      const anew: Outcome = ['done', { ...account, startOver: fresh }];
      if (!isAnnounced(account)) return [anew];
      return startOver?.isDoubtful ? [...same('done'), anew] : same('done');
    }
    case 'finishStartOver': {
      const done: Outcome = [
        'done',
        { ...changed(account, { passcode: call.item }, device), startOver: undefined },
      ];
      if (partsIn(items).length === 0) return [done];
      if (startOver === undefined || !isAnnounced(account)) return same('not-allowed');
      const doubts = startOver.isDoubtful ? [...same('not-allowed'), ...same('waiting')] : [];
      return [...(day < startOver.until ? same('waiting') : [done]), ...doubts];
    }
  }
}

/** A call that lost its connection. Each part is as before, or as the call would have left it. */
export function cutShort(account: Account, device: string, call: Call): Account[] {
  const wanted = complete({ ...account, holdUntil: 0 }, device, call)[0]![1].items;
  const parts = PARTS.filter((part) => wanted[part] !== account.items[part]);
  const items = Object.fromEntries(parts.map((part) => [part, wanted[part]]));
  const doubted = repair({ ...account, unfinished: [...account.unfinished, { device, items }] });
  if (account.day < account.holdUntil && account.items.passcode !== undefined) return [doubted];
  return mixtures(account.items, [items])
    .filter((next) => next.passcode !== undefined || partsIn(next).length === 0)
    .map((next) => changed(doubted, next));
}

/** Starting over stands while the account has nothing that came after its announcement. */
export function isAnnounced({ items, startOver }: Account): boolean {
  const parts = partsIn(items);
  return parts.length > 0 && parts.every((part) => items[part] === startOver?.of[part]);
}

export const passDays = (account: Account, days: number): Account => ({
  ...account,
  day: account.day + days,
});

/** An outage, a heal, an old disk or a takeover loses no key and no guess. */
export function repair(account: Account): Account {
  return { ...account, startOver: account.startOver && { ...account.startOver, isDoubtful: true } };
}

export function readmit(account: Account): Account {
  return { ...account, guessesLeft: Math.min(account.guessesLeft, GUESSES_AFTER_DISASTER) };
}

export function takeSnapshot(account: Account): Account {
  const { items, guessesLeft } = account;
  return { ...account, snapshot: { items, guessesLeft }, later: [] };
}

export function restore(account: Account): Account {
  const { snapshot, later, day } = account;
  return readmit({
    ...account,
    ...snapshot,
    undone: later,
    startOver: undefined,
    holdUntil: day + WAIT_DAYS,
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
    (state) => Object.fromEntries(PARTS.map((part) => [part, state.items[part]])) as Items,
  );
  return states.flatMap(({ passcode }, i) => {
    if ((passcode === undefined && !mayDelete) || (i <= own && !mayStay)) return [];
    // No removal comes back without the passcode of its time.
    const guessesLeft = passcode === items.passcode ? account.guessesLeft : GUESSES_AFTER_DISASTER;
    return mixtures(items, states.slice(0, i + 1)).map((next) => ({
      ...account,
      guessesLeft,
      items: { ...next, passcode },
    }));
  });
}

/** The first change after a restore ends the hold of an empty account, and shuts out what is undone. */
function changed(account: Account, items: Items, device?: string): Account {
  if (PARTS.every((part) => items[part] === account.items[part])) return account;
  const guessesLeft = items.passcode === account.items.passcode ? account.guessesLeft : GUESSES;
  return {
    ...account,
    items,
    guessesLeft,
    holdUntil: 0,
    undone: [],
    later: [...account.later, { items, device }],
  };
}

/** All accounts in which each part is as it is, or as in one of the others that name it. */
function mixtures(items: Items, others: readonly Items[]): Items[] {
  let all = [items];
  for (const part of PARTS) {
    const values = new Set([
      items[part],
      ...others.filter((other) => part in other).map((other) => other[part]),
    ]);
    all = all.flatMap((mixture) => [...values].map((value) => ({ ...mixture, [part]: value })));
  }
  return all;
}
