/**
 * The owner objects to everything that is announced for the account. With the owner key of this device it
 * needs no input. Otherwise the person opens any way in, which costs one guess, and the success restores it.
 */
import { type Cancellation, cancelChanges, PASSCODE, type PendingChange, pendingChanges } from '#client';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { authorityIn } from './local-keys.ts';
import { recoverKey, type Unlock } from './recovery.ts';

/**
 * @param list called with what is announced, before the person is asked for anything
 * @returns what was objected to; empty if nothing is announced, and then nobody is asked
 * @throws `wrong-passcode`, `locked`, `not-found`; as `cancelChanges`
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
    return cancelChanges(client, waiting, by);
  });
}
