/**
 * Reads the catalogue: the snapshots in a storage, which of them are trusted, and which ones the storage has lost
 * or hides. Every call of a history starts by reading it.
 */
import { fail, idToBytes, Secret } from '#protocol/base';
import { mapConcurrently } from './concurrency.ts';
import { union } from './device-state.ts';
import { alwaysCached, RECORD, readDocument } from './documents.ts';
import { type Entry, lineageOf } from './entry.ts';
import { Epoch, isStopRecord, Keyring, keyIdOf, sequenceOf } from './format/epoch.ts';
import { Inventory } from './inventory.ts';
import { identifyKeys, refuseUnknownKey } from './key-check.ts';
import { Ancestry } from './lineage/ancestry.ts';
import { changeTimeOf, deviceBackupsIn } from './lineage/device-backups.ts';
import { type Pin, parsePins } from './prune/pins.ts';
import { type Listing, type Session, subjectOf, unlessDamaged } from './session.ts';
import type { SnapshotInfo } from './types.ts';

/** An interrupted backup can resume until other devices have made this many snapshots. */
const RESUMABLE_SNAPSHOTS = 8;
const READINGS_MAX = 5;

export interface Catalogue {
  readonly keys: Keyring;
  readonly mayBeReplaced: boolean;
  /** True if the vault was unavailable, which may be the only reason for `mayBeReplaced`. */
  readonly isVaultUnavailable: boolean;
  /** True if a device has written the marker which says that the current key was deleted from the fleet. */
  readonly mayBeTurnedOff: boolean;
  /** The snapshots, newest first. */
  readonly entries: readonly Entry[];
  /** The snapshots' records. */
  readonly records: Listing;
  /** The ids of the authentic records that stop old releases. */
  readonly stopRecords: readonly string[];
  readonly manifests: Listing;
  /** The names of the authentic floors. A floor is a marker which says that older snapshots were pruned. */
  readonly floors: readonly string[];
  /** The names of the authentic tombstones, by the id of their snapshot. */
  readonly tombstones: ReadonlyMap<string, string>;
  readonly pins: readonly Pin[];
  readonly inventory: Inventory;
  /**
   * The snapshots' ancestry according to the records under the current key only. (Attack: with an earlier key, a
   * thief adds a descendant to the owner's snapshot, so that it is no longer offered, and expires.)
   */
  readonly ancestry: Ancestry;
  /** The ancestry by all records, also those under earlier keys. Use it to group snapshots, never to hide one. */
  readonly claimedAncestry: Ancestry;
  /** The devices' backups, in the order of `deviceBackupsIn`. */
  readonly backups: readonly Entry[];
  /** The heads (snapshots without descendants) that must be present even if they are older than the prune floor. */
  readonly expectedRivals: readonly string[];
  /** The highest sequence number of any snapshot under the current key, including deleted ones. */
  readonly sequence: number;
  isBelowFloor(id: string): boolean;
  /**
   * Tells whether this call takes a snapshot's record and manifest from the cache. A prune never relies on
   * such a snapshot to replace another.
   */
  isCached(id: string): boolean;
}

export const missingIn = ({ entries }: Catalogue): string[] =>
  entries.filter(({ status }) => status === 'missing').map(({ id }) => id);

export const nextSequence = ({ sequence }: Catalogue): number => sequence + 1;

/** Whether a pack or checkpoint may belong to a backup that is running, or will resume. */
export const isRecent = (catalogue: Catalogue, id: string): boolean =>
  catalogue.keys.isCurrent(id) && sequenceOf(id) + RESUMABLE_SNAPSHOTS > nextSequence(catalogue);

/**
 * Reads the catalogue, and repeats while snapshots seem newly missing.
 * @param known an earlier inventory, which saves the longest listing for a caller that relies on no pack
 */
export async function readCatalogue(session: Session, known?: Inventory): Promise<Catalogue> {
  let suspected: readonly string[] = [];
  for (let readings = 1; ; readings += 1) {
    const catalogue = await readOnce(session, known);
    // Read again before reporting a snapshot as missing. During a concurrent prune, one read can miss a
    // snapshot although the storage is honest.
    const missing = missingIn(catalogue);
    if (readings === READINGS_MAX || missing.every((id) => suspected.includes(id))) return catalogue;
    suspected = missing;
  }
}

