/**
 * Reads and changes the slots whose registration carries data: the app's secrets, and the contacts. A change
 * is a compare-and-swap, so devices that write at the same time lose nothing.
 */
import { fail, RECORD_LOST, requireRecord } from '#protocol/base';
import { type Deposited, isAtMost, mergeAppSecrets, openAppSecrets } from '#protocol/client';
import type { Registration, WayIn } from '#protocol/formats';
import { sleep } from '../abort.ts';
import { randomFraction } from '../call-fleet.ts';
import { type Account, type BackupKey, ignoreFleetFailure, requireDeposited } from './account.ts';
import { deleteSlot, isMadeWith, readSlot } from './slots.ts';

const TRIES_MAX = 8;
/** About as long as one write takes, doubled for each try. */
const PAUSE_MS = 100;

export interface Held {
  /** Undefined if the slot is empty. */
  readonly registration: Registration | undefined;
  /** The generation in force, also of a deletion. */
  readonly generation: number;
  /** False while another write may be under way. */
  readonly isSettled: boolean;
  /** The account in the fleet that has it: a move may have been cut short after the passcode. */
  readonly at: Account;
}

/** @throws `not-allowed` if the nodes do not know this slot */
export async function read(account: Account, way: WayIn): Promise<Held> {
  const status = requireRecord(await account.client.status(way));
  if (status.reports.length === 0)
    fail('not-allowed', `these nodes run an earlier release, which keeps no ${way.kind}: tell the operator`);
  const generation = status.registration?.generation ?? 0;
  const registration = status.registration?.core.tombstone ? undefined : status.registration;
  const here = {
    registration,
    generation,
    isSettled: isAtMost(account, status, 'voted', generation),
    at: account,
  };
  // The owner deletes the contacts by removing the last one. The secrets are deleted only to close open votes.
  if (registration !== undefined || (generation > 0 && way.kind === 'contacts')) return here;
  for (const at of account.elsewhere('retiring')) {
    // After a deletion here, a fleet that is gone most likely has nothing newer.
    const there = await readSlot(at, way).catch(generation > 0 ? ignoreFleetFailure : undefined);
    if (there?.isLost) fail('record-lost', RECORD_LOST);
    if (there?.registration !== undefined) return { ...there, isSettled: true };
  }
  return here;
}

/** Deletes what an interrupted move has left of a slot. It would outlive a change of the copy, and undo a removal. */
export async function deleteOriginals(
  { at: account, registration }: Pick<Held, 'at' | 'registration'>,
  way: WayIn,
  key: BackupKey,
): Promise<void> {
  if (!account.isActive || !isMadeWith(registration, key)) return;
  for (const at of account.elsewhere('retiring')) {
    const there = await readSlot(at, way).catch(ignoreFleetFailure);
    if (
      there !== undefined &&
      isMadeWith(there.registration, key) &&
      isCopied(there.registration, registration, key)
    )
      requireDeposited(await deleteSlot(there, key, account.fleet.id));
  }
}

/** A newer code or list of contacts replaces the older one. Secrets add up. */
function isCopied(original: Registration, copy: Registration, key: BackupKey): boolean {
  if (original.core.place.way.kind !== 'secrets') return true;
  const [before, copied] = [openAppSecrets([key], original), openAppSecrets([key], copy)];
  return (
    before !== undefined && copied !== undefined && mergeAppSecrets(before, copied)?.size === copied.size
  );
}

/**
 * @param write deposits with the option `basedOn`. It is called again if another device came between, and may
 *   then find its own change. On the first try it can return nothing, to change nothing.
 */
export async function rewrite(
  account: Account,
  way: WayIn,
  key: BackupKey,
  write: (held: Held, isFirstTry: boolean) => Promise<Deposited | undefined> | undefined,
): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const held = await read(account, way);
    if (held.at !== account)
      fail(
        'held-elsewhere',
        `the ${way.kind} are still in a fleet that is being retired: finish the move first`,
      );
    await deleteOriginals(held, way, key).catch(ignoreFleetFailure);
    const done = await write(held, tries === 0);
    if (done === undefined) return;
    if (done.kind !== 'superseded') {
      requireDeposited(done);
      // Keeps a copy on this device, in case the nodes lose theirs.
      return void (await account.client.status(way).catch(() => undefined));
    }
    await sleep(PAUSE_MS * 2 ** tries * randomFraction(), account.signal);
  }
  fail('stale-generation', `other devices change the ${way.kind} all the time: try again`);
}
