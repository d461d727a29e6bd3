/**
 * A device whose backup key is in a fleet of release 0.1 (format version 1). Such a fleet cannot be
 * upgraded, and no newer fleet entry can name it. So the device keeps its profile beside the new one until
 * the key has moved (docs/operate/new-fleet.md). `Vault` needs owner keys, which that release lacks, so this
 * folder alone uses the low-level client.
 */

import type { Registration, Rotated } from '#client';
import { fail } from '#protocol/base';
import { type Deposit, isHybrid } from '../../format/header.ts';
import type { Version } from '../../storage/versions.ts';
import type { Session } from '../account/session.ts';
import type { DeviceHome } from '../home.ts';
import type { Profile } from '../state.ts';

export const HOW_TO_MOVE =
  'get the profile of the new fleet from your operator, then run: holdfast setup --profile FILE, and holdfast move';

/**
 * Checks whether a registration has format version 1.
 * @param active registration; those of version 1 name no owner key
 */
export const isV1Registration = ({ core }: Registration): boolean => core.ownerKey.length === 0;

/**
 * Checks whether a backup names a fleet of release 0.1. That release wrote it into the target itself, not into a version with a time.
 */
export function namesV1Fleet({ header, startedMs }: Version & { readonly header: Deposit }): boolean {
  return header.fleetFormat === 1 || (startedMs === undefined && !isHybrid(header.recipient));
}

/** Returns the session of the fleet that has the device's key. That is the old one until the key has moved. */
export function inKeyFleet(session: Session): Session {
  const { previous, backup } = session.profile;
  return previous !== undefined && backup?.fleet === previous.fleet
    ? session.inFleet(previous.fleet)
    : session;
}

/**
 * Refuses a change if the account's fleet runs release 0.1. The account's state there has methods, but no owner
 * key.
 */
export async function refuseV1Fleet({ account }: Session): Promise<void> {
  const reading = await account.lastReading();
  if (reading?.owner === undefined && reading?.methods.length)
    fail(
      'not-allowed',
      `this fleet runs an older release, which takes no such change. To leave it, ${HOW_TO_MOVE}`,
    );
}

/** Lets this device back up with the account's key from now on, instead of the one in its profile. */
export async function leaveV1Fleet(home: DeviceHome): Promise<void> {
  const { backup, owner: _, ...rest } = await home.load();
  if (backup !== undefined) await home.save(rest);
}

/**
 * Lets a rotation know of an unfinished move. No entry names a fleet of release 0.1, so the SDK does not know of
 * it.
 */
export function unfinishedV1Move({ previous }: Profile): Rotated['unfinished'] {
  const message = 'the move out of this fleet of release 0.1 is not finished (holdfast move)';
  return previous === undefined ? [] : [{ fleet: previous.fleet, code: 'not-allowed', message }];
}