/**
 * Reads the catalogue for a call that needs the current key.
 * @throws `superseded` if the storage shows signs of a rotation
 */
export async function readCurrentCatalogue(session: Session, known?: Inventory): Promise<Catalogue> {
  const catalogue = await readCatalogue(session, known);
  return catalogue.mayBeReplaced ? refuseUnknownKey(catalogue) : catalogue;
}

async function readOnce(session: Session, known: Inventory | undefined): Promise<Catalogue> {
  const { state, keys: given, trustsCache } = session.setup;
  const { seen } = await state.read();
  const allRecords = await session.list('snapshots');
  const records = new Map([...allRecords].filter(([id]) => !isStopRecord(id)));
  const manifests = await session.list('manifests');
  const [inventory, markers] = await Promise.all([known ?? Inventory.read(session), session.list('floors')]);
  const floorNames = [...markers.keys()];
  const listed = [...records.keys()];
  const keyIds = new Set(
    [...listed, ...manifests.keys(), ...inventory.packs.keys(), ...floorNames].map(keyIdOf),
  );

  const ownIds = listed.filter((id) => given.current.hasMade(id));
  const own = await readOwnEntries(session, records, ownIds, floorNames);
  const { keys, mayBeReplaced } = await collectKeys(session, own, keyIds);
  const floors = floorNames.filter((name) => keys.epochOf(name)?.floorAt(subjectOf(name)) === name);
  const [floor] = keys.newestFirst(floors.map(subjectOf));
  const isBelowFloor = (id: string): boolean => floor !== undefined && keys.isBefore(id, floor);
  const expectedRivals = rivalsOfNewest(own);
  const isCached = (id: string): boolean => trustsCache && isBelowFloor(id) && !expectedRivals.includes(id);
  const isTombstone = (name: string): boolean => {
    const id = subjectOf(name);
    // Only the current key may delete a device's backup. (Attack: with an earlier key, a thief makes the
    // owner's prune delete one.)
    const signers = expectedRivals.includes(id) ? 1 : keys.epochs.indexOf(keys.epochOf(id) as Epoch) + 1;
    return keys.epochs.slice(0, signers).some((epoch) => epoch.tombstoneOf(id) === name);
  };
  const tombstones = new Map(floorNames.filter(isTombstone).map((name) => [subjectOf(name), name]));

  // Do not report any snapshot as missing if the key may be replaced: a prune under a later key leaves a
  // floor that this device cannot verify.
  const expected = mayBeReplaced ? [] : [...seen, ...floors.map(subjectOf), ...expectedRivals];
  const ids = keys.newestFirst([...listed, ...expected].filter((id) => keys.isAuthentic(id)));
  const ownById = new Map(own.map((entry) => [entry.id, entry]));
  const found = await mapConcurrently(
    ids,
    async (id) => ownById.get(id) ?? readEntry(session, keys, records, id, isCached(id)),
  );
  const isGone = ({ id, status }: Entry): boolean =>
    tombstones.has(id) ||
    (isBelowFloor(id) && !expectedRivals.includes(id) && (status === 'missing' || !manifests.has(id)));
  const entries = markUntrusted(found.filter((entry) => !isGone(entry)));

  const trusted = entries.filter(({ status }) => status === 'ok');
  const ancestry = ancestryOf(trusted, (id) => keys.isCurrent(id));
  const [newest] = keys.newestFirst([...ids, ...tombstones.keys()].filter((id) => keys.isCurrent(id)));
  const sequence = newest === undefined ? 0 : sequenceOf(newest);
  const earlier = keys.epochs.slice(1).map(({ keyId }) => keyId);
  await state.update((before) => ({
    seen: union(
      before.seen,
      trusted.map(({ id }) => id),
    ).filter((id) => !isBelowFloor(id) && !tombstones.has(id)),
    replaced: union(before.replaced, earlier),
  }));
  return {
    keys,
    mayBeReplaced,
    isVaultUnavailable: session.isVaultUnavailable,
    mayBeTurnedOff: markers.has(keys.current.offMarker),
    entries,
    records,
    stopRecords: [...allRecords.keys()].filter((id) => isStopRecord(id) && keys.isAuthentic(id)),
    manifests,
    floors,
    tombstones,
    pins: parsePins(floorNames),
    inventory,
    ancestry,
    claimedAncestry: ancestryOf(trusted, () => true),
    backups: deviceBackupsIn({ entries, ancestry, keys, expectedRivals }),
    expectedRivals,
    sequence,
    isBelowFloor,
    isCached,
  };
}

