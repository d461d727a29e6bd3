/** Models what each call does to an account. */
import {
  type Account,
  ALL_GUESSES,
  type Announcement,
  changed,
  differences,
  doubted,
  GUESSES,
  type Item,
  type Items,
  type Known,
  keysIn,
  mixtures,
  only,
  type Part,
  partsIn,
  uncertain,
  WAIT_DAYS,
} from './account.ts';
import { readmit } from './disasters.ts';

/** After so many wrong guesses in a row, the next one has to wait. */
export const DELAY_AFTER = 2;

export type Call =
  | { readonly name: 'set'; readonly part: Part; readonly item: Item }
  | { readonly name: 'remove'; readonly part: Part; readonly key: number }
  /** What release 0.8 could do: the passcode gets a new key, and the old key keeps the rest. */
  | { readonly name: 'replace'; readonly key: number; readonly item: Item }
  /** The person passes all keys that they have had, so that nothing is left behind. */
  | { readonly name: 'rotate'; readonly key: number; readonly item: Item; readonly keys: readonly number[] }
  | { readonly name: 'finishStartOver' | 'storeOtherKey'; readonly item: Item }
  | { readonly name: 'delete' | 'cancel' | 'move' | 'checkKey' | 'read'; readonly key: number }
  | { readonly name: 'recover' | 'recoverWithCode' | 'recoverWithContacts'; readonly id: number }
  | { readonly name: 'recoverWithPasskey' | 'resume' | 'startOver' | 'deleteByLogin' };

export type Outcome = readonly [result: string, account: Account];

/** Returns the allowed outcomes of a call that runs to its end. */
export function complete(account: Account, device: string, call: Call): Outcome[] {
  // An interrupted first passcode may reserve the account for its key, for an hour.
  const isTaken = ({ items: { passcode } }: Known): boolean =>
    passcode !== undefined && 'item' in call && passcode.key !== call.item.key;
  const mayWait = partsIn(account.items).length === 0 && account.unfinished.some(isTaken);
  const outcomes = outcomesOf(account, device, call);
  const refusals = outcomes.flatMap(([, next]) =>
    refusalsAfterInterruption(account, device, call, next.items),
  );
  const holds = outcomes.flatMap(([, next]) => holdAfterInterruption(account, next.items));
  return [...outcomes, ...refusals, ...holds, ...(mayWait ? [['waiting', account] as const] : [])];
}

/**
 * Returns the outcome "on hold" if an interrupted key replacement may block the old key, which lasts an hour.
 */
function holdAfterInterruption(account: Account, next: Items): Outcome[] {
  const { items, unfinished } = account;
  const isBeingReplaced = unfinished.some(
    ({ day, items: { passcode } }) =>
      day === account.day && passcode && items.passcode && passcode.key !== items.passcode.key,
  );
  return isBeingReplaced && differences(next, items).length > 0 ? [['on hold', account]] : [];
}

/**
 * Returns the refusals that an interrupted change allows: a replaced key's last method cannot be removed
 * meanwhile.
 */
function refusalsAfterInterruption(account: Account, device: string, { name }: Call, next: Items): Outcome[] {
  const { items, unfinished } = account;
  const parts = differences(next, items);
  const endsKey = keysIn(items).length > 1 && keysIn(items).some((key) => !keysIn(next).includes(key));
  const isInterrupted = unfinished.some((change) =>
    Object.keys(change.items).some((part) => part !== parts[0]),
  );
  if (!endsKey || !isInterrupted || name === 'delete' || name === 'rotate') return [];
  const left = { device, items: only(next, (part) => parts.includes(part)), before: items };
  return [
    ['not-allowed', account],
    ['no-quorum', { ...account, unfinished: [...unfinished, left] }],
  ];
}

