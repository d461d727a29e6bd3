/**
 * Counts the slots whose record is missing, or behind the token. A store goes back only while its server is
 * down, so this runs after each start of a server, and then until no record is lacking.
 */
import { setTimeout } from 'node:timers/promises';
import type { Id } from '#protocol/base';
import { type Change, isBehindToken } from '#protocol/member';
import { registrationOf } from '#protocol/votes';
import { reservedSlots } from '../counters/token-limits.ts';
import type { Driver } from '../member/driver.ts';
import type { MemberParts } from '../member/member-parts.ts';
import type { Turn } from './tasks.ts';

/** Slots in one call of the token. Commits wait meanwhile, so the task pauses after each. */
const PAGE = 32;
const PAGE_PAUSE_MS = 10;
/** The pause after a count is this many times as long as the count took. */
const PAUSE_FACTOR = 20;

/** @param intervalMs the least time between two counts */
export function lostRecordsTask(parts: MemberParts, driver: Driver, intervalMs: number): Turn {
  let logged = 0;
  return async (stop) => {
    if (parts.token.counters.slots === 0) return undefined;
    const startMs = performance.now();
    const slots = await countLostRecords(parts, stop);
    if (slots > 0 && slots !== logged && !driver.isHealing) {
      parts.logEvent('records-lost', { slots });
      logged = slots;
    }
    driver.lostRecords = slots;
    return slots === 0 ? undefined : Math.max(intervalMs, PAUSE_FACTOR * (performance.now() - startMs));
  };
}

type FeedParts = Pick<MemberParts, 'fleet' | 'self' | 'store' | 'token'>;

/** @param census a name that no other running count has */
export async function countLostRecords(
  parts: FeedParts,
  stop: AbortSignal,
  census: Id = parts.self,
): Promise<number> {
  for await (const { lost } of checkedFeed(parts, census)) {
    if (lost !== undefined) return lost;
    if (stop.aborted) break;
  }
  return 0;
}

/** Follows the change feed, in which a slot that changes meanwhile comes again. The last page has the count. */
export async function* checkedFeed(
  { fleet, store, token: { counters } }: FeedParts,
  census: Id,
): AsyncGenerator<{ readonly changes: readonly Change[]; readonly lost: number | undefined }> {
  const behind = new Set<Id>();
  await counters.beginCensus(census);
  await counters.list(census, reservedSlots(fleet));
  for (let cursor = 0; ; await setTimeout(PAGE_PAUSE_MS)) {
    const { changes, next, head } = await store.changesAfter(cursor, PAGE);
    const listed = await counters.list(
      census,
      changes.map(({ slot }) => slot),
    );
    for (const [i, { slot, proof }] of changes.entries()) {
      const registration = proof.standing && registrationOf(proof.standing, fleet);
      if (listed[i] && isBehindToken(listed[i], proof, registration)) behind.add(slot);
      else behind.delete(slot);
    }
    const unlisted = next > cursor && next < head ? undefined : await counters.unlisted(census);
    yield { changes, lost: unlisted && behind.size + unlisted.active };
    if (unlisted !== undefined) return;
    cursor = next;
  }
}
