/** A device that recovered the backup key makes its backups with it from then on. */

import { isTolerable } from '../fleet/candidate-fleets.ts';
import type { DeviceSession } from '../fleet/connect.ts';
import { whyStale } from '../fleet/keys.ts';
import type { Profile } from '../state.ts';
import { isV1Registration } from '../v1/fleet.ts';
import { depositAt } from './account.ts';
import { withBackupKey } from './local-keys.ts';
import type { RecoveredKey } from './recovery.ts';

/**
 * Returns the new profile. If the fleet keys may be outdated, new backups wait for current ones
 * (backups/backup.ts).
 */
export async function adoptKey(
  session: DeviceSession,
  { key, recipient, authority: { registration } }: RecoveredKey,
): Promise<Profile> {
  const deposit = depositAt(session, recipient);
  const { overStale: _, ...rest } = isV1Registration(registration)
    ? await withBackupKey({ ...session.profile, confirmed: registration.digest }, key, {
        ...deposit,
        fleetFormat: 1,
      })
    : await withBackupKey(session.profile, key, deposit);
  return whyStale(session) === undefined ? rest : { ...rest, overStale: true };
}

/** Ask before `adoptKey`: an old recovery code, a retiring fleet or a restored one may give a key that a thief has too. */
export async function isEarlierKey(session: DeviceSession, found: RecoveredKey): Promise<boolean> {
  if (hasOtherKey(session, found) && !isV1Registration(found.authority.registration)) {
    const conflicts = await session.vault.account.conflicts().catch(() => undefined);
    // If they are unreadable, the device stays with the key that it has.
    if (conflicts === undefined) return true;
    if (conflicts.some(({ kind }) => kind === 'passcode' || kind === 'key-history')) return true;
  }
  return isReplacedKey(session, found);
}

/** Checks whether a recovered key was replaced, like `isEarlierKey`, but only by what the fleets report. */
export async function isReplacedKey(session: DeviceSession, found: RecoveredKey): Promise<boolean> {
  const { registration } = found.authority;
  if (isV1Registration(registration)) return false;
  if (session.fleet.state === 'active' && registration.core.place.method.kind === 'passcode') return false;
  try {
    return (await session.vault.checkKey(found.key.reveal())) === 'replaced';
  } catch (error) {
    if (!isTolerable(error)) throw error;
    // Without an answer, a device stays with the key that it has.
    return hasOtherKey(session, found);
  }
}

function hasOtherKey({ profile }: DeviceSession, { recipient }: RecoveredKey): boolean {
  return profile.backup !== undefined && profile.backup.recipient !== recipient;
}
