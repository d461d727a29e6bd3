/**
 * The owner key on this device. It is kept after the first backup or restore, so that the person can control
 * the account without typing a passcode, which somebody else may have locked. It approves and cancels
 * changes, and opens no backup.
 */

import { claimOf, type Owner, ownerFrom, ownerScalar, type Registration, type Vault } from '#client';
import { equalBytes, fromBase64url, Secret, toBase64url } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { type BackupKey, decodeKey, generateBackupKey, x25519RecipientOf } from '../../format/key.ts';
import { type RecordKey, recordKeyOfOwner } from '../../format/record.ts';
import type { DeviceHome } from '../home.ts';
import type { Profile } from '../state.ts';

/** Returns the profile of a device that uses this key for its backups from now on. */
export async function withBackupKey(profile: Profile, key: BackupKey, deposit: Deposit): Promise<Profile> {
  const { begun: _, ...rest } = profile;
  return withCurrentKey(rest, await keyFields(key, deposit));
}

/**
 * Returns the profile with this backup key in use. The keys that the person had kept here stay, because the
 * fleet may no longer have them.
 */
export function withCurrentKey(profile: Profile, now: Pick<Profile, 'backup' | 'owner'>): Profile {
  const { key, earlierKeys = [], tools, earlierTools = [], backup: _, owner, ...rest } = profile;
  const isSame = owner !== undefined && owner === now.owner;
  const keys = key === undefined ? earlierKeys : [key, ...earlierKeys];
  const current = keys.find((key) => encodeOwner(decodeKey(key)) === now.owner);
  const others = keys.filter((key) => key !== current);
  const otherTools = tools === undefined || isSame ? earlierTools : [tools, ...earlierTools];
  return {
    ...rest,
    ...now,
    ...(current && { key: current }),
    ...(others.length > 0 && { earlierKeys: others }),
    ...(tools && isSame && { tools }),
    ...(otherTools.length > 0 && { earlierTools: otherTools }),
  };
}

/** Returns the profile of a device that is about to deposit this key. Save it before the deposit is sent. */
export async function withPendingDeposit(
  profile: Profile,
  key: BackupKey,
  deposit: Deposit,
): Promise<Profile> {
  return { ...profile, begun: [...(profile.begun ?? []), await keyFields(key, deposit)] };
}

async function keyFields(key: BackupKey, deposit: Deposit) {
  return { backup: { ...deposit, x25519: await x25519RecipientOf(key) }, owner: encodeOwner(key) };
}

const encodeOwner = (key: BackupKey): string => toBase64url(ownerScalar(key).reveal());

export function ownerIn({ owner }: Profile): Owner | undefined {
  return owner === undefined ? undefined : ownerOfScalar(owner);
}

/**
 * Builds the owner key from its stored scalar.
 * @param scalar as the profile has it
 */
export function ownerOfScalar(scalar: string): Owner {
  return ownerFrom(new Secret(fromBase64url(scalar)));
}

/** Returns the key for records of versions. Devices of earlier releases may have none. */
export function recordKeyIn({ owner }: Profile): RecordKey | undefined {
  return owner === undefined ? undefined : recordKeyOfOwner(new Secret(fromBase64url(owner)));
}

/** Returns the backup key, if the person had it kept here (key.ts). */
export function localKey({ key }: Profile): BackupKey | undefined {
  return key === undefined ? undefined : decodeKey(key);
}

/** Returns the backup keys that were kept here before, the newest first. */
export function earlierKeysIn({ earlierKeys = [] }: Profile): readonly BackupKey[] {
  return earlierKeys.map(decodeKey);
}

/**
 * Returns this device's owner key if it controls the account.
 * @returns undefined if no active registration names this device's owner key
 */
export async function controllingOwner(profile: Profile, vault: Vault): Promise<Owner | undefined> {
  const owner = ownerIn(profile);
  return owner && (await registrationOf(owner, vault)) && owner;
}

/**
 * Looks up the registration of an owner key.
 * @returns an active registration that names this owner key
 */
export async function registrationOf({ publicKey }: Owner, vault: Vault): Promise<Registration | undefined> {
  const registrations = (await vault.account.methods()).map(({ registration }) => registration);
  return registrations.find(({ core }) => equalBytes(core.ownerKey, publicKey));
}

/**
 * Returns the claim for the tenant's staff. A device without an owner key makes one. That key has no
 * authority until the tenant's reset order names it.
 */
export async function deviceClaim(home: DeviceHome): Promise<string> {
  const profile = await home.load();
  const owner = profile.owner ?? encodeOwner(generateBackupKey());
  if (profile.owner === undefined) await home.save({ ...profile, owner });
  return claimOf(ownerOfScalar(owner));
}
