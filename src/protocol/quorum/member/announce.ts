/**
 * Announces a change that no owner key approved, makes it wait, and lets it expire (docs/spec/protocol.md, "Changes
 * that the owner key did not approve").
 */

import type { Id } from '../../base/bytes.ts';
import { decodeMessage } from '../../statements/message.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import type { Announcement, ChangeKind, SlotEvent, SlotRecord } from '../record.ts';
import { type Member, type Refusal, refuse } from '../requests.ts';
import { type Account, coolingOffSeconds, objectorsId } from './authority.ts';
import { passedMs, startWaiting } from './cooling-off.ts';

/**
 * Maximum number of announcements that wait in a slot. Further ones are refused, so that a stranger's cannot
 * push out the owner's.
 */
const ANNOUNCEMENTS_MAX = 8;
/**
 * How long an announcement is kept after its waiting time if nobody uses it. Otherwise eight of them would
 * block the slot for ever.
 */
const OVERDUE_MS = 86_400_000;

/** A change that may have to wait: a registration, or a recovery by contacts. */
interface RequestedChange extends Pick<Announcement, 'generation' | 'digest'> {
  readonly slot: Id;
  readonly change: ChangeKind;
  /** The id of the client key that asks. */
  readonly requester?: Id;
}

/**
 * Announces a change, unless it is announced and has not expired.
 * @returns undefined once it has waited without a cancellation
 */
export function* checkCoolingOff(
  member: Member,
  state: SlotState,
  record: SlotRecord,
  account: Account,
  { slot, generation, digest, change, requester }: RequestedChange,
): Machine<Refusal | undefined> {
  if (isCancelled(record, digest)) return refuse('cancelled', 'the owner cancelled this registration');
  const announcements = record.announcements ?? [];
  const objectors = objectorsId(account);
  const announced = announcements.find(
    (waiting) => waiting.digest === digest && waiting.objectors === objectors,
  );
  const waitMs = coolingOffSeconds(member, account) * 1000;
  const passedOf = ({ waited }: Announcement): number => passedMs(waited, member.now);
  const isExpired = (announcement: Announcement): boolean =>
    hasExpired(
      member,
      announcement.waitMs ?? waitMs,
      passedOf(announcement),
      lineOf(record, announcement.digest),
    );
  if (announced !== undefined && !isExpired(announced)) {
    const leftMs = waitMs - passedOf(announced);
    return leftMs > 0 ? coolingOff(leftMs) : undefined;
  }
  const later = announcements.filter(
    (announcement) => announcement.generation > state.counters.active && announcement.digest !== digest,
  );
  const mayBeDropped = (announcement: Announcement): boolean =>
    passedOf(announcement) >= waitMs + OVERDUE_MS || isExpired(announcement);
  const waiting =
    later.length < ANNOUNCEMENTS_MAX ? later : later.filter((announcement) => !mayBeDropped(announcement));
  if (waiting.length >= ANNOUNCEMENTS_MAX)
    return refuse('overloaded', 'too many replacements wait in this slot: cancel some', {
      announcements: waiting.length,
    });
  const added: Announcement = { digest, generation, waited: startWaiting(member.now), objectors, waitMs };
  // If the change is announced again, raise the event's count, which gives its notice a new id. Otherwise the
  // tenant's service would drop the notice as a duplicate.
  const before = lineOf(record, digest);
  const repeated = before && { count: before.count + 1 };
  const asked = { change, ...(requester && { requester }) };
  const event = { kind: 'announced', generation, digest, attempt: 0, ...asked, ...repeated } as const;
  yield* perform('save', { slot, record: { ...record, announcements: [...waiting, added] }, event });
  // A recovery is refused once even without a wait. Its caller would go on to save the record that it loaded
  // earlier, and so overwrite the announcement.
  return waitMs > 0 || change === 'recovery' ? coolingOff(waitMs) : undefined;
}

/**
 * Tells whether an announcement has expired. (Attack: somebody announces a deletion and abandons it. Months later,
 * when the owner has forgotten it, any login sends it again, and it takes effect at once.)
 *
 * Its age is the larger of the time that it has waited and the wall-clock time since its event, because the
 * waited time stops while the machine is off, and goes back if an old disk is restored. The wall clock counts
 * only once the wait is over. (Attack: a clock that is set forward hides an announcement from the owner as
 * expired, and is set back later.)
 *
 * @param waitedMs how much of the waiting time has passed
 * @param line the announcement's event, if it is still in the slot's history
 */
export function hasExpired(
  { coolingOff: { expirySeconds }, now }: Pick<Member, 'coolingOff' | 'now'>,
  waitMs: number,
  waitedMs: number,
  line: Pick<SlotEvent, 'time'> | undefined,
): boolean {
  if (waitedMs < waitMs) return false;
  const ageMs = Math.max(waitedMs, line === undefined ? 0 : now.wallMs - line.time);
  return ageMs >= waitMs + expirySeconds * 1000;
}

const lineOf = ({ history }: SlotRecord, digest: Id): SlotEvent | undefined =>
  history?.find((line) => line.kind === 'announced' && line.digest === digest);

export function coolingOff(
  leftMs: number,
  why = 'the owner may object until the waiting time is over',
): Refusal {
  return refuse('cooling-off', why, { secondsLeft: Math.ceil(leftMs / 1000) });
}

export function isCancelled(record: SlotRecord, digest: Id): boolean {
  return (
    record.cancels?.some(({ cancel }) => decodeMessage('unlock/cancel', cancel.bytes).digest === digest) ??
    false
  );
}
