/** The backup keys that a device keeps for one account, and the rules by which their status changes. Pure. */
import { toHex } from '#protocol/base';
import { ownerOf } from '#protocol/client';
import { secretOf } from '../vault/account/account.ts';
import type { AccountReading } from '../vault/account/reading.ts';
import type { DeviceKey } from './state/types.ts';

export interface StoredKey extends Pick<DeviceKey, 'isExposed' | 'isUnfinished'> {
  /** The backup key, as 64 hex digits. */
  readonly key: string;
  /** The key's status. An `earlier` key is used only to open backups. */
  readonly status: DeviceKey['status'] | 'earlier';
  /**
   * For a key that this device has made: the versions of the passcode's slot which show that it has never
   * been in use.
   */
  readonly unusedAt?: readonly string[] | undefined;
  /** True once this key's earlier keys have been copied from the fleet. */
  readonly hasEarlierKeys?: boolean | undefined;
}

/**
 * A report of a lost device. That device may have any key except `safeOwner`, which this device has made
 * since.
 */
export interface LossReport {
  readonly safeOwner?: string;
}

export type KeyList = readonly StoredKey[];

export const ownerKeyOf = (key: string): string => toHex(ownerOf(secretOf(key)).publicKey);

/** Tells whether this key can become the active one without an unlock. */
export const isCandidate = ({ status }: StoredKey): boolean => status === 'pending' || status === 'active';

export const currentIn = (keys: KeyList, { owner }: AccountReading): StoredKey | undefined =>
  keys.find((stored) => isCandidate(stored) && ownerKeyOf(stored.key) === owner);

/** Tells whether this device has made the key, and no passcode has opened it yet. */
export const isUnused = ({ status, unusedAt }: StoredKey, { version }: AccountReading): boolean =>
  status === 'pending' && unusedAt !== undefined && unusedAt.includes(version);

export const publicPartsOf = (keys: KeyList): readonly DeviceKey[] =>
  keys.flatMap(({ key, status, isExposed, isUnfinished }) =>
    status === 'earlier' ? [] : { owner: ownerKeyOf(key), status, isExposed, isUnfinished },
  );

/**
 * Marks all keys that a lost device may have as exposed. This device may not even have seen the latest one
 * yet.
 */
export function underReport(keys: KeyList, report: LossReport | undefined): KeyList {
  if (report === undefined) return keys;
  return keys.map((stored) =>
    isCandidate(stored) && ownerKeyOf(stored.key) !== report.safeOwner
      ? { ...stored, isExposed: true }
      : stored,
  );
}

/** Changes one key. A new one is added in front, as an earlier key unless the change says otherwise. */
export function withKey(keys: KeyList, key: string, change: Partial<Omit<StoredKey, 'key'>> = {}): KeyList {
  if (!keys.some((stored) => stored.key === key)) return [{ key, status: 'earlier', ...change }, ...keys];
  return keys.map((stored) => (stored.key === key ? { ...stored, ...change } : stored));
}

/** Makes this key the active one, or none. The key that was used before becomes an earlier one. */
export function activate(keys: KeyList, key: string | undefined): KeyList {
  const others = keys.map(
    (stored): StoredKey => (stored.status === 'pending' ? stored : { ...stored, status: 'earlier' }),
  );
  return key === undefined ? others : withKey(others, key, { status: 'active', unusedAt: undefined });
}

/** Adds the keys that rotations have replaced. A thief may have each of them, so none is ever backed up with again. */
export function withEarlierKeys(keys: KeyList, key: string, earlier: readonly string[]): KeyList {
  const replaced = earlier.filter((candidate) => candidate !== key);
  const marked = keys.map((stored) =>
    replaced.includes(stored.key) ? { ...stored, isExposed: true } : stored,
  );
  const missing = replaced.filter((candidate) => !keys.some((stored) => stored.key === candidate));
  return [
    ...withKey(marked, key, { hasEarlierKeys: true }),
    ...missing.map((found): StoredKey => ({ key: found, status: 'earlier', isExposed: true })),
  ];
}

/**
 * Updates the status of each key from a fresh reading.
 * @param isVerified whether the fleet's keys are known to be up to date. Otherwise an attacker may know the key.
 */
export function reconcile(keys: KeyList, reading: AccountReading, isVerified: boolean): KeyList {
  const current = currentIn(keys, reading);
  if (current?.status === 'pending' && reading.methods.length > 0 && isVerified)
    return activate(keys, current.key);
  // Change nothing yet: a restored fleet may get this device's key back, and a lost record may return.
  if (reading.conflicts.length > 0 || (!reading.isEmpty && reading.owner === undefined)) return keys;
  return keys.map((stored) => {
    if (stored.status === 'active' && stored !== current) return { ...stored, status: 'replaced' };
    // Retire a pending key that may have been in use unnoticed, and so stolen. Keep it if the device has the
    // current key, because a rotation may still activate it.
    const isOvertaken = stored.status === 'pending' && current === undefined && !isUnused(stored, reading);
    return isOvertaken ? { ...stored, status: 'earlier' } : stored;
  });
}
