/** The keys that a device keeps for one account, and the rules by which their status changes. Pure. */
import { type Id, idToBytes, Secret, toHex } from '#protocol/base';
import { type Owner, ownerFrom, ownerOf, ownerScalar } from '#protocol/client';
import { secretOf } from '../../vault/account.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import { isPasscodeLocked } from '../state/facts.ts';
import type { DeviceKey } from '../state/types.ts';

/** Identifies a backup key. At least one member is set. */
export interface KeyName {
  /** The backup key, as 64 hex digits. Absent if the device has only its owner key. */
  readonly key?: string | undefined;
  /** The private part of its owner key, as 64 hex digits. */
  readonly ownerScalar?: string | undefined;
  /** The public part of its owner key, in hex. Set if the device does not save the private part (cancel-key.ts). */
  readonly owner?: string | undefined;
}

/** The unlock key of a recovery code. It cancels announced changes, and approves none. */
export interface CancelKey {
  /** The private key, as 64 hex digits. */
  readonly scalar: string;
  /** The id of the code, as in `AccountReading.methods`. */
  readonly method: string;
}

/** Who decides whether a key is current. It only ever changes from `storage` to `fleet`. */
export type Keeper = 'storage' | 'fleet';

export interface StoredKey extends KeyName, Pick<DeviceKey, 'isExposed' | 'isUnfinished'> {
  /** The key's status. An `earlier` key is used only to open backups. */
  readonly status: DeviceKey['status'] | 'earlier';
  /**
   * For a key that this device generated: the versions of the passcode slot. While the slot has one of them, the
   * key has never been used.
   */
  readonly unusedAt?: readonly string[] | undefined;
  /** True once this key's earlier keys have been copied from the fleet. */
  readonly hasEarlierKeys?: boolean | undefined;
  /** The recipient that the option `recipientOf` derived from the key. */
  readonly recipient?: string | undefined;
  /** The key of an unfinished rotation, encrypted under the new passcode, if the device must not save it in clear. */
  readonly sealedKey?: string | undefined;
  readonly cancelKey?: CancelKey | undefined;
  /** True for an owner key that exists only to be named in a reset order. It has no backup key. */
  readonly isClaim?: boolean | undefined;
  /** True if the backup key is only in memory, and must not be saved. */
  readonly isInMemory?: boolean | undefined;
  /** Read it with `keeperOf`. A key that was only typed has none. */
  readonly keeper?: Keeper | undefined;
  /** Set once the device knows that the key was replaced or turned off. It never backs up with it again. */
  readonly endedBy?: 'replaced' | 'off' | undefined;
  /** The ids of the keys that this one has replaced, newest first. */
  readonly replaces?: readonly string[] | undefined;
  /** The ids of the keys that the person gave up when they began with this one. */
  readonly abandoned?: readonly string[] | undefined;
  /** The ids of the keys whose backups the person has asked to delete. It counts only once this key is turned off. */
  readonly abandonedIfOff?: readonly string[] | undefined;
}

/**
 * A report of a lost device. That device may have any key except `safeOwner`, which this device has made
 * since.
 */
export interface LossReport {
  readonly safeOwner?: string;
  /** Set while the caller of `noteLostDevice` can still withdraw the report. */
  readonly id?: string | undefined;
}

export type KeyList = readonly StoredKey[];

export const ownerKeyOf = (key: string): string => toHex(ownerOf(secretOf(key)).publicKey);

/** Tells whether the device has the private owner key, with which it can approve changes. */
export const canApprove = ({ key, ownerScalar }: KeyName): boolean => (key ?? ownerScalar) !== undefined;

/** Returns the private owner key of a key for which `canApprove` is true. */
export const scalarOf = (name: KeyName): string =>
  name.ownerScalar ?? toHex(ownerScalar(name.key as string).reveal());

export const ownerIn = (name: KeyName): Owner => ownerFrom(new Secret(idToBytes(scalarOf(name) as Id)));

/** Returns the public owner key in hex, as in `AccountReading.owner`. */
export const publicKeyIn = (name: KeyName): string => name.owner ?? toHex(ownerIn(name).publicKey);

/**
 * Tells whether both name the same key. It compares the backup keys if both are known, because deriving an owner
 * key is slow on phones.
 */
