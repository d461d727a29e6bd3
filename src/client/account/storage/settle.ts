/**
 * Writes what the device's key still needs in the storage and in the fleet. Each step repeats a decision that the person
 * has made, and is safe to repeat.
 */
import type { KeyRecord } from '../../history/format/key-objects.ts';
import { keepEarlierKeys } from '../../vault/internals.ts';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { activeKeyIn, type KeyList } from '../device/key-list.ts';
import { keysReplacedBy } from '../device/replaced-keys.ts';
import { type AccountStorage, RECORDS_MAX } from './account-storage.ts';
import type { KeyListing } from './key-listing.ts';
import { confirms, earlierKeysIn, idOf, withRecords } from './key-rules.ts';

/** Makes a key's record from its entry. */
export function recordOf(keys: KeyList, key: string): KeyRecord {
  const { abandoned = [] } = keys.find((stored) => stored.key === key) ?? {};
  return { earlier: keysReplacedBy(keys, key), abandoned };
}

/**
 * Gives the fleet and the device each other's earlier keys. Otherwise a rotation in the fleet would drop the keys of
 * data that is still in use.
 */
export async function shareEarlierKeys({ device, vault, reading, signal }: FleetContext): Promise<void> {
  const own = activeKeyIn(device.requireKeys());
  if (own?.key === undefined || own.keeper === 'storage' || !confirms(reading, own)) return;
  const { key } = own;
  const saved = (): readonly string[] => keysReplacedBy(device.requireKeys(), key);
  const stamp = (): string => `${idOf(key)} ${saved().length} ${reading.rotation}`;
  if (device.notes.keyHistory === stamp()) return;
  const earlier = reading.rotation === 'none' ? [] : await vault.earlierKeys(key, { signal });
  if (saved().some((known) => !earlier.includes(known)))
    await keepEarlierKeys(vault, key, saved(), { signal });
  await device.updateKeys((keys) => withRecords(keys, key, [{ earlier, abandoned: [] }]));
  await device.note({ keyHistory: stamp() });
}

/** Reads the records of the device's key, and stores one if they lack anything. @returns whether it has written */
async function settleRecord(device: Device, storage: AccountStorage, listing: KeyListing): Promise<boolean> {
  const { key, keeper, isExposed } = activeKeyIn(device.requireKeys()) ?? {};
  if (key === undefined) return false;
  const { records: listed, hasRecord, hasNote } = listing.of(key);
  const records = await storage.readRecords(key, listed);
  if (!isExposed) await device.updateKeys((keys) => withRecords(keys, key, records));
  const wanted = recordOf(device.requireKeys(), key);
  const stored = earlierKeysIn(records, key);
  const isIntact = records.length > 0 && wanted.earlier.every((earlier) => stored.includes(earlier));
  const isListed = keeper === 'storage' ? hasRecord : hasNote;
  if (isListed && isIntact) return false;
  if (!isListed || listed.length < RECORDS_MAX)
    await storage.putRecord(key, keeper === 'storage' ? 'key' : 'fleet', wanted);
  return true;
}

/** Stores the markers that the device remembers, and deletes those keys' passkeys. @returns whether it has written */
async function settleMarkers(keys: KeyList, storage: AccountStorage, listing: KeyListing): Promise<boolean> {
  let hasWritten = false;
  for (const { key, endedBy } of keys) {
    if (key === undefined || endedBy === undefined) continue;
    const { marker, passkeys } = listing.of(key);
    if (marker === undefined) await storage.mark(key, endedBy);
    await storage.removePasskeys(key, passkeys);
    hasWritten ||= marker === undefined || passkeys.length > 0;
  }
  return hasWritten;
}

/** @returns whether anything was missing. Only another listing shows that it has arrived. */
export async function settle(device: Device, storage: AccountStorage, listing: KeyListing): Promise<boolean> {
  const own = activeKeyIn(device.requireKeys());
  if (own === undefined || own.endedBy !== undefined) return false;
  // Store the markers first, because they stop the other devices.
  const lackedMarker = await settleMarkers(device.requireKeys(), storage, listing);
  return (await settleRecord(device, storage, listing)) || lackedMarker;
}

/** Tells whether a listing has the active key's intact record, and every marker that the device remembers. */
export async function isSettled(
  device: Device,
  storage: AccountStorage,
  listing: KeyListing,
): Promise<boolean> {
  const keys = device.requireKeys();
  const { key, keeper } = activeKeyIn(keys) ?? {};
  if (key === undefined) return true;
  const { records, hasRecord, hasNote } = listing.of(key);
  const lacksMarker = keys.some((stored) => stored.key && stored.endedBy && !listing.of(stored.key).marker);
  if (lacksMarker || !(keeper === 'storage' ? hasRecord : hasNote)) return false;
  return (await storage.readRecords(key, records)).length > 0;
}