function outcomesOf(account: Account, device: string, call: Call): Outcome[] {
  const { items, guesses, announced } = account;
  const { passcode, code, passkey, contacts, secrets } = items;
  const same = (result: string): Outcome[] => [[result, account]];
  const byKey = (key: number, next: Items, from = account): Outcome[] => {
    const owners = passcode ? [passcode.key] : keysIn(items);
    if (owners.length > 0 && !owners.includes(key)) return same('not-allowed');
    const done: Outcome = ['done', changed(from, next, device)];
    if (owners.length === 0 || account.day >= account.holdUntil) return [done];
    return account.holdMayEnd ? [...same('on hold'), done] : same('on hold');
  };
  const opens = (item: Item): boolean => [passcode?.key, ...(passcode?.earlierKeys ?? [])].includes(item.key);
  const filled = secrets && secrets.id > 0 ? secrets : undefined;
  const moved = { ...account, mustMove: false };

  switch (call.name) {
    case 'read':
      return same('done');
    case 'checkKey':
      if (passcode === undefined) return same('nothing');
      return same(passcode.key === call.key ? 'current' : 'replaced');
    case 'set': {
      if (account.mustMove || (passcode === undefined && call.part !== 'passcode'))
        return same('not-allowed');
      if (call.part === 'secrets' && secrets && !opens(secrets)) return same('not-allowed');
      const item = call.part === 'passcode' ? { ...passcode, ...call.item } : call.item;
      return byKey(item.key, { ...items, [call.part]: item });
    }
    case 'remove':
      return byKey(call.key, { ...items, [call.part]: undefined });
    case 'delete':
      return byKey(call.key, {});
    case 'rotate': {
      if (passcode === undefined) return same('not-allowed');
      const earlierKeys = [passcode.key, ...(passcode.earlierKeys ?? [])];
      const kept = filled && { ...filled, key: call.item.key };
      return byKey(call.key, { passcode: { ...call.item, earlierKeys }, secrets: kept }, moved);
    }
    case 'replace': {
      if (account.mustMove) return same('not-allowed');
      return byKey(call.key, { ...items, passcode: call.item });
    }
    case 'move':
      if (!account.mustMove) return same('done');
      return [
        [
          'done',
          {
            ...moved,
            items: { ...items, secrets: filled },
            guesses: ALL_GUESSES,
            announced: [],
            unfinished: [],
            restored: undefined,
          },
        ],
      ];
    case 'resume': {
      const own = account.unfinished.filter((change) => change.device === device);
      const wanted = own.map(({ items: next, before = items }) =>
        only(next, (part) => !differences(items, before).includes(part)),
      );
      const resumed = mixtures(items, wanted).map((next) => changed(account, next));
      // A passcode with votes from before a restore has three guesses, as any other of that time.
      const late = resumed.filter((next) =>
        own.some((change) => change.predatesRestore && change.items.passcode?.id === next.items.passcode?.id),
      );
      return [...resumed, ...late.map(readmit)].map((next) => ['done', next]);
    }

    case 'recover': {
      if (passcode === undefined) return same('nothing');
      if (guesses.left === 0) return same('locked');
      const delayed = guesses.wrong >= DELAY_AFTER ? same('delayed') : [];
      if (call.id === passcode.id)
        return [[`key ${passcode.key}`, { ...account, guesses: ALL_GUESSES }], ...delayed];
      const left = guesses.left - 1;
      const counted = { left, wrong: GUESSES - left };
      // A device forgets a passcode that it sees locked.
      const later = counted.left === 0 ? account.later.map(uncertain) : account.later;
      return [['wrong', { ...account, guesses: counted, later }], ...delayed];
    }
    case 'recoverWithCode':
      if (code === undefined) return same('nothing');
      return same(call.id === code.id ? `key ${code.key}` : 'wrong');
    case 'recoverWithPasskey':
      return same(passkey === undefined ? 'nothing' : `key ${passkey.key}`);
    case 'recoverWithContacts':
      if (contacts === undefined) return same('nothing');
      if (call.id !== contacts.id) return same('too-few');
      return afterWait(account, call.name, 'contacts', (waited) => {
        const answered = announced.map((one) => (one === waited ? { ...one, isAnswered: true } : one));
        return [`key ${contacts.key}`, { ...account, announced: answered }];
      });

    case 'cancel': {
      const isLate = announced.some(({ isAnswered }) => isAnswered);
      const isOpen = announced.some(({ isAnswered, latest }) => isAnswered && latest === Infinity);
      const results = isOpen ? ['too late', 'done'] : [isLate ? 'too late' : 'done'];
      return results.map((result) => [result, { ...account, announced: [] }]);
    }
    case 'storeOtherKey':
      // A key changes only by a rotation or a reset.
      if (account.mustMove || partsIn(items).length > 0) return same('not-allowed');
      return [['done', changed(account, { passcode: call.item }, device)]];
    case 'deleteByLogin': {
      let outcomes = same('done');
      for (const part of partsIn(items))
        outcomes = outcomes.flatMap(([sofar, at]) =>
          afterWait(at, 'deleteByLogin', part, () => [
            sofar,
            changed(at, { ...at.items, [part]: undefined }, device),
          ]),
        );
      return outcomes;
    }
    case 'startOver': {
      let accounts = [account];
      for (const part of partsIn(items))
        accounts = accounts.flatMap((at) =>
          afterWait(at, 'startOver', part, () => ['waiting', at]).map(([, next]) => next),
        );
      return accounts.map((next) => ['done', next]);
    }
    case 'finishStartOver': {
      const done: Outcome = ['done', changed(moved, { passcode: call.item }, device)];
      const waits = announced.filter((one) => one.call === 'startOver');
      if (waits.length < partsIn(items).length) return same('not-allowed');
      return [
        ...(waits.every(({ until }) => account.day >= until) ? [done] : []),
        ...(waits.some(({ latest }) => account.day < latest) ? same('waiting') : []),
        ...(waits.some(({ latest }) => latest === Infinity) ? same('not-allowed') : []),
      ];
    }
  }
}