export function isSameKey(first: KeyName, second: KeyName): boolean {
  if (first.key !== undefined && second.key !== undefined) return first.key === second.key;
  if (canApprove(first) && canApprove(second)) return scalarOf(first) === scalarOf(second);
  return publicKeyIn(first) === publicKeyIn(second);
}

/** Returns the backup keys of the entries that have one. */
export const backupKeysIn = (keys: readonly KeyName[]): readonly string[] =>
  keys.flatMap(({ key }) => key ?? []);

/** Tells whether this key can become the active one without an unlock. */
export const isCandidate = ({ status }: StoredKey): boolean => status === 'pending' || status === 'active';

/** Returns a key's keeper. An account without `remote` does not save it while the key is in use. */
export const keeperOf = ({ keeper, status }: StoredKey): Keeper | undefined =>
  keeper ?? (status === 'earlier' ? undefined : 'fleet');

export const activeKeyIn = (keys: KeyList): StoredKey | undefined =>
  keys.find(({ status }) => status === 'active');

/** Returns the key that the device uses, or has used last. */
export const lastKeyIn = (keys: KeyList): StoredKey | undefined =>
  activeKeyIn(keys) ?? keys.find(({ status }) => status === 'replaced');

/** Saves the keeper of each key that has just gone out of use, because its status no longer shows it. */
export function withFormerKeepers(keys: KeyList, before: KeyList): KeyList {
  const last = lastKeyIn(before);
  return keys.map((stored) =>
    last && keeperOf(stored) === undefined && isSameKey(stored, last)
      ? { ...stored, keeper: keeperOf(last) }
      : stored,
  );
}

export const currentKeyIn = (keys: KeyList, { owner }: AccountReading): StoredKey | undefined =>
  keys.find((stored) => isCandidate(stored) && publicKeyIn(stored) === owner);

/** Tells whether this device generated the key, and it has never been stored under an active passcode. */
export const isUnused = ({ status, unusedAt }: StoredKey, { version }: AccountReading): boolean =>
  status === 'pending' && unusedAt !== undefined && unusedAt.includes(version);

export const publicPartsOf = (keys: KeyList): readonly DeviceKey[] =>
  keys.flatMap((stored) => {
    const { key, status, isExposed, isUnfinished, isInMemory, recipient } = stored;
    if (status === 'earlier') return [];
    return {
      owner: publicKeyIn(stored),
      status,
      isExposed,
      isUnfinished,
      needsUnlock: key === undefined,
      isInMemory,
      hasRecipient: recipient !== undefined,
    };
  });

/**
 * Marks as exposed all keys that a lost device may have. This device may not even have seen the latest key yet. A marker
 * in the storage counts as a report that nobody can withdraw.
 */
export function withReportedExposure(keys: KeyList, report: LossReport | undefined): KeyList {
  const isReported = (stored: StoredKey): boolean =>
    stored.endedBy !== undefined || (report !== undefined && publicKeyIn(stored) !== report.safeOwner);
  return keys.map((stored) =>
    isCandidate(stored) && isReported(stored) ? { ...stored, isExposed: true } : stored,
  );
}

/** Returns the one member that tells the most about a key. */
function nameOf({ key, ownerScalar, owner }: KeyName): KeyName {
  if (key !== undefined) return { key };
  return ownerScalar === undefined ? { owner } : { ownerScalar };
}

/** Updates one key's entry. An unknown key is added at the front, by default with the status `earlier`. */
export function withKey(keys: KeyList, which: string | KeyName, change: Partial<StoredKey> = {}): KeyList {
  const name = typeof which === 'string' ? { key: which } : nameOf(which);
  const { key } = name;
  if (!keys.some((stored) => isSameKey(stored, name)))
    return [{ ...name, status: 'earlier', ...change }, ...keys];
  // Clear `isClaim` once the backup key is known: releases up to 0.8 used a deleted backup key's owner key as the
  // claim.
  const known = { ...name, ...(key && { isClaim: undefined }), ...change };
  return keys.map((stored) => (isSameKey(stored, name) ? { ...stored, ...known } : stored));
}

/** Reverts these keys to their previous state. A key that was not in `before` was never sent, and is dropped. */
export const revertKeys = (keys: KeyList, before: KeyList, changed: readonly string[]): KeyList =>
  keys.flatMap((stored) =>
    changed.some((key) => isSameKey(stored, { key }))
      ? before.filter((known) => isSameKey(known, stored))
      : stored,
  );

