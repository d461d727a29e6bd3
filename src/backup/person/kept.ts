/**
 * Checks before a backup that a fleet still keeps the backup key of this device. Another device may have replaced or
 * deleted the key. (Otherwise this device would back up for a key that nobody keeps, and nobody could open it.)
 */
import { equalBytes } from '../../protocol/base/bytes.ts';
import { fail, HoldfastError } from '../../protocol/base/errors.ts';
import { fleetsBeside } from '../../protocol/fleet/entry.ts';
import { PASSCODE } from '../../protocol/registration/slot.ts';
import { inForce } from './account.ts';
import type { DeviceHome } from './home.ts';
import { objectorIn, ownerIn } from './owner.ts';
import { type Say, sayOnce } from './say.ts';
import { type Visit, visit } from './visit.ts';

/** What a fleet keeps of the account: the key of this device, another one, or nothing. */
type Keeps = 'own' | 'other' | 'nothing';

/**
 * Also finishes what this device began. If no fleet can be asked, the backup goes on.
 * @throws `superseded`, `not-found` if no fleet keeps the key
 */
export async function requireKept(home: DeviceHome, say: Say): Promise<void> {
  switch (await keptBy(home, sayOnce(say))) {
    case 'own':
      return;
    case 'other':
      return fail(
        'superseded',
        'this account has another backup key now, so your passcode would not open this backup. To use that key on this device, run: holdfast passcode change',
      );
    case 'nothing':
      return fail(
        'not-found',
        'no fleet keeps the backup key of this device any more, so no passcode would open this backup. Begin with a new key: holdfast passcode set --new-key',
      );
  }
}

/** @returns `own` also if no fleet can be asked */
export async function keptBy(home: DeviceHome, say: Say): Promise<Keeps> {
  try {
    return await visit(
      home,
      say,
      async (active) => {
        const keeps = await keepsOf(active);
        if (keeps === 'own') return keeps;
        // The key may be in a fleet that is being retired, until the person moves it.
        for (const { fleet } of fleetsBeside(active.entry, active.client.fleet)) {
          if ((await visit(home, say, keepsOf, fleet.id)) === 'own') return 'own';
        }
        return keeps;
      },
      'active',
    );
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
    say(`could not ask the fleet whether it still keeps your backup key: ${error.message}`);
    return 'own';
  }
}

async function keepsOf({ client, profile }: Visit): Promise<Keeps> {
  const owner = ownerIn(profile);
  // Devices of earlier releases may have no owner key to compare.
  if (owner === undefined) return 'own';
  const passcode = await inForce(client, PASSCODE);
  if (passcode !== undefined) return equalBytes(passcode.core.ownerKey, owner.publicKey) ? 'own' : 'other';
  return (await objectorIn(profile, client)) === undefined ? 'nothing' : 'own';
}
