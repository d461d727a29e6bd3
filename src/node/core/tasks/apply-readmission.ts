/**
 * Raises the guess counts of passcodes after a readmission, and then records in the token that this is done
 * (docs/spec/protocol.md, "Readmission"). Until then only each record says whether its count was raised, so a
 * store that is lost or rolled back would cause a second raise.
 */
import { type Id, utf8 } from '#protocol/base';
import { perform } from '#protocol/member';
import { hash } from '#protocol/statements';
import { registrationOf } from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import type { Timing } from '../time.ts';
import { PAUSE_FACTOR } from './lost-records.ts';
import type { Turn } from './tasks.ts';

const CENSUS = hash(utf8('readmission'));

type Dependencies = MemberDependencies & { readonly syncToken?: () => void };

export function applyReadmissionTask(
  dependencies: Dependencies,
  driver: Driver,
  { dueIntervalMs }: Pick<Timing, 'dueIntervalMs'>,
): Turn {
  return async (stop) => {
    const { readmitted } = dependencies.token.counters;
    if (readmitted === 0 || driver.membership !== 'full') return dueIntervalMs;
    if (!driver.limits.isLoaded) await driver.limits.load();
    if (driver.limits.appliedReadmission >= readmitted) return dueIntervalMs;

    const startMs = performance.now();
    if (!(await raiseAll(dependencies, driver, stop)))
      return Math.max(dueIntervalMs, PAUSE_FACTOR * (performance.now() - startMs));
    // Sync the token first. Otherwise a power cut could keep the "applied" record, but lose the raised
    // counts.
    dependencies.syncToken?.();
    await driver.limits.markApplied(readmitted);
    return dueIntervalMs;
  };
}

/**
 * Raises the guess count of every slot. The token confirms that no slot is left out. (Attack: the server
 * hides a record until the readmission is marked as applied.)
 * @returns whether all counts are raised
 */
async function raiseAll(dependencies: Dependencies, driver: Driver, stop: AbortSignal): Promise<boolean> {
  const feed = driver.missing.checkedFeed(CENSUS);
  for (;;) {
    const step = await feed.next();
    for (const slot of step.done ? step.value.slots : step.value.map((change) => change.slot))
      if (stop.aborted || !(await raise(dependencies, driver, slot))) return false;
    if (step.done) return step.value.unnamed === 0;
  }
}

/** Loading a slot raises its count. Most slots have had no success, and can wait for their first use. */
async function raise({ fleet, token }: Dependencies, driver: Driver, slot: Id): Promise<boolean> {
  const { cleared } = await driver.locks.hold([slot], () => token.counters.read(slot));
  if (cleared === 0) return true;
  const { counters, record, membership } = await driver.run([slot], () => perform('load', { slot }));
  const stored = record?.activeRegistration && registrationOf(record.activeRegistration, fleet);
  return membership === 'full' && stored?.generation === counters.active;
}