/**
 * Makes this key the active one, or none. The key that was used before becomes an earlier one. So does a pending key of
 * the storage: its record may still arrive, long after the person has thrown its paper away.
 */
export function activate(keys: KeyList, key: string | KeyName | undefined): KeyList {
  const others = keys.map(
    (stored): StoredKey =>
      stored.status === 'pending' && stored.keeper !== 'storage' ? stored : { ...stored, status: 'earlier' },
  );
  return key === undefined ? others : withKey(others, key, { status: 'active', unusedAt: undefined });
}

/** Adds the keys that rotations have replaced. A thief may have each of them, so none is used for new backups. */
export function withEarlierKeys(keys: KeyList, key: string, earlier: readonly string[]): KeyList {
  const replaced = earlier.filter((candidate) => candidate !== key);
  const missing = replaced.filter((found) => !keys.some((stored) => isSameKey(stored, { key: found })));
  const all = [...keys, ...missing.map((found): StoredKey => ({ key: found, status: 'earlier' }))];
  const marked = replaced.reduce(
    (list: KeyList, found) => withKey(list, found, { isExposed: true, sealedKey: undefined }),
    all,
  );
  return withKey(marked, key, { hasEarlierKeys: true });
}

const isRecoverable = (current: StoredKey, reading: AccountReading): boolean =>
  reading.methods.length > 0 || current.sealedKey !== undefined;

/** @param current the device's entry for the account's key, if it has one */
function nextStatusOf(
  stored: StoredKey,
  current: StoredKey | undefined,
  reading: AccountReading,
): StoredKey['status'] {
  if (stored.status === 'active' && stored !== current) return 'replaced';
  if (stored.status !== 'pending' || stored.keeper === 'storage') return stored.status;
  if (stored === current) {
    // The setup cannot be finished without the backup key, and a locked passcode can no longer recover it.
    const isLost = !stored.key && !isRecoverable(stored, reading) && isPasscodeLocked(reading);
    return isLost ? 'earlier' : 'pending';
  }
  // Retire a pending key that may have been in use unnoticed, and so stolen. Keep it if the device has the
  // current key, because a rotation may still activate it.
  const mayBeStolen = current === undefined && !isUnused(stored, reading);
  return mayBeStolen ? 'earlier' : 'pending';
}

/**
 * Updates the status of each key from a fresh reading.
 * @param isVerified whether the fleet's keys are known to be up to date. Otherwise an attacker may know the key.
 */
export function reconcile(keys: KeyList, reading: AccountReading, isVerified: boolean): KeyList {
  const current = currentKeyIn(keys, reading);
  if (current?.status === 'pending' && isRecoverable(current, reading) && isVerified)
    return activate(keys, current);
  // Change nothing yet: a restored fleet may get this device's key back, and a lost record may return.
  if (reading.conflicts.length > 0 || (!reading.isEmpty && reading.owner === undefined)) return keys;
  // Whoever copies a sealed (passcode-encrypted) key can test passcodes without limit. So keep it only while it may
  // be the only copy of a key that has been in use.
  const isSecured = (stored: StoredKey): boolean =>
    stored === current && reading.rotation === 'rotated' && reading.methods.length > 1;
  return keys.map((stored) => {
    const status = nextStatusOf(stored, current, reading);
    const isNeedless = isSecured(stored) || (stored.status === 'pending' && status === 'earlier');
    return { ...stored, status, ...(isNeedless && stored.sealedKey && { sealedKey: undefined }) };
  });
}

/** Merges two key lists. A key in both keeps the first list's status, and is exposed if either list says so. */
export const mergeKeyLists = (first: KeyList, second: KeyList): KeyList => [
  ...first.map((stored) => {
    // The first list may have only the owner key.
    const { key, sealedKey, isExposed, keeper, endedBy, replaces, abandoned } =
      second.find((other) => isSameKey(other, stored)) ?? {};
    return {
      ...(keeper && { keeper }),
      ...(endedBy && { endedBy }),
      ...(replaces && { replaces }),
      ...(abandoned && { abandoned }),
      ...stored,
      ...(key && { key }),
      ...(sealedKey && { sealedKey }),
      ...(isExposed && { isExposed }),
      ...(keeper === 'fleet' && { keeper }),
    };
  }),
  ...second.filter((other) => !first.some((stored) => isSameKey(stored, other))),
];