function ancestryOf(trusted: readonly Entry[], isBelieved: (id: string) => boolean): Ancestry {
  const named = ({ id, record }: Entry) => (isBelieved(id) && record?.content.lineage?.continues) || [];
  return new Ancestry(new Map(trusted.map((entry) => [entry.id, named(entry)])));
}

/**
 * Reads the records under the current key. Those newer than the prune floor are read first, because they name the
 * older snapshots that are still heads.
 */
async function readOwnEntries(
  session: Session,
  records: Listing,
  ids: readonly string[],
  markers: readonly string[],
): Promise<Entry[]> {
  const { keys, trustsCache } = session.setup;
  const floors = markers.filter((name) => keys.current.floorAt(subjectOf(name)) === name).map(subjectOf);
  const isOld = (id: string): boolean => floors.some((floor) => id < floor);
  const newer = await mapConcurrently(
    ids.filter((id) => !isOld(id)),
    (id) => readEntry(session, keys, records, id, false),
  );
  const rivals = rivalsOfNewest(newer);
  const older = await mapConcurrently(ids.filter(isOld), (id) =>
    readEntry(session, keys, records, id, trustsCache && !rivals.includes(id)),
  );
  return [...older, ...newer];
}

/**
 * Returns the heads (snapshots without descendants) that the newest record names, except those that have gained a
 * descendant.
 * @param own the entries under the current key
 */
function rivalsOfNewest(own: readonly Entry[]): string[] {
  const lineages = [...own]
    .sort((first, second) => (first.id < second.id ? 1 : -1))
    .map(({ record }) => record?.content.lineage);
  const continued = new Set(lineages.flatMap((lineage) => lineage?.continues ?? []));
  return (lineages[0]?.rivals ?? []).filter((id) => !continued.has(id));
}

async function readEntry(
  session: Session,
  keys: Keyring,
  records: Listing,
  id: string,
  isCached: boolean,
): Promise<Entry> {
  try {
    const record = await readDocument(session, keys, alwaysCached(RECORD), records, id, isCached);
    return record === undefined ? { id, status: 'missing' } : { id, status: 'ok', record };
  } catch (error) {
    return unlessDamaged(error) ?? { id, status: 'damaged' };
  }
}

/**
 * Collects earlier keys from the app, from the records under the current key, and if need be from the vault.
 */
async function collectKeys(session: Session, own: readonly Entry[], keyIds: ReadonlySet<string>) {
  const { current, epochs } = session.setup.keys;
  const secrets = new Set(own.flatMap(({ record }) => record?.content.earlier ?? []));
  const known = [...epochs, ...[...secrets].map((secret) => new Epoch(new Secret(idToBytes(secret))))];
  const unknown = [...keyIds].filter((keyId) => !known.some((epoch) => epoch.keyId === keyId));
  const hasWritten = own.some(({ status }) => status === 'ok');
  const { earlier, mayBeReplaced } = await identifyKeys(session, unknown, hasWritten);
  return { keys: new Keyring(current, [...earlier, ...known]), mayBeReplaced };
}

/**
 * Marks snapshots as untrusted unless they have the newest key, or a snapshot with that key has accepted
 * them.
 */
function markUntrusted(entries: readonly Entry[]): Entry[] {
  const isOfNewestEpoch = ({ id }: Entry): boolean => keyIdOf(id) === keyIdOf(entries[0]?.id ?? '');
  const accepted = new Set(
    entries.filter(isOfNewestEpoch).flatMap(({ record }) => record?.content.accepted ?? []),
  );
  return entries.map((entry) =>
    entry.record === undefined || isOfNewestEpoch(entry) || accepted.has(entry.record.digest)
      ? entry
      : { ...entry, status: 'untrusted' },
  );
}

