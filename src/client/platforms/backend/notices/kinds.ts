/**
 * Classifies notices by what they mean to the account's owner. One request can write several slots, so the meaning
 * depends on nearby notices. Only those from the same node count, or those that a quorum reports. (Attack: a lying
 * node invents a rotation, so that a real removal looks like part of it.)
 */
import type { Notice } from './verify.ts';

/** The kinds of messages for the owner (docs/integrate/support.md). Later releases may add kinds. */
export type MessageKind =
  | 'deletion-requested'
  | 'replacement-requested'
  | 'recovery-requested'
  | 'change-requested'
  | 'support-reset-requested'
  | 'wrong-guesses'
  | 'locked'
  | 'passkey-copied'
  | 'cancelled'
  | 'key-recovered'
  | 'method-set'
  | 'method-removed'
  | 'key-replaced'
  | 'account-deleted'
  | 'account-reset'
  | 'account-moved'
  | 'support-reset-finished';

const REQUESTS = new Map<string | undefined, MessageKind>([
  ['deletion', 'deletion-requested'],
  ['replacement', 'replacement-requested'],
  ['recovery', 'recovery-requested'],
]);

const PLAIN_EVENTS = new Map<string, MessageKind>([
  ['freeing', 'support-reset-requested'],
  ['freed', 'support-reset-finished'],
  ['locked', 'locked'],
  ['copied', 'passkey-copied'],
  ['success', 'key-recovered'],
]);

const isWrite = ({ event }: Notice): boolean => event === 'registered' || event === 'replaced';
const isDeletion = ({ event }: Notice): boolean => event === 'deleted';
const isOfPasscode = ({ way }: Notice): boolean => way === 'passcode';

/** Tells whether a notice is about a recovery method. The other slots only carry data. */
const isOfMethod = ({ way }: Notice): boolean => way !== 'secrets' && way !== 'key-history';

/** Tells whether a quorum of the notice's fleet is among the nodes that report its event. */
export function hasQuorum({ id, fleet, quorum }: Notice, notices: readonly Notice[]): boolean {
  const reports = notices.filter((other) => other.id === id && other.fleet === fleet);
  return new Set(reports.map(({ node }) => node)).size >= quorum;
}

/**
 * Returns the kind of message that a notice calls for.
 * @param nearby the notices of its account from about the same time, including this one
 * @returns undefined if it needs no message, or if it is a step of a request that another notice stands for
 */
export function kindOf(notice: Notice, nearby: readonly Notice[]): MessageKind | undefined {
  if (notice.event === 'announced') return REQUESTS.get(notice.change) ?? 'change-requested';
  const own = nearby.filter(({ node }) => node === notice.node);
  const elsewhere = nearby.filter(({ fleet }) => fleet !== notice.fleet);
  if (notice.event === 'cancelled') return hasRotation(own) ? undefined : 'cancelled';
  if (!isOfMethod(notice)) return undefined;
  if (isDeletion(notice)) return kindOfDeletion(notice, own, elsewhere);
  return isWrite(notice) ? kindOfWrite(notice, own, elsewhere) : PLAIN_EVENTS.get(notice.event);
}

/**
 * Returns the kind of message for a notice of a write.
 * @param own the nearby notices from the same node
 * @param elsewhere the nearby notices from other fleets
 */
function kindOfWrite(
  write: Notice,
  own: readonly Notice[],
  elsewhere: readonly Notice[],
): MessageKind | undefined {
  if (isRotation(write, own)) return 'key-replaced';
  // A move copies each method to the new fleet, and then deletes it in the old one.
  const hasLeft = (way: string | undefined): boolean =>
    isConfirmed(elsewhere, (other) => other.way === way && isDeletion(other) && mayBeMove(other));
  if (hasLeft('passcode') && hasLeft(write.way)) return hasRotation(own) ? undefined : 'account-moved';
  const followsDeletion =
    own.some((other) => isReset(other, write)) ||
    (isOfPasscode(write) && isConfirmed(elsewhere, (other) => isOfPasscode(other) && isDeletion(other)));
  return followsDeletion ? 'account-reset' : 'method-set';
}

function kindOfDeletion(
  deletion: Notice,
  own: readonly Notice[],
  elsewhere: readonly Notice[],
): MessageKind | undefined {
  if (isConfirmed(elsewhere, (other) => other.way === deletion.way && isWrite(other))) return undefined;
  const endsAccount = (other: Notice): boolean =>
    isOfPasscode(other) && (isDeletion(other) || other.event === 'freed');
  const isStep = isOfPasscode(deletion)
    ? own.some((other) => isReset(deletion, other))
    : own.some(endsAccount) || hasRotation(own);
  if (isStep) return undefined;
  // A move always gets a message, because the deleting device chooses `movedTo`, and could otherwise hide a
  // deletion.
  if (deletion.movedTo !== undefined) return 'account-moved';
  return isOfPasscode(deletion) ? 'account-deleted' : 'method-removed';
}

/** Tells whether a quorum of one fleet reports the same event that passes the test. */
function isConfirmed(notices: readonly Notice[], test: (notice: Notice) => boolean): boolean {
  const passing = notices.filter(test);
  return passing.some((notice) => hasQuorum(notice, passing));
}

/** Tells whether a deletion may be part of a move. Older nodes, which omit `slot`, also omit `movedTo`. */
const mayBeMove = ({ movedTo, slot }: Notice): boolean => movedTo !== undefined || slot === undefined;

/** Tells whether two notices form a reset, which deletes the passcode and then stores a new one. */
const isReset = (deletion: Notice, write: Notice): boolean =>
  isOfPasscode(deletion) &&
  isOfPasscode(write) &&
  isDeletion(deletion) &&
  isWrite(write) &&
  (deletion.generation ?? 0) < (write.generation ?? 0);

const hasRotation = (own: readonly Notice[]): boolean => own.some((notice) => isRotation(notice, own));

/**
 * Tells whether a notice is a rotation. A rotation replaces the passcode and then writes the key history, whereas a
 * passcode change leaves the key history alone.
 */
function isRotation(notice: Notice, own: readonly Notice[]): boolean {
  const passcodes = own.filter((other) => isOfPasscode(other) && isWrite(other));
  const histories = own.filter((other) => other.way === 'key-history' && isWrite(other));
  // A node that catches up may record the history first.
  const passcodeOf = (history: Notice): Notice | undefined =>
    passcodes.findLast(({ time }) => time <= history.time) ?? passcodes[0];
  return notice.event === 'replaced' && histories.some((history) => passcodeOf(history) === notice);
}
