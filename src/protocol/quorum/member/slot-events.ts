/**
 * Keeps a slot's history, which the owner reads. An attacker can neither make it grow without bound nor push
 * important events out of it. Repeated events are one line, with a count and the first and last time. The latest
 * lines of each kind are kept, so that no kind pushes out another.
 *
 * (Attack: somebody with the login guesses at the recovery code until the owner no longer sees what happened
 * to the passcode, and so has no digest to cancel.)
 */
import type { Id } from '../../base/bytes.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Counters } from '../counters.ts';
import { type SlotEvent, type SlotRecord, UNKNOWN_TIME } from '../record.ts';
import { isOpenRequest } from './listed-requests.ts';
import { skippedIn } from './readmission.ts';

/**
 * Maximum number of lines of each kind. The history of a whole account must fit in one answer
 * (codec/api-parts.ts limits it).
 */
const LINES_KEPT = 12;
/** Like `LINES_KEPT`, for the slots of passkeys, contacts and secrets. An account has many of these. */
const OTHER_LINES_KEPT = 2;

/** An event as a machine reports it. The driver adds the time. */
export type NewEvent = Pick<SlotEvent, 'kind' | 'generation' | 'digest' | 'attempt'> &
  Partial<Pick<SlotEvent, 'count' | 'change'>> & {
    /** True if it happened earlier, and this member does not know when. */
    readonly isLate?: boolean;
    /** For an announcement's notice: the id of the client key that asked. The history does not keep it. */
    readonly requester?: Id;
  };

/**
 * Returns the event of a guess. All guesses since the last success are one line, under the number after that
 * success. Guesses after a readmission begin another line, so that no line covers the numbers that it
 * skipped: clients take every number of a line for a guess.
 */
export function guessEvent(
  generation: number,
  digest: SlotEvent['digest'],
  counters: Counters,
  attempt: number,
  record: Pick<SlotRecord, 'raised'> = {},
): NewEvent {
  const { raised } = record;
  const before =
    raised && skippedIn(record, counters) > 0 ? Math.min(raised.tried, attempt - 1) : counters.cleared;
  return { kind: 'guess', generation, digest, attempt: before + 1, count: Math.max(attempt - before, 1) };
}

/**
 * Adds an event to the history.
 * @param history newest first
 * @param record the slot's record after the event. The lines of its open requests are always kept. (Attack: while
 *   the owner cancels one after the other, the thief announces more, until one drops out of the history and later
 *   takes effect.)
 */
export function appendEvent(
  history: readonly SlotEvent[],
  { count = 1, isLate = false, requester: _, ...event }: NewEvent,
  time: number,
  record: SlotRecord,
): readonly SlotEvent[] {
  const method = record.place.method.kind;
  const linesMax = method === 'passcode' || method === 'recovery-code' ? LINES_KEPT : OTHER_LINES_KEPT;
  const isSame = (other: SlotEvent) =>
    other.attempt === event.attempt &&
    other.kind === event.kind &&
    other.generation === event.generation &&
    other.digest === event.digest;
  const before = history.find(isSame);
  if (isLate && before !== undefined && before.count >= count) return history;
  const line = {
    ...event,
    count: Math.max(count, before?.count ?? 0),
    firstTime: before?.firstTime ?? (isLate || count > 1 ? UNKNOWN_TIME : time),
    time: isLate ? UNKNOWN_TIME : time,
  };
  const kept = new Map<string, number>();
  return [line, ...history.filter((other) => !isSame(other))].filter(({ kind, digest }) => {
    const lines = (kept.get(kind) ?? 0) + 1;
    kept.set(kind, lines);
    return lines <= linesMax || (kind === 'announced' && isOpenRequest(record, digest));
  });
}

/**
 * Returns a passcode's history, completed with the guesses and the lock that the token counts. A member has
 * no events of its own for these if it missed them, rebuilt its store, or replaced another token.
 * @param wasReadmitted if true, some attempt numbers were skipped, and are not guesses
 */
export function countedEvents(
  record: SlotRecord,
  { active, tried, cleared, locked }: Counters,
  wasReadmitted: boolean,
): readonly SlotEvent[] {
  const { history = [], activeRegistration } = record;
  const activation =
    activeRegistration && decodeMessage('unlock/activate', activeRegistration.activation.bytes);
  if (activation?.generation !== active) return history;
  const late = { generation: active, digest: activation.digest, isLate: true };
  const events: NewEvent[] = [];
  if (tried > cleared && !wasReadmitted)
    events.push({ ...late, kind: 'guess', attempt: cleared + 1, count: tried - cleared });
  if (locked) events.push({ ...late, kind: 'locked', attempt: tried });
  return events.reduce((lines, event) => appendEvent(lines, event, UNKNOWN_TIME, record), history);
}
