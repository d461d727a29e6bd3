/**
 * Groups notices into one message for each request by a person. It is pure, so a backend keeps only the notices,
 * and the ids of the messages that it has sent.
 *
 * Two rules hold whatever a minority of the nodes sends. An urgent event gets a message that is due after the event
 * happened. An announcement shares a message only with deletions of other slots that the same device requested.
 */
import { DAY_MS, fail, systemClock, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { hasQuorum, kindOf, type MessageKind } from './kinds.ts';
import type { Notice } from './verify.ts';
import { needsGuessWarning } from './wrong-guesses.ts';

/** How long a message waits for the other notices of its request, in milliseconds: one minute. */
export const GATHER_MS = 60_000;

/** A message to the owner of an account about one request. */
export interface NoticeMessage {
  /** The message's id, which is the same in every call. Use it to send each message only once. */
  readonly id: string;
  /** Whose account it is: see `accountIdOf`. */
  readonly account: string;
  /** What happened. */
  readonly kind: MessageKind;
  /** True if the owner may have to act, such as cancel a reset or a deletion in time. */
  readonly isUrgent: boolean;
  /** The recovery methods that it is about, each once: `passcode`, `recovery-code`, `passkey` or `contacts`. */
  readonly methods: readonly string[];
  /** When it happened, in milliseconds since 1970. */
  readonly timeMs: number;
}

interface Group {
  readonly kind: MessageKind;
  readonly first: Notice;
  readonly notices: Notice[];
}

/** The kinds whose requests touch several slots. */
const SPANS_SLOTS: readonly MessageKind[] = [
  'deletion-requested',
  'cancelled',
  'account-deleted',
  'account-moved',
];
/** The kinds that are urgent although they are not requests. */
const URGENT_KINDS: readonly MessageKind[] = ['wrong-guesses', 'locked', 'passkey-copied'];
const URGENT_EVENTS = ['announced', 'freeing', 'locked', 'copied'];
/** The limit for one node and account. A rotation of the fullest account causes about 30 notices. */
const NOTICES_PER_MINUTE_MAX = 100;
const METHODS = ['passcode', 'recovery-code', 'passkey', 'contacts'];

const dueMsOf = ({ receivedMs }: Notice): number => receivedMs + GATHER_MS;
/** Returns a notice's time, but no later than its arrival, because a node's clock may be ahead. */
const timeMsOf = ({ time, receivedMs }: Notice): number => Math.min(time, receivedMs);

/**
 * Finds the messages that are due. It also lists those of earlier calls, so send only the ids that you have not sent.
 * @param notices all notices that you have stored for one or more accounts, in the order of their arrival
 * @param nowMs the time, in milliseconds since 1970
 * @returns the messages of each account, the oldest first
 * @throws `malformed` for a notice that is not as `verifyNotices` returned it
 * @example
 * const urgent = dueMessages(JSON.parse(text)).filter(({ isUrgent }) => isUrgent);
 */
export function dueMessages(notices: readonly Notice[], nowMs = systemClock()): readonly NoticeMessage[] {
  if (!notices.every(({ receivedMs }) => Number.isFinite(receivedMs)))
    fail('malformed', 'expected the notices as verifyNotices returned them, with receivedMs');
  const byAccount = new Map<string, Map<string, Notice>>();
  // Guesses at a recovery code need no message: whoever has a login can make any number, and none will be right.
  const relevant = notices.filter(({ event, way }) => event !== 'guess' || way === 'passcode');
  for (const notice of relevant.sort((a, b) => a.receivedMs - b.receivedMs)) {
    const distinct = byAccount.get(notice.account) ?? new Map<string, Notice>();
    // A node repeats a notice if it has missed the answer.
    const name = `${notice.node} ${notice.time} ${notice.id}`;
    if (!distinct.has(name)) distinct.set(name, notice);
    byAccount.set(notice.account, distinct);
  }
  return [...byAccount.values()]
    .flatMap((distinct) => groupsOf(withoutFloods([...distinct.values()])))
    .filter(({ first }) => dueMsOf(first) <= nowMs)
    .map(messageOf);
}

/**
 * Drops a node's non-urgent notices beyond the limit per minute. (Attack: a lying node invents thousands of writes,
 * and comparing them delays everybody's messages.)
 */
function withoutFloods(notices: readonly Notice[]): readonly Notice[] {
  const counts = new Map<string, number>();
  return notices.filter(({ node, time, event }) => {
    const minute = `${node} ${Math.floor(time / GATHER_MS)}`;
    counts.set(minute, (counts.get(minute) ?? 0) + 1);
    return URGENT_EVENTS.includes(event) || (counts.get(minute) as number) <= NOTICES_PER_MINUTE_MAX;
  });
}

/**
 * Groups notices by the request that caused them.
 * @param notices the notices of one account, in the order of their arrival
 */
function groupsOf(notices: readonly Notice[]): readonly Group[] {
  const groups: Group[] = [];
  for (const [at, notice] of notices.entries()) {
    if (isOldNews(notice, notices.slice(0, at))) continue;
    // Ignore notices that arrived after the message was due, because they must not change it.
    const arrived = notices.filter(({ receivedMs }) => receivedMs < dueMsOf(notice));
    const nearby = arrived.filter(({ time }) => Math.abs(time - notice.time) <= GATHER_MS);
    const kind = needsGuessWarning(notice, arrived) ? 'wrong-guesses' : kindOf(notice, nearby);
    if (kind === undefined) continue;
    // Join only a group that was not yet due at this notice's time. (Attack: a lying node reports an event weeks
    // before it happens, so that the real notice looks like a repetition.)
    const open = groups.filter(
      ({ first, ...group }) =>
        group.kind === kind && first.requester === notice.requester && timeMsOf(notice) <= dueMsOf(first),
    );
    const group =
      open.find(({ notices }) => notices.some(({ id }) => id === notice.id)) ??
      open.find((candidate) => kind === 'wrong-guesses' || isFurtherSlot(notice, candidate));
    if (group === undefined) groups.push({ kind, first: notice, notices: [notice] });
    else group.notices.push(notice);
  }
  return groups;
}

/**
 * Tells whether a quorum has already reported this event, as when a node that was down reports it late. At least
 * one node of that quorum was honest.
 */
function isOldNews(notice: Notice, earlier: readonly Notice[]): boolean {
  const happensAgain = earlier.some(({ id, node }) => id === notice.id && node === notice.node);
  // An expired announcement can start again, at a node that missed the first one. So after a week it counts as new.
  const isAbout = ({ time }: Notice): boolean =>
    notice.event !== 'announced' || notice.time - time < 7 * DAY_MS;
  return !happensAgain && hasQuorum(notice, earlier.filter(isAbout));
}

/**
 * Tells whether a notice is about another slot of the group's request. One request changes each slot once, so a
 * second event in the same slot is another request.
 */
function isFurtherSlot(notice: Notice, { kind, first, notices }: Group): boolean {
  const slotOf = ({ fleet, slot, id }: Notice): string => `${fleet} ${slot ?? id}`;
  return (
    SPANS_SLOTS.includes(kind) &&
    timeMsOf(notice) >= timeMsOf(first) - GATHER_MS &&
    notices.every((other) => slotOf(other) !== slotOf(notice))
  );
}

function messageOf({ kind, first, notices }: Group): NoticeMessage {
  const { account, node, id, receivedMs } = first;
  return {
    id: hash(utf8(JSON.stringify([account, kind, node, id, receivedMs]))),
    account,
    kind,
    isUrgent: kind.endsWith('-requested') || URGENT_KINDS.includes(kind),
    // Include only known method names, because a backend puts them into its messages.
    methods: METHODS.filter((method) => notices.some(({ way }) => way === method)),
    timeMs: timeMsOf(first),
  };
}
