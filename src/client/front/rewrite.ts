/**
 * Reads and changes the slots whose registration carries data: the app's secrets, and the contacts. A change
 * is a compare-and-swap, so devices that write at the same time lose nothing.
 */
import { fail, requireRecord } from '#protocol/base';
import { type Deposited, isAtMost } from '#protocol/client';
import type { Registration, WayIn } from '#protocol/formats';
import { sleep } from '../abort.ts';
import { randomFraction } from '../call-fleet.ts';
import { type Account, requireDeposited } from './account.ts';

const TRIES_MAX = 8;
/** About as long as one write takes, doubled for each try. */
const PAUSE_MS = 100;

export interface Held {
  /** Undefined if the slot is empty. */
  readonly registration: Registration | undefined;
  /** The generation in force, also of a deletion. */
  readonly basedOn: number;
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
  const basedOn = status.registration?.generation ?? 0;
  for (const at of basedOn === 0 ? account.elsewhere('retiring') : []) {
    const registration = await at.client.registration(way);
    if (registration !== undefined) return { registration, basedOn, isSettled: true, at };
  }
  const registration = status.registration?.core.tombstone ? undefined : status.registration;
  return { registration, basedOn, isSettled: isAtMost(account, status, 'voted', basedOn), at: account };
}

/**
 * @param write deposits with the option `basedOn`. It is called again if another device came between, and may
 *   then find its own change. On the first try it can return nothing, to change nothing.
 */
export async function rewrite(
  account: Account,
  way: WayIn,
  write: (held: Held, isFirstTry: boolean) => Promise<Deposited> | undefined,
): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const held = await read(account, way);
    if (held.at !== account)
      fail(
        'held-elsewhere',
        `the ${way.kind} are still in a fleet that is being retired: finish the move first`,
      );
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
