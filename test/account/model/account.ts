/**
 * What an account is to its owner (docs/understand/account.md). The files of this folder import nothing of the product,
 * and know no node. Their functions return all outcomes that are allowed: there are several only after a cut or a disaster.
 */

export const GUESSES = 10;
export const WAIT_DAYS = 7;

export const PARTS = ['passcode', 'code', 'passkey', 'contacts', 'secrets'] as const;
export type Part = (typeof PARTS)[number];

/** A recovery method, or the secrets. `id` names the call that made it, and so its passcode, code or value. Below 0 it has removed the last secret. */
export interface Item {
  readonly id: number;
  readonly key: number;
  /** Of a passcode: the keys that rotations have replaced, the latest first. */
  readonly earlierKeys?: readonly number[] | undefined;
}
export type Items = { readonly [P in Part]?: Item | undefined };

/** What somebody without the key has asked for. It ends when its part changes, or the account's keys do. */
export interface Announcement {
  readonly call: 'startOver' | 'replaceByLogin' | 'deleteByLogin' | 'recoverWithContacts';
  readonly part: Part;
  /** It waits at least until this day. */
  readonly until: number;
  /** It waits at most until this day. Infinite after a repair or a cut call, which may have ended it. */
  readonly latest: number;
  /** The contacts have got the key. */
  readonly isAnswered?: boolean;
}

export interface Guesses {
  readonly left: number;
  /** Wrong ones in a row. Guesses that a disaster has cut are none. */
  readonly wrong: number;
}

/** A state of the account, with the device that knows it for certain. */
export interface Known {
  readonly items: Items;
  readonly device: string | undefined;
}

export interface Account {
  readonly items: Items;
  readonly guesses: Guesses;
  readonly day: number;
  readonly announced: readonly Announcement[];
  /** What calls that were cut have left for `resume`, which makes a part only while that is as in `before`. */
  readonly unfinished: readonly (Known & {
    readonly before?: Items;
    readonly day?: number;
    readonly predatesRestore?: boolean;
  })[];
  /** Until this day a restored account takes no change from its key. */
  readonly holdUntil: number;
  /** Most tokens did not take part in the restore, and so know of no hold. */
  readonly holdMayEnd?: boolean;
  /** The account is in a fleet that takes no new registration. */
  readonly mustMove: boolean;
  readonly snapshot?: Pick<Account, 'items' | 'guesses' | 'unfinished'> | undefined;
  /** The states since the snapshot. */
  readonly later: readonly Known[];
  /** Those that a restore has undone, while they can still come back. */
  readonly undone: readonly Known[];
  readonly atDisaster?: Pick<Account, 'items' | 'guesses'>;
  /** The snapshot that was restored, until a passcode is set. */
  readonly restored?: (NonNullable<Account['snapshot']> & { readonly mayBeForgotten?: boolean }) | undefined;
}

export const ALL_GUESSES: Guesses = { left: GUESSES, wrong: 0 };

export const EMPTY: Account = {
  items: {},
  guesses: ALL_GUESSES,
  day: 0,
  announced: [],
  unfinished: [],
  holdUntil: 0,
  mustMove: false,
  later: [],
  undone: [],
};

export const partsIn = (items: Items): Part[] => PARTS.filter((part) => items[part] !== undefined);

/** The passcode's comes first. There are further ones after a replacement, or after half a rotation. */
export const keysIn = (items: Items): number[] => [
  ...new Set(partsIn(items).map((part) => items[part]!.key)),
];

export const differences = (items: Items, other: Items): Part[] =>
  PARTS.filter((part) => items[part]?.id !== other[part]?.id || items[part]?.key !== other[part]?.key);

/** Puts other items in force, as a call or a restore does. */
export function withItems(account: Account, items: Items): Account {
  const parts = differences(items, account.items);
  const hasSameKeys = `${keysIn(items).sort()}` === `${keysIn(account.items).sort()}`;
  // A reset is one request about the whole account, so any change ends all of it.
  const announced = account.announced.filter(({ call, part }) =>
    call === 'startOver' ? parts.length === 0 : !parts.includes(part),
  );
  return { ...account, items, announced: hasSameKeys ? announced : announced.map(doubted) };
}

/** A change by a call. The first one after a restore shuts out what is undone. */
export function changed(account: Account, items: Items, device?: string): Account {
  const parts = differences(items, account.items);
  if (parts.length === 0) return account;
  return {
    ...withItems(account, items),
    ...(parts.includes('passcode') && { guesses: ALL_GUESSES, restored: undefined }),
    mustMove: account.mustMove && partsIn(items).length > 0,
    holdUntil: 0,
    undone: [],
    later: [...account.later, { items, device }],
  };
}

export const uncertain = ({ items }: Known): Known => ({ items, device: undefined });

export const doubted = (announcement: Announcement): Announcement => ({ ...announcement, latest: Infinity });

export const only = (items: Items, isKept: (part: Part) => boolean): Items =>
  Object.fromEntries(
    PARTS.filter((part) => part in items && isKept(part)).map((part) => [part, items[part]]),
  );

/** All accounts in which each part is as it is, or as in one of the others that name it. */
export function mixtures(items: Items, others: readonly Items[]): Items[] {
  let all = [items];
  for (const part of PARTS) {
    const values = new Set([items, ...others.filter((other) => part in other)].map((other) => other[part]));
    all = all.flatMap((mixture) => [...values].map((value) => ({ ...mixture, [part]: value })));
  }
  return all;
}
