/**
 * The task that handles due slots (core/member/due-slots.ts). The store only says which slots to check. Locks
 * and erasures depend on the token's counters and on certificates.
 */

import type { Id } from '#protocol/base';
import { type SlotAddress, slotId } from '#protocol/registration';
import { decodeMessage } from '#protocol/statements';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { MACHINES } from '../member/machines.ts';
import type { ServerPort } from '../ports.ts';

export interface DueOptions {
  /** How often to look if nothing wakes the task. */
  readonly intervalMs: number;
  /** How long to wait after a failed lock, when too few members were up. */
  readonly retryMs: number;

  /** Adds jitter to a time, so that members do not all ask at once. */
  readonly vary: (ms: number) => number;
}

type Locking = Pick<ServerPort, 'seekLock' | 'push'>;

/** Maximum number of slots in one turn. */
const BATCH = 16;

/** Creates the task. @returns one iteration of it, for `startLoop` */
export function dueTask(
  dependencies: MemberDependencies,
  driver: Driver,
  server: Locking,
  options: DueOptions,
): (stop: AbortSignal) => Promise<number> {
  const { store, clock } = dependencies;
  return async (stop) => {
    const slots = await store.due(clock(), BATCH);
    for (const slot of slots) {
      if (stop.aborted) break;
      // Postpone a slot that failed, so that it does not block the others.
      if (!(await handle(dependencies, driver, server, slot)))
        await store.postpone(slot, clock() + options.vary(options.retryMs));
    }
    if (slots.length === BATCH) return 0;
    const next = await store.nextDueMs();
    return Math.max(
      0,
      Math.min(options.vary(options.intervalMs), next === undefined ? Infinity : next - clock()),
    );
  };
}

/** @returns whether the slot needs nothing more now: its record was saved, or it is due later */
async function handle(
  dependencies: MemberDependencies,
  driver: Driver,
  server: Locking,
  slot: Id,
): Promise<boolean> {
  const { machines = MACHINES, logEvent } = dependencies;
  const record = await driver.load(slot);
  const action = await driver.dueAction(slot);
  if (record === undefined || action === undefined) return false;
  const { place } = record;
  // If the wall clock was set forward, the slot may not really be due.
  if (action.what !== 'lock' && action.atMs > dependencies.clock()) {
    await dependencies.store.postpone(slot, action.atMs);
    return true;
  }
  switch (action.what) {
    case 'note':
      return driver.note(slot);
    case 'forget':
      return driver.forget(slot);
    case 'erase': {
      const erased = await driver.run([slot], (member) => machines.erase(member, place));
      if (erased) logEvent('erased', { slot });
      return erased;
    }
    case 'lock':
      return lock(dependencies, driver, server, place);
  }
}

async function lock(
  dependencies: MemberDependencies,
  driver: Driver,
  server: Locking,
  address: SlotAddress,
): Promise<boolean> {
  const { logEvent, machines = MACHINES } = dependencies;
  const slot = slotId(address);
  const certificate = await server.seekLock(address);
  // Check that the certificate is for this slot. The server could return another slot's, and the driver would
  // not hold that slot's mutex.
  const fits = certificate?.every(({ bytes }) => decodeMessage('node/lock-statement', bytes).slot === slot);
  if (
    !(certificate && fits && (await driver.run([slot], (member) => machines.learnLock(member, certificate))))
  ) {
    // All members try to lock the passcode at the same time. Another one may already have sent its
    // certificate.
    if ((await driver.load(slot))?.lock !== undefined) return true;
    logEvent('lock-postponed', { slot });
    return false;
  }
  logEvent('locked', { slot });
  await server.push(slot);
  return true;
}