/**
 * Returns the backup that a restore may use without asking: the only backup, if it has the current key and no
 * corrupt database.
 */
function onlyBackupIn({ backups, keys, mayBeReplaced }: Catalogue): Entry | undefined {
  const [only, ...others] = backups;
  const isSound = only !== undefined && !only.record?.content.lineage?.isCorrupt;
  return isSound && others.length === 0 && keys.isCurrent(only.id) && !mayBeReplaced ? only : undefined;
}

/**
 * Returns the snapshot with this id, or else the only backup.
 * @throws `missing`, `superseded`; `not-allowed` if the person must choose
 */
export function chooseEntry(catalogue: Catalogue, id: string | undefined): Entry {
  const { entries, backups, mayBeReplaced } = catalogue;
  if (id !== undefined)
    return (
      entries.find((entry) => entry.id === id) ??
      fail('missing', `there is no snapshot ${id} that this key opens`)
    );
  if (mayBeReplaced) refuseUnknownKey(catalogue);
  if (backups.length === 0) fail('missing', 'the storage has no backup that this key opens');
  const flaw = lineageOf(backups[0])?.isCorrupt ? 'a corrupt database' : 'an earlier key';
  const cause = backups.length > 1 ? `there are ${backups.length} backups` : `the backup has ${flaw}`;
  // Return an unreadable snapshot, so that opening it reports the damage.
  return (
    backups.find(({ record }) => record === undefined) ??
    onlyBackupIn(catalogue) ??
    fail('not-allowed', `${cause}: let the person choose from "list", and pass the "id"`, {
      backups: backups.length,
    })
  );
}

export function describeEntry(catalogue: Catalogue, entry: Entry): SnapshotInfo {
  const { keys, backups, ancestry, mayBeReplaced } = catalogue;
  const { id, status, record } = entry;
  const info = { id, status, earlierKey: !keys.isCurrent(id) };
  if (record === undefined) return info;
  const { timeMs, items, bytes, lineage } = record.content;
  const isDefault = entry === onlyBackupIn(catalogue);
  const [parent] = lineage?.continues ?? [];
  return {
    ...{ ...info, timeMs, items, bytes, isDefault },
    // Report a snapshot of release 0.5 as a rival too: no prune removes it until the app replaces it, so the app
    // must see it.
    isRival: !isDefault && (backups.includes(entry) || (!lineage && ancestry.heads.includes(id))),
    changedAtMs: changeTimeOf(record.content),
    ...(mayBeReplaced && { mayBeReplaced }),
    ...(lineage && { device: lineage.device }),
    ...(lineage?.appVersion && { appVersion: lineage.appVersion }),
    ...(lineage?.database && { databaseName: lineage.database.name }),
    ...(lineage?.otherDatabases && { otherDatabaseNames: lineage.otherDatabases.map(({ name }) => name) }),
    ...(lineage?.replaced && { isReplaced: true }),
    ...(lineage?.isEmpty && { isEmpty: true }),
    ...(lineage?.isCorrupt && { isCorrupt: true }),
    ...(lineage?.skippedFiles && { skippedFiles: lineage.skippedFiles }),
    ...(parent && { parent }),
  };
}

/** Describes the backups that `isChosen` accepts as rivals: they may have data that another snapshot lacks. */
export const rivalsIn = (catalogue: Catalogue, isChosen: (id: string) => boolean): SnapshotInfo[] =>
  catalogue.entries
    .map((entry) => describeEntry(catalogue, entry))
    .filter(({ id, isDefault, isRival }) => (isDefault || isRival) && isChosen(id))
    .map((info) => ({ ...info, isDefault: false, isRival: true }));

/** Evicts the cached copies of objects that the storage no longer has. */
export function sweepCache(
  { setup }: Session,
  catalogue: Catalogue,
  hasManifest: (id: string) => boolean,
): Promise<void> {
  return setup.cache.keepOnly((kind, id) => {
    if (kind === 'manifests' || kind === 'snapshots') return hasManifest(id);
    if (kind === 'packs') return catalogue.inventory.packs.has(id);
    return kind === 'indexes' ? isRecent(catalogue, id) : sequenceOf(id) === nextSequence(catalogue);
  });
}