/** Announces a call unless it already is, and finishes it after the wait. Nothing shortens the wait. */
function afterWait(
  account: Account,
  call: Announcement['call'],
  part: Part,
  finish: (waited: Announcement) => Outcome,
): Outcome[] {
  const known = account.announced.find((one) => one.call === call && one.part === part);
  const others = account.announced.filter((one) => one !== known);
  const inAWeek = account.day + WAIT_DAYS;
  const waits = {
    call,
    part,
    until: inAWeek,
    ...known,
    latest: Math.min(known?.latest ?? Infinity, inAWeek),
  };
  const waiting: Outcome = ['waiting', { ...account, announced: [...others, waits] }];
  if (known === undefined || account.day < known.until) return [waiting];
  return account.day < known.latest ? [finish(known), waiting] : [finish(known)];
}

/**
 * Returns the allowed states after a call has lost its connection. Each part is as before, or as the call
 * would have left it.
 */
export function interruptedChange(account: Account, device: string, call: Call): Account[] {
  const finished = complete(account, device, call).map(([, next]) => next);
  return [account, ...finished].flatMap((next) => {
    const items = Object.fromEntries(
      differences(next.items, account.items).map((part) => [part, next.items[part]]),
    );
    const announced = next.announced.map(doubted);
    const unfinished = [...account.unfinished, { device, items, before: account.items, day: account.day }];
    // A key's passcode is written first, and deleted last.
    const isInOrder = (mixture: Items): boolean =>
      differences(mixture, account.items).length === 0 ||
      (next.items.passcode === undefined
        ? mixture.passcode !== undefined || partsIn(mixture).length === 0 || !account.items.passcode
        : mixture.passcode === next.items.passcode);
    if (Object.keys(items).length === 0) return [{ ...next, announced }];
    return mixtures(account.items, [items])
      .filter(isInOrder)
      .map((mixture) =>
        changed({ ...account, announced: account.announced.map(doubted), unfinished }, mixture),
      );
  });
}
