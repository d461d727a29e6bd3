/**
 * The owner objects to everything that is announced for the account. With the owner key of this device it
 * needs no input. Otherwise the person opens any way in, which costs one guess, and the success restores it.
 */
import type { Cancellation, PendingChange } from '#client';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { Log } from '../ui.ts';
import { obtainOwner, type Unlock } from './recovery.ts';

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
  return withSession(home, log, async ({ vault, profile }) => {
    const waiting = await vault.announced();
    list(waiting);
    if (waiting.length === 0) return [];
    return vault.account.cancel(await obtainOwner(vault, profile, unlock, log));
  });
}
