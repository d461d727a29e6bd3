/** Updates a device's keys by what the storage and the fleet show (docs/understand/without-a-fleet.md). Pure. */
import { epochOf, type KeyRecord } from '../../history/format/key-objects.ts';
import { EARLIER_KEYS_MAX } from '../../vault/attachments/key-history.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import {
  activate,
  activeKeyIn,
  isCandidate,
  type KeyList,
  keeperOf,
  lastKeyIn,
  publicKeyIn,
  type StoredKey,
  withKey,
} from '../device/key-list.ts';
import type { KeyListing } from './key-listing.ts';

export const ABANDONED_MAX = 256;

export const idOf = (key: string): string => epochOf(key).keyId;

export const isPendingInStorage = ({ status, keeper }: StoredKey): boolean =>
  status === 'pending' && keeper === 'storage';

/** Retires the keys whose setup is unfinished. The person may discard their papers once they go on with another key. */
export const withoutPendingKeys = (keys: KeyList): KeyList =>
  keys.map((stored) => (isPendingInStorage(stored) ? { ...stored, status: 'earlier' } : stored));

/**
 * Tells whether a fleet has this key. A registration can name a public key without having the key, so a method must
 * have been checked to open it. The key must be among those that the fleet was read with.
 */
export const confirms = (
  fleet: AccountReading | undefined,
  stored: Pick<StoredKey, 'key' | 'ownerScalar' | 'owner'>,
): boolean => fleet?.owner === publicKeyIn(stored) && fleet.slots.some(({ method }) => method !== undefined);

/** Tells whether the fleet sets the status of this device's keys, in an app that has one. */
export function followsFleet(keys: KeyList, fleet: AccountReading | undefined): boolean {
  if (lastKeyIn(keys)?.keeper !== 'storage') return true;
  // The person has made or recovered a key in the fleet since.
  const isNamed = (stored: StoredKey): boolean =>
    activeKeyIn(keys) ? confirms(fleet, stored) : publicKeyIn(stored) === fleet?.owner;
  return keys.some(
    (stored) => stored.status === 'pending' && keeperOf(stored) === 'fleet' && isNamed(stored),
  );
}

const ended = (stored: StoredKey): StoredKey => ({ ...stored, endedBy: stored.endedBy ?? 'replaced' });

/** Activates the pending key whose record has arrived. That ends the keys which it replaces, or which were reported lost. */
function withArrivedKey(keys: KeyList, listing: KeyListing): KeyList {
  const arrived = keys.find(
    (stored) => isPendingInStorage(stored) && stored.key && listing.of(stored.key).hasRecord,
  );
  if (arrived === undefined) return keys;
  const wasLossReported = activeKeyIn(keys)?.isExposed;
  const isEnded = (stored: StoredKey): boolean =>
    Boolean(wasLossReported && stored.keeper) ||
    Boolean(stored.key && arrived.replaces?.includes(idOf(stored.key)));
  return activate(
    keys.map((stored) => (stored !== arrived && isEnded(stored) ? ended(stored) : stored)),
    arrived,
  );
}

/** Applies the marker and the note of one key. */
function withObjectsOf(stored: StoredKey, listing: KeyListing, hasFleet: boolean): StoredKey {
  if (stored.key === undefined) return stored;
  const { marker, hasNote } = listing.of(stored.key);
  const endedBy = stored.endedBy ?? marker;
  if (endedBy === undefined) {
    // An exposed key stays the storage's. Otherwise a thief's note could keep the owner from replacing it.
    const isDeposited = hasNote && stored.keeper === 'storage' && !stored.isExposed;
    return isDeposited ? { ...stored, keeper: 'fleet' } : stored;
  }
  // Where the fleet decides, the marker only pauses backups, so that the owner can still replace the key there.
  if (!isCandidate(stored) || (hasFleet && stored.keeper === 'fleet')) return { ...stored, endedBy };
  return { ...stored, endedBy, status: stored.status === 'active' ? 'replaced' : 'earlier' };
}

/** Applies a listing to the keys. Nothing that the storage lists or hides removes a key, or revives one. */
export function withListing(keys: KeyList, listing: KeyListing, hasFleet: boolean): KeyList {
  const withKeepers = keys.map((stored) => ({ ...stored, keeper: keeperOf(stored) }));
  return withArrivedKey(withKeepers, listing).map((stored) => withObjectsOf(stored, listing, hasFleet));
}

/** Hands the active key over to a fleet that has it. */
export function withDeposit(keys: KeyList, fleet: AccountReading): KeyList {
  const own = activeKeyIn(keys);
  const isDeposited = own?.keeper === 'storage' && !own.isExposed && confirms(fleet, own);
  return isDeposited ? withKey(keys, own, { keeper: 'fleet' }) : keys;
}

/** Returns the earlier keys that a key's records name, newest first. */
export const earlierKeysIn = (records: readonly KeyRecord[], key: string): readonly string[] =>
  [...new Set(records.flatMap(({ earlier }) => earlier))]
    .filter((other) => other !== key)
    .slice(0, EARLIER_KEYS_MAX);

/** Adds keys that only open backups. */
export const withKeysToRead = (keys: KeyList, earlier: readonly string[]): KeyList => [
  ...keys,
  ...earlier
    .filter((key) => !keys.some((stored) => stored.key === key))
    .map((key): StoredKey => ({ key, status: 'earlier' })),
];

/**
 * Adds the contents of its records to the device's own key. Never pass those of another key: a thief who has an earlier
 * key can write them.
 */
export function withRecords(keys: KeyList, key: string, records: readonly KeyRecord[]): KeyList {
  const earlier = earlierKeysIn(records, key);
  const { replaces = [], abandoned = [] } = keys.find((stored) => stored.key === key) ?? {};
  const marked = withKeysToRead(keys, earlier).map(
    (stored): StoredKey =>
      stored.key && earlier.includes(stored.key)
        ? { ...ended(stored), status: 'earlier', isExposed: true }
        : stored,
  );
  return withKey(marked, key, {
    replaces: [...new Set([...replaces, ...earlier.map(idOf)])].slice(0, EARLIER_KEYS_MAX),
    abandoned: [...new Set([...abandoned, ...records.flatMap((record) => record.abandoned)])].slice(
      0,
      ABANDONED_MAX,
    ),
  });
}
