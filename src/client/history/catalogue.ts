/** Reads which snapshots a storage has, which of them to trust, and which it hides. Every call begins so. */
import { fail, idToBytes, Secret } from '#protocol/base';
import { mapConcurrently } from './concurrency.ts';
import { union } from './device-state.ts';
import { MANIFEST, type Opened, RECORD, readDocument } from './documents.ts';
import { Epoch, Keyring, keyIdOf, sequenceOf } from './format/epoch.ts';
import type { Manifest } from './format/manifest.ts';
import type { SnapshotRecord } from './format/record.ts';
import { Inventory } from './inventory.ts';
import { identifyKeys, refuseUnknownKey } from './key-check.ts';
import { type Listing, type Session, subjectOf, unlessDamaged } from './session.ts';
import type { SnapshotInfo } from './types.ts';

/** A backup that was cut can resume until other devices have made this many snapshots. */
const RESUMABLE_SNAPSHOTS = 8;
const READINGS_MAX = 5;

export interface Entry {
  readonly id: string;
  readonly status: SnapshotInfo['status'];
  readonly record?: Opened<SnapshotRecord>;
}

export interface Catalogue {
  readonly keys: Keyring;
  /** Of all keys under which the storage has something. */
  readonly keyIds: ReadonlySet<string>;
  readonly mayBeReplaced: boolean;
  /** The newest first. */
  readonly entries: readonly Entry[];
  readonly records: Listing;
  readonly manifests: Listing;
  /** The names of the authentic floors. */
  readonly floors: readonly string[];
  readonly inventory: Inventory;
}

export const missingIn = ({ entries }: Catalogue): string[] =>
  entries.filter(({ status }) => status === 'missing').map(({ id }) => id);

export function nextSequence({ entries: [newest], keys }: Catalogue): number {
  return newest !== undefined && keys.isCurrent(newest.id) ? sequenceOf(newest.id) + 1 : 1;
}

/** Whether a pack or checkpoint may belong to a backup that is running, or will resume. */
export const isRecent = (catalogue: Catalogue, id: string): boolean =>
  catalogue.keys.isCurrent(id) && sequenceOf(id) + RESUMABLE_SNAPSHOTS > nextSequence(catalogue);

export async function readCatalogue(session: Session): Promise<Catalogue> {
  let suspected: readonly string[] = [];
  for (let readings = 1; ; readings += 1) {
    const catalogue = await readOnce(session);
    // Beside a prune, one reading can miss a snapshot although the storage is honest.
    const missing = missingIn(catalogue);
    if (readings === READINGS_MAX || missing.every((id) => suspected.includes(id))) return catalogue;
    suspected = missing;
  }
}

/** @throws `superseded` if the storage shows signs of a rotation */
export async function readCurrentCatalogue(session: Session): Promise<Catalogue> {
  const catalogue = await readCatalogue(session);
  return catalogue.mayBeReplaced ? refuseUnknownKey() : catalogue;
}

