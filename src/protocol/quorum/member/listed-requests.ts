/**
 * Ensures that an account's event feed lists every request that a member would vote for, although a slot's history
 * is truncated, and a deleted slot's history is dropped (docs/spec/protocol.md, "Which requests are listed"):
 * - A request that can get this member's vote without a new wait has an `announced` line.
 * - A cancelled request has a `cancelled` line until its generation has passed.
 */
import type { Id } from '../../base/bytes.ts';
import { decodeMessage, type Message } from '../../statements/message.ts';
import {
  type AccountEvent,
  FEED_LINES_MAX,
  type SlotEvent,
  type SlotRecord,
  UNKNOWN_TIME,
} from '../record.ts';

/**
 * Tells whether a request still waits here, or has this member's latest vote. A member repeats that vote to whoever
 * asks, and it never expires.
 */
export function isOpenRequest(record: SlotRecord, digest: Id): boolean {
  const { announcements = [] } = record;
  return announcements.some((waiting) => waiting.digest === digest) || openVote(record)?.digest === digest;
}

/** Tells whether this member has voted for a request that the history lists, and that is not active yet. */
export function hasAnnouncedOpenVote(record: SlotRecord): boolean {
  if (!record.history?.some(({ kind }) => kind === 'announced')) return false;
  const vote = openVote(record);
  return vote !== undefined && hasLine(record, 'announced', vote.digest);
}

/**
 * Drops the announcements that have no line in the history, so that they must be announced again. (Attack: a
 * stranger announces a recovery code in a deleted slot, and collects the votes once its history is forgotten.)
 * @returns the same object if all are listed
 */
export function withoutUnlistedAnnouncements(record: SlotRecord): SlotRecord {
  const { announcements = [] } = record;
  const listed = announcements.filter(({ digest }) => hasLine(record, 'announced', digest));
  return listed.length === announcements.length ? record : { ...record, announcements: listed };
}

/**
 * Returns a slot's history, completed with the stored cancellations whose lines it has dropped. Without its line, a
 * cancelled request would look pending for as long as any member still shows its announcement.
 */
export function historyWithCancellations(record: SlotRecord): readonly SlotEvent[] {
  const { history = [], cancels = [] } = record;
  const dropped = cancels
    .map(({ cancel }) => decodeMessage('unlock/cancel', cancel.bytes))
    .filter(({ generation }) => generation > activeGeneration(record))
    .filter(({ digest }) => !hasLine(record, 'cancelled', digest));
  const undated = { attempt: 0, count: 1, firstTime: UNKNOWN_TIME, time: UNKNOWN_TIME };
  const lines = dropped.map(
    ({ generation, digest }): SlotEvent => ({ kind: 'cancelled', generation, digest, ...undated }),
  );
  return [...history, ...lines.reverse()];
}

/**
 * Shortens a feed that has more lines than clients accept. Only cancellations can make it that long, so this omits
 * the oldest of those whose announcement the feed no longer shows.
 * @param feed newest first
 */
export function withinFeedLimit(feed: readonly AccountEvent[]): readonly AccountEvent[] {
  const excess = feed.length - FEED_LINES_MAX;
  if (excess <= 0) return feed;
  const announced = new Set(
    feed.filter(({ kind }) => kind === 'announced').map(({ slot, digest }) => slot + digest),
  );
  const dispensable = feed.filter(
    ({ kind, slot, digest }) => kind === 'cancelled' && !announced.has(slot + digest),
  );
  const omitted = new Set(dispensable.slice(-excess));
  return feed.filter((line) => !omitted.has(line));
}

function hasLine({ history = [] }: SlotRecord, kind: SlotEvent['kind'], digest: Id): boolean {
  return history.some((line) => line.kind === kind && line.digest === digest);
}

/** Returns this member's latest vote, unless that generation or a later one is active. */
function openVote(record: SlotRecord): Message<'node/register-vote'> | undefined {
  const vote = record.registerVote && decodeMessage('node/register-vote', record.registerVote.bytes);
  return vote !== undefined && vote.generation > activeGeneration(record) ? vote : undefined;
}

function activeGeneration({ activeRegistration }: SlotRecord): number {
  if (activeRegistration === undefined) return 0;
  return decodeMessage('unlock/activate', activeRegistration.activation.bytes).generation;
}
