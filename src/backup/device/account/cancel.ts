/**
 * Cancels all announced changes of the account. With the owner key of this device it needs no input.
 * Otherwise the person opens any recovery method, which costs one guess, and the success restores it.
 */
import { type CancelResult, type Owner, ownerOf, type PendingChange, type Vault } from '#client';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import { earlierKeysOf } from '../rotation/state.ts';
import type { Log } from '../ui.ts';
import { earlierKeysIn } from './local-keys.ts';
import { askOnce, obtainOwner, recoverKey, type Unlock } from './recovery.ts';

/**
 * Cancels every announced change of the account.
 * @param list called with what is announced, before the person is asked for anything
 * @returns what became of each change; empty if nothing is announced, and then nobody is asked
 * @throws `wrong-passcode`, `locked`, `not-found`; as `cancelChanges`
 */
export function cancelAnnounced(
  home: DeviceHome,
  unlock: Unlock,
  list: (waiting: readonly PendingChange[]) => void,
  log: Log,
): Promise<readonly CancelResult[]> {
  return withSession(home, log, async ({ vault, profile }) => {
    const waiting = await vault.announced();
    list(waiting);
    if (waiting.length === 0) return [];
    const unlockOnce = { ...unlock, ask: askOnce(unlock.ask) };
    const owner = await obtainOwner(vault, profile, unlockOnce, log);
    const results = await vault.account.cancel(owner, { earlierOwners: earlierKeysIn(profile).map(ownerOf) });
    const done = results.filter(({ outcome }) => outcome !== 'skipped');
    if (done.length === results.length) return results;
    log('a change waits in another fleet, under another key: looking for that key');
    try {
      const earlierOwners = await recoverOwners(vault, unlockOnce, log);
      return [...done, ...(await vault.account.cancel(owner, { earlierOwners }))];
    } catch (error) {
      if (!isTolerable(error)) throw error;
      log(`warning: ${error.message}`);
      return results;
    }
  });
}

/**
 * Recovers the backup key to derive owner keys from it.
 * @returns the owner keys of the key that the person opens, and of those before it
 */
async function recoverOwners(vault: Vault, unlock: Unlock, log: Log): Promise<readonly Owner[]> {
  const { key } = await recoverKey(vault, unlock, log);
  return [key, ...(await earlierKeysOf(vault, key))].map(ownerOf);
}