async function readOnce(session: Session): Promise<Catalogue> {
  const { state, keys: given } = session.setup;
  const { seen } = await state.read();
  const records = await session.list('snapshots');
  const [manifests, inventory] = await Promise.all([session.list('manifests'), Inventory.read(session)]);
  const floorNames = [...(await session.list('floors')).keys()];
  const listed = [...records.keys()];
  const keyIds = new Set(
    [...listed, ...manifests.keys(), ...inventory.packs.keys(), ...floorNames].map(keyIdOf),
  );

  const ownIds = listed.filter((id) => given.current.hasMade(id));
  const own = await mapConcurrently(ownIds, (id) => readEntry(session, given, records, id));
  const { keys, mayBeReplaced } = await collectKeys(session, own, keyIds);
  const floors = floorNames.filter((name) => keys.epochOf(name)?.floorAt(subjectOf(name)) === name);
  const [floor] = keys.newestFirst(floors.map(subjectOf));
  const isPruned = (id: string): boolean => floor !== undefined && keys.isBefore(id, floor);

  // A prune under a later key leaves a floor that this device cannot verify.
  const expected = mayBeReplaced ? [] : [...seen, ...floors.map(subjectOf)];
  const ids = keys.newestFirst([...listed, ...expected].filter((id) => keys.isAuthentic(id)));
  const ownById = new Map(own.map((entry) => [entry.id, entry]));
  const found = await mapConcurrently(
    ids,
    async (id) => ownById.get(id) ?? readEntry(session, keys, records, id),
  );
  const isGone = ({ id, status }: Entry): boolean =>
    isPruned(id) && (status === 'missing' || !manifests.has(id));
  const entries = markUntrusted(found.filter((entry) => !isGone(entry)));

  const trusted = entries.filter(({ status }) => status === 'ok').map(({ id }) => id);
  const earlier = keys.epochs.slice(1).map(({ keyId }) => keyId);
  await state.update((before) => ({
    seen: union(before.seen, trusted).filter((id) => !isPruned(id)),
    replaced: union(before.replaced, earlier),
  }));
  return { keys, keyIds, mayBeReplaced, entries, records, manifests, floors, inventory };
}

async function readEntry(session: Session, keys: Keyring, records: Listing, id: string): Promise<Entry> {
  try {
    const record = await readDocument(session, keys, RECORD, records, id);
    return record === undefined ? { id, status: 'missing' } : { id, status: 'ok', record };
  } catch (error) {
    return unlessDamaged(error) ?? { id, status: 'damaged' };
  }
}

/** Takes earlier keys from the app, from the records under the current key, and if need be from the vault. */
async function collectKeys(session: Session, own: readonly Entry[], keyIds: ReadonlySet<string>) {
  const { current, epochs } = session.setup.keys;
  const secrets = new Set(own.flatMap(({ record }) => record?.content.earlier ?? []));
  const known = [...epochs, ...[...secrets].map((secret) => new Epoch(new Secret(idToBytes(secret))))];
  const unknown = [...keyIds].filter((keyId) => !known.some((epoch) => epoch.keyId === keyId));
  const hasWritten = own.some(({ status }) => status === 'ok');
  const { earlier, mayBeReplaced } = await identifyKeys(session, unknown, hasWritten);
  return { keys: new Keyring(current, [...earlier, ...known]), mayBeReplaced };
}

/** Only the snapshots of the newest epoch, and those that they accept, are trusted. */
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

/** @throws `storage-unfaithful` */
export async function readManifest(
  session: Session,
  { keys, manifests }: Catalogue,
  { id, status, record }: Entry,
): Promise<Manifest> {
  if (record === undefined) return fail('storage-unfaithful', `snapshots/${id} is ${status}`);
  const manifest = await readDocument(session, keys, MANIFEST, manifests, id);
  if (manifest?.digest === record.content.manifest) return manifest.content;
  return fail(
    'storage-unfaithful',
    `manifests/${id} ${manifest === undefined ? 'is missing' : 'was replaced'}`,
  );
}

/** @param id by default the newest, which is never untrusted @throws `missing`, `superseded` */
export function chooseEntry({ entries, mayBeReplaced }: Catalogue, id: string | undefined): Entry {
  if (id !== undefined)
    return (
      entries.find((entry) => entry.id === id) ??
      fail('missing', `there is no snapshot ${id} that this key opens`)
    );
  if (mayBeReplaced) refuseUnknownKey();
  return entries[0] ?? fail('missing', 'the storage has no snapshot that this key opens');
}

export function describeEntry({ keys }: Catalogue, { id, status, record }: Entry): SnapshotInfo {
  const info = { id, status, earlierKey: !keys.isCurrent(id) };
  if (record === undefined) return info;
  const { timeMs, items, bytes } = record.content;
  return { ...info, timeMs, items, bytes };
}
