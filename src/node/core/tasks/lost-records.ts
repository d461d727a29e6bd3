/**
 * Counts the slots whose record is missing, or behind the token, and asks the peers for them. A store can be
 * rolled back only while its server is down, so this runs after each start of a server, and then until no
 * record is lacking.
 */
import type { Id } from '#protocol/base';
import type { Change } from '#protocol/member';
import { type Missing, totalOf } from '../counters/missing-records.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import type { ServerPort } from '../ports.ts';
import type { Timing } from '../time.ts';
import type { Turn } from './tasks.ts';

/** The pause after a count is this many times as long as the count took. */
export const PAUSE_FACTOR = 20;

type Dependencies = MemberDependencies & { readonly server: Pick<ServerPort, 'pull'> };

export function lostRecordsTask(dependencies: Dependencies, driver: Driver, timing: Timing): Turn {
  const { missing } = driver;
  let logged = 0;
  return async (stop) => {
    const { quarantined, slots } = dependencies.token.counters;
    // Wait while in quarantine, because a resynchronisation or an import may bring counters without records.
    if (quarantined) return timing.rejoinIntervalMs;
    if (slots === 0) return undefined;
    const startMs = performance.now();
    const found = await countAndIndex(dependencies, driver, stop);
    missing.counted = totalOf(found);
    if (missing.counted === 0) return undefined;
    if (missing.counted !== logged && !driver.isHealing) {
      dependencies.logEvent('records-lost', { slots: missing.counted, unnamed: found.unnamed });
      logged = missing.counted;
    }
    const pauseMs = Math.max(timing.dueIntervalMs, PAUSE_FACTOR * (performance.now() - startMs));
    // Fetch these slots directly. Catch-up does not fetch a damaged row again if the feed cursors have
    // survived.
    for (const slot of driver.isHealing ? [] : found.slots)
      if (stop.aborted || (await dependencies.server.pull(slot)) === 0) break;
    return pauseMs;
  };
}

/**
 * Counts the missing records, and fills the slot index if it has fewer entries than the store has records.
 * The index lacks records from earlier releases, and all records on a new host.
 */
async function countAndIndex(
  { self, slotIndex }: Dependencies,
  { missing }: Driver,
  stop: AbortSignal,
): Promise<Missing> {
  const slotsIn = (changes: readonly Change[]): Id[] =>
    changes.filter(({ proof }) => proof.activeRegistration).map(({ slot }) => slot);
  let records = 0;
  const found = await missing.count(self, stop, (changes) => {
    records += slotsIn(changes).length;
  });
  if (slotIndex === undefined || slotIndex.length >= records) return found;
  return missing.count(self, stop, (changes) => slotIndex.add(slotsIn(changes)));
}
