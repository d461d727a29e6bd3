/**
 * The owner objects to everything that is announced for the account. With the owner key of this device it
 * needs no input. Otherwise the person opens any way in, which costs one guess, and the success restores it.
 */
import { failWithCause, PASSCODE, type PendingChange, pendingChanges, type Refusals } from '#client';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { authorityIn } from './local-keys.ts';
import { recoverKey, type Unlock } from './recovery.ts';

export interface Cancellation extends PendingChange {
  readonly outcome: 'cancelled' | 'late';
  /** Number of nodes that confirm the objection. */
  readonly nodes: number;
}

/**
 * @param list called with what is announced, before the person is asked for anything
 * @returns what was objected to; empty if nothing is announced, and then nobody is asked
 * @throws `wrong-passcode`, `locked`, `not-found`; as `failWithCause` if too few nodes took an objection,
 *   after it has tried all
 */
export function cancelAnnounced(
  home: DeviceHome,
  unlock: Unlock,
  list: (waiting: readonly PendingChange[]) => void,
  log: Log,
): Promise<readonly Cancellation[]> {
  return withSession(home, log, async ({ client, profile }) => {
    const waiting = await pendingChanges(client, (await client.events(PASSCODE)).events);
    list(waiting);
    if (waiting.length === 0) return [];
    const by = (await authorityIn(profile, client)) ?? (await recoverKey(client, unlock, log)).authority;
    const done: Cancellation[] = [];
    let unfinished: Refusals | undefined;
    for (const { way, ...announced } of waiting) {
      const objected = await client.cancel(way, announced, by);
      if (objected.kind === 'unfinished') unfinished = objected;
      else
        done.push({
          way,
          ...announced,
          outcome: objected.kind,
          nodes: objected.kind === 'late' ? 0 : objected.stands.length,
        });
    }
    if (unfinished === undefined) return done;
    const left = `${waiting.length - done.length} of ${waiting.length}`;
    return failWithCause(
      unfinished,
      `too few nodes accepted your objection, so ${left} announced changes are not cancelled yet: run this again`,
    );
  });
}
