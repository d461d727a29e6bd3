/**
 * Models an account as its owner sees it (docs/understand/account.md). The files of this folder import
 * nothing of the product, and know no node. Their functions return all outcomes that are allowed: there are
 * several only after an interruption or a disaster.
 */

export const GUESSES = 10;
export const WAIT_DAYS = 7;

export const PARTS = ['passcode', 'code', 'passkey', 'contacts', 'secrets'] as const;
export type Part = (typeof PARTS)[number];

/**
 * A recovery method, or the secrets. `id` names the call that made it, and so its passcode, code or value. A
 * negative id means that the call has removed the last secret.
 */
export interface Item {
  readonly id: number;
  readonly key: number;
  /** For a passcode: the keys that rotations have replaced, the latest first. */
  readonly earlierKeys?: readonly number[] | undefined;
}
export type Items = { readonly [P in Part]?: Item | undefined };

/**
 * A change that somebody without the key has requested. It ends when its part changes, or the account's keys
 * do.
 */
export interface Announcement {
  readonly call: 'startOver' | 'deleteByLogin' | 'recoverWithContacts';
  readonly part: Part;
  /** The earliest day on which the wait ends. */
  readonly until: number;
  /**
   * The latest day on which the wait ends. Infinite after a repair or an interrupted call, which may have
   * ended the announcement.
   */
  readonly latest: number;
  /** The contacts have got the key. */
  readonly isAnswered?: boolean;
}

export interface Guesses {
  readonly left: number;
  /** The wrong guesses in a row. Guesses that a disaster has taken away count from the next wrong one on. */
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
  /**
   * The changes that interrupted calls have left for `resume`. It applies one only while that part is as in
   * `before`.
   */
  readonly unfinished: readonly (Known & {
    readonly before?: Items;
    readonly day?: number;
    readonly predatesRestore?: boolean;
  })[];
  /** The day until which a restored account accepts no change from its key. */
  readonly holdUntil: number;
  /** Most tokens did not take part in the restore, and so know of no hold. */
  readonly holdMayEnd?: boolean;
  /** The account is in a fleet that takes no new registration. */
  readonly mustMove: boolean;
  readonly snapshot?: Pick<Account, 'items' | 'guesses' | 'unfinished'> | undefined;
  /** The states since the snapshot. */
  readonly later: readonly Known[];
  /** The states that a restore has undone, while they can still come back. */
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

/**
 * Lists the account's keys, the passcode's first. There are several after a replacement, or during a
 * rotation.
 */
export const keysIn = (items: Items): number[] => [
  ...new Set(partsIn(items).map((part) => items[part]!.key)),
];

export const differences = (items: Items, other: Items): Part[] =>
  PARTS.filter((part) => items[part]?.id !== other[part]?.id || items[part]?.key !== other[part]?.key);

/** Makes other items the active ones, as a call or a restore does. */
export function withItems(account: Account, items: Items): Account {
  const parts = differences(items, account.items);
  const hasSameKeys = `${keysIn(items).sort()}` === `${keysIn(account.items).sort()}`;
  // A reset is one request about the whole account, so any change ends all of it.
  const announced = account.announced.filter(({ call, part }) =>
    call === 'startOver' ? parts.length === 0 : !parts.includes(part),
  );
  return { ...account, items, announced: hasSameKeys ? announced : announced.map(doubted) };
}

/** Applies a call's change. The first change after a restore keeps the undone states from coming back. */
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

/** Returns all combinations in which each part is as it is now, or as in one of the others that have it. */
export function mixtures(items: Items, others: readonly Items[]): Items[] {
  let all = [items];
  for (const part of PARTS) {
    const values = new Set([items, ...others.filter((other) => part in other)].map((other) => other[part]));
    all = all.flatMap((mixture) => [...values].map((value) => ({ ...mixture, [part]: value })));
  }
  return all;
}
