/**
 * In TPM custody, a successor tests every share once it votes, and tells its agent how many it lacks. The
 * replaced host destroys its keys only if none is lacking (docs/spec/custody.md).
 */
import type { Id } from '#protocol/base';
import type { Proof } from '#protocol/member';
import { LACKING_UNKNOWN } from '#protocol/spares';
import { registrationOf } from '#protocol/votes';
import { totalOf } from '../counters/missing-records.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { openShare, wasHeldBefore } from '../member/own-shares.ts';
import type { Turn } from './tasks.ts';

export interface TakeoverPort {
  /** @returns the last report, if there is one */
  lastTakeover(): Promise<{ readonly lacking?: number | undefined }>;
  tookOver(lacking: string): Promise<unknown>;
}

const PAGE = 48;
const PAGE_PAUSE_MS = 20;
/**
 * How long to wait before testing the lacking shares again. A copy may still arrive from a node that was
 * down, and the HSM may have refused a good share.
 */
const RETRY_MS = 10 * 60_000;

export function takeoverTask(
  dependencies: MemberDependencies,
  driver: Driver,
  agent: TakeoverPort,
  intervalMs: number,
): Turn {
  const lost = new Set<Id>();
  let cursor = 0;
  const tryShare = async (slot: Id, proof: Proof): Promise<void> => {
    const registration =
      proof.activeRegistration && registrationOf(proof.activeRegistration, dependencies.fleet);
    const isNeeded = registration !== undefined && wasHeldBefore(dependencies, proof, registration);
    if (isNeeded && !(await openShare(dependencies, { registration, copies: proof.copies }))) lost.add(slot);
    else lost.delete(slot);
  };
  return async (stop) => {
    if (driver.membership !== 'full' || driver.isHealing) return intervalMs;
    if (cursor === 0 && isFinal((await agent.lastTakeover()).lacking)) return undefined;
    if (!(await knowsAllSlots(dependencies, driver))) {
      await agent.tookOver(`${LACKING_UNKNOWN}`);
      return undefined;
    }
    // A slot that changes, for example by getting a new copy, appears again in the feed.
    const { changes, next, head } = await dependencies.store.changesAfter(cursor, PAGE);
    for (const { slot, proof } of changes) await tryShare(slot, proof);
    const hasMore = next > cursor && next < head;
    cursor = next;
    if (hasMore) return PAGE_PAUSE_MS;
    for (const slot of [...lost]) {
      stop.throwIfAborted();
      const record = await driver.load(slot);
      if (record?.activeRegistration !== undefined) await tryShare(slot, record);
    }
    const lacking = lost.size + totalOf(await driver.missing.count(dependencies.fleet.id, stop));
    await agent.tookOver(`${lacking}`);
    return lacking === 0 ? undefined : RETRY_MS;
  };
}

/**
 * Whether the last report is final. "Unknown" is final too: a later resynchronisation proves nothing, because
 * the peers in it may have been readmitted with the same gaps.
 */
const isFinal = (lacking: number | undefined): boolean => lacking === 0 || lacking === LACKING_UNKNOWN;

/**
 * Whether this token is known to count every slot: it has resynchronised, and was not restored from a
 * snapshot. A readmission lets a token vote with an empty store, and a fleet snapshot lacks all that came
 * after it.
 */
async function knowsAllSlots({ self }: MemberDependencies, { limits, restore }: Driver): Promise<boolean> {
  while (!limits.isLoaded) await limits.load();
  await restore.load();
  // Only the last step of its own resynchronisation gives a token a fence against itself.
  return limits.current?.fences.has(self) === true && restore.own === undefined;
}
