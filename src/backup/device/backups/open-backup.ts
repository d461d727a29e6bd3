/** Opens a backup with a key that the fleet keeps: to restore it, to check it, or to list what it holds. */

import { PASSCODE } from '#client/internal';
import { fail, type Id } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { type BackupKey, recipientsOf } from '../../format/key.ts';
import type { Version } from '../../storage/versions.ts';
import { warnOfAlerts } from '../account/alerts.ts';
import { earlierKeysOf, keptKey } from '../account/key.ts';
import { keysAtHand, ownerNameOf, type Recipients, recipientsIn, usedKey } from '../account/recipient.ts';
import { readState, type Session } from '../account/session.ts';
import { askOnce, type Unlock, unlock } from '../account/unlock.ts';
import { tryAfterV1 } from '../v1/find-key.ts';
import { namesV1Fleet } from '../v1/fleet.ts';
import { versionsAt } from './restore.ts';
import { type OpenedBackup, selectEarlierVersion, selectVersion } from './select-version.ts';

type FleetVersion = Version & { readonly header: Deposit };

export interface Opened {
  readonly backup: OpenedBackup;
  readonly nodesThatLied: number;
}

/**
 * Finds a backup and its key. Asks neither the person nor the fleet if this device keeps that key.
 * @param wanted the name of a version; by default the newest of this account that has the key
 * @throws `wrong-passcode`, `locked`, `not-found`, `no-quorum`
 */
export async function openBackup(
  main: Session,
  from: string,
  wanted: string | undefined,
  how: Unlock,
): Promise<Opened> {
  const all = await versionsAt(from, wanted);
  const versions = all.filter(
    (candidate): candidate is FleetVersion => candidate.header !== undefined && 'fleet' in candidate.header,
  );
  // Without its header file, nobody knows whose a version is until a key was tried.
  const isAnyDamaged = all.some(({ header }) => header === undefined);
  if (versions.length === 0 && !isAnyDamaged)
    fail('path', 'no fleet keeps the key of this backup: restore it with its 64-digit key (--key64)');
  const slot = (await main.account.lastReading())?.account ?? (await lastHeader(main))?.slot;
  const newest = versions.find(({ header }) => header.slot === slot) ?? versions[0];
  const local = await openWithKeptKey(main, all, versions, newest, how);
  if (local !== undefined) {
    await warnOfAlerts(main, ['pending-change', 'reset-order']);
    return { backup: local, nodesThatLied: 0 };
  }
  const isOlder = newest !== undefined && namesV1Fleet(newest);
  const once = { ...how, ask: askOnce(how.ask) };
  const open = async (session: Session): Promise<Opened> => {
    const { account, fleet } = await session.account.vault();
    // An account has another slot once it has left a fleet of the older release.
    const hasLeft = isOlder && fleet.fleet.id !== newest.header.fleet;
    if (!isAnyDamaged && !hasLeft && !versions.some(({ header }) => header.slot === account.id))
      fail(
        'not-allowed',
        'this backup belongs to another account: set this device up for its owner (holdfast setup), or pass --home',
      );
    const { key, isCurrent, liars } = await unlock(session, once);
    const backup =
      (await (isCurrent ? selectVersion(all, key) : selectEarlierVersion(all, [key]))) ??
      (await selectEarlierVersion(all, await earlierKeysOf(session, key)));
    if (backup !== undefined) return { backup, nodesThatLied: liars };
    if (versions.length === 0)
      fail('storage-unfaithful', `${all[0]?.damage}, and your key does not open this backup`);
    return fail(
      'not-allowed',
      'the fleet keeps another key for you now, not the key of this backup. If you wrote the old one down (64 digits), pass --key64',
    );
  };
  if (isOlder) return tryAfterV1(main, newest.header, open);
  return open(newest ? await sessionFor(main, newest.header.fleet, how) : main);
}

const lastHeader = async ({ account, profile }: Session): Promise<Recipients | undefined> =>
  recipientsIn(await usedKey(account)) ?? profile.backup;

/**
 * Chooses where to ask for the key of a backup that was made in this fleet. That is the account's fleet, unless an
 * earlier release began a new key there, and left the backup's passcode in a retiring fleet.
 * @throws `wrong-fleet` if the entry does not name the fleet. (Attack: an entry without the fleet that holds the key
 *   sends the person's guess to another fleet.)
 */
async function sessionFor(main: Session, fleet: Id, how: Unlock): Promise<Session> {
  const { entry } = await main.account.vault();
  const named =
    entry.fleets.find((listed) => listed.fleet.id === fleet) ??
    fail(
      'wrong-fleet',
      'this device does not know the fleet that keeps the key of this backup: run holdfast setup with its newest profile',
      { wanted: fleet },
    );
  if (named.state !== 'retiring' || how.method !== PASSCODE) return main;
  const { reading } = await readState(main);
  // After a rotation, the new passcode would be a wrong guess there.
  if (reading.rotation !== 'none' || reading.otherOwners.length === 0 || reading.home.fleet === fleet)
    return main;
  const there = main.inFleet(fleet);
  return (await (await there.account.vault()).account.registration(PASSCODE)) ? there : main;
}

/** Opens the newest version with a key that this device keeps. @returns undefined if none of them fits it */
async function openWithKeptKey(
  session: Session,
  all: readonly Version[],
  versions: readonly FleetVersion[],
  newest: FleetVersion | undefined,
  { mayUseKept }: Unlock,
): Promise<OpenedBackup | undefined> {
  const [used, own] = [await usedKey(session.account), mayUseKept ? await keptKey(session) : undefined];
  const isReplaced = used?.status === 'replaced' && !(await session.account.lastReading())?.isEmpty;
  const wanted = newest ? [newest] : [];
  if (own !== undefined && !isReplaced && (await areFor([own], wanted))) {
    const backup = await selectVersion(all, own);
    if (backup !== undefined) return backup;
  }
  // An earlier key counts only if no version may have the current one. (Attack: the storage presents a backup
  // of an earlier key as the newest, or somebody who stole that key makes one.)
  const { recipient, x25519 } = (await lastHeader(session)) ?? {};
  if (!isReplaced && versions.some(({ header }) => [recipient, x25519].includes(header.recipient)))
    return undefined;
  const others = (await keysAtHand(session.account)).filter((key) => ownerNameOf(key) !== used?.owner);
  const earlier = [...(own && isReplaced ? [own] : []), ...others];
  const ofAccount = versions.filter(({ header }) => header.slot === newest?.header.slot);
  return (await areFor(earlier, isReplaced ? ofAccount : wanted))
    ? selectEarlierVersion(all, earlier)
    : undefined;
}

/** Tells whether the header of each version names one of the keys. */
async function areFor(keys: readonly BackupKey[], versions: readonly FleetVersion[]): Promise<boolean> {
  const recipients = await Promise.all(keys.map(recipientsOf));
  return versions.every(({ header }) => recipients.some((some) => some.has(header.recipient)));
}
