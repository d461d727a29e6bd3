/**
 * A successor in TPM custody tries every share once it votes, and tells its agent how many it lacks. Only if that is
 * none does the replaced host destroy its keys (docs/spec/custody.md).
 */
import type { Id } from '#protocol/base';
import { registrationOf } from '#protocol/formats';
import type { Driver } from '../driver.ts';
import type { MemberParts } from '../member-parts.ts';
import { openShare, wasHeldBefore } from '../own-shares.ts';
import { countLostRecords } from './lost-records.ts';
import type { Turn } from './tasks.ts';

export interface TakeoverPort {
  /** @returns the last report, if there is one */
  lastTakeover(): Promise<{ readonly lacking?: number | undefined }>;
  tookOver(lacking: string): Promise<unknown>;
}

const PAGE = 48;
const PAGE_PAUSE_MS = 20;
/** A copy may still arrive from a node that was down. */
const RETRY_MS = 10 * 60_000;

export function takeoverTask(
  parts: MemberParts,
  driver: Driver,
  agent: TakeoverPort,
  intervalMs: number,
): Turn {
  const lost = new Set<Id>();
  let cursor = 0;
  return async (stop) => {
    if (driver.membership !== 'full' || driver.isHealing) return intervalMs;
    if (cursor === 0 && (await agent.lastTakeover()).lacking === 0) return undefined;
    // A slot that changes, as by a new copy, comes again in the feed.
    const { changes, next, head } = await parts.store.changesAfter(cursor, PAGE);
    for (const { slot, proof } of changes) {
      const registration = proof.standing && registrationOf(proof.standing, parts.fleet);
      const isNeeded = registration !== undefined && wasHeldBefore(parts, proof, registration);
      if (isNeeded && !(await openShare(parts, { registration, copies: proof.copies }))) lost.add(slot);
      else lost.delete(slot);
    }
    const hasMore = next > cursor && next < head;
    cursor = next;
    if (hasMore) return PAGE_PAUSE_MS;
    const lacking = lost.size + (await countLostRecords(parts, stop, parts.fleet.id));
    if (stop.aborted) return undefined;
    // A restored token cannot know what came after its snapshot, and the old host may have the only shares of that.
    await agent.tookOver(`${Math.max(lacking, driver.restore.own ? 1 : 0)}`);
    return lacking === 0 ? undefined : RETRY_MS;
  };
}
