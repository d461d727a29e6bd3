/** Makes uploaded chunks a snapshot: the manifest, a look at the intents, the record, and a look at the floors. */
import { fail, HoldfastError, type Id, idFromBytes, systemRandom, toHex } from '#protocol/base';
import { type Catalogue, isRecent, nextSequence, readCurrentCatalogue } from '../catalogue.ts';
import { type Source, union } from '../device-state.ts';
import { MANIFEST, RECORD, writeDocument } from '../documents.ts';
import { keyIdOf } from '../format/epoch.ts';
import type { Manifest } from '../format/manifest.ts';
import { encodeRoot } from '../format/parts.ts';
import { ACCEPTED_MAX, encodeRecord } from '../format/record.ts';
import { Inventory } from '../inventory.ts';
import { refuseReplacedKey } from '../key-check.ts';
import { deviceOf, findSnapshotSuccession } from '../lineage/continuation.ts';
import {
  hasRestoredSince,
  mayAwaitItems,
  positionsIn,
  sourceAwaiting,
  withFewAttempts,
  withRestoresSince,
  withSource,
} from '../lineage/sources.ts';
import { ManifestReader } from '../manifest-reader.ts';
import { describeSharing } from '../prune/shared-packs.ts';
import { type Session, subjectOf, unlessDamaged } from '../session.ts';
import type { Uploaded } from './upload.ts';

interface Draft extends Uploaded {
  readonly atStart: Catalogue;
  readonly bases: ReadonlyMap<string, Manifest>;
  readonly replaces: readonly string[];
  /** The new sources when the backup began. */
  readonly restored: readonly Source[];
  /** Those of them whose restore was running. It may yet delete files that this backup has, so it is judged again. */
  readonly beingRestored: readonly Source[];
}

export interface Published {
  readonly id: string;
  readonly isDefault: boolean;
  readonly rivals: readonly string[];
  /** From just before it. */
  readonly catalogue: Catalogue;
}

/** A restore that has gone on must be judged again. An older source must not come back because `open` has marked it. */
const identityOf = (source: Source): string => (source.isNew ? JSON.stringify(source) : source.id);

/** Each call takes a new id. @returns undefined if a prune has removed, or may remove, something that it needs */
export async function publish(session: Session, draft: Draft): Promise<Published | undefined> {
  const { state, activity, clock } = session.setup;
  const { manifest, root, atStart } = draft;
  // With the number from its start, a slow backup would be the first to be pruned.
  const catalogue = await readCurrentCatalogue(session, atStart.inventory);
  const { keys } = catalogue;
  const now = (await activity.read()).sources;
  const older = now.filter(({ isNew }) => !isNew);
  const ended = draft.restored.filter((source) => !draft.beingRestored.includes(source));
  const judged = new Set([...older, ...ended].map(identityOf));
  const known = [...older, ...withRestoresSince(draft.restored, now)];
  const { items, bytes, lineage, rivals, sources, standIns, awaited, doubtful } = await relate(
    session,
    catalogue,
    draft,
    known,
  );
  const id = keys.current.newId(nextSequence(catalogue));
  const digest = await writeDocument(session, MANIFEST, id, encodeRoot(root));

  // A prune whose intent is not in this listing will see the manifest.
  const inventory = await Inventory.read(session);
  if (
    ![...new Set([manifest.chunks, root.chunks])].every((rows) =>
      rows.every((chunk) => inventory.isUsable(chunk)),
    )
  ) {
    await session.discard('manifests', id);
    return undefined;
  }
  const acceptedAtStart = new Set(acceptedIn(atStart));
  const record = encodeRecord({
    timeMs: clock(),
    items,
    bytes,
    manifest: digest,
    earlier: keys.epochs.slice(1).map(({ secret }) => idFromBytes(secret.reveal())),
    accepted: acceptedIn(catalogue).filter((accepted) => acceptedAtStart.has(accepted)),
    lineage: { ...lineage, ...describeSharing(atStart) },
  });
  await refuseReplacedKey(session);
  // The record may arrive although this call never learns it.
  const own: Source = {
    id,
    isNew: false,
    standIns,
    ...(doubtful.size > 0 && { doubtfulCopies: positionsIn(manifest, doubtful) }),
  };
  await activity.update((before) => {
    const hasRecord = (other: string): boolean => catalogue.records.has(other);
    const kept = before.sources.filter(
      (source) => hasRecord(source.id) || isRecent(catalogue, source.id) || mayAwaitItems(source),
    );
    const isAfterRestores = !hasRestoredSince(ended, before.sources);
    return { sources: withFewAttempts([...kept, { ...own, isAfterRestores }], hasRecord) };
  });
  const ownDigest = await writeDocument(session, RECORD, id, record).catch(async (error) => {
    // This record will never come, and the manifest would keep a prune from making room.
    if (error instanceof HoldfastError && error.code === 'disk-full') await session.discard('manifests', id);
    throw error;
  });
  await state.update(({ seen }) => ({ own: ownDigest, seen: union(seen, [id]) }));
  if (!(await isSafe(session, id))) return undefined;
  await activity.update((before) => {
    const meanwhile = before.sources.filter((source) => !judged.has(identityOf(source)));
    const waits = awaited.size > 0 ? [sourceAwaiting(id, manifest, awaited)] : [];
    return { sources: [...sources, ...meanwhile, own, ...waits].reduce(withSource, []), isCompacting: false };
  });
  return { id, isDefault: lineage.isDefault, rivals, catalogue: { ...catalogue, inventory } };
}

async function relate(
  session: Session,
  catalogue: Catalogue,
  { manifest, skipped, bases, replaces }: Draft,
  sources: readonly Source[],
) {
  const { setup } = session;
  await setup.activity.update(({ device }) => ({ device: device || toHex(systemRandom(8)) }));
  const size = {
    items: manifest.items.size,
    bytes: [...manifest.items.values()].reduce((sum, { bytes }) => sum + bytes, 0),
  };
  const leftOut = new Set(skipped.filter(({ kept }) => !kept).map(({ name }) => name));
  const next = {
    ...size,
    manifest,
    leftOut,
    unreadable: new Set(skipped.map(({ name }) => name)),
    replaces,
    sources,
    device: deviceOf(setup, await setup.activity.read()),
  };
  const reader = new ManifestReader(session, catalogue, () => true);
  const succession = await findSnapshotSuccession(
    setup,
    catalogue,
    next,
    async (entry) => bases.get(entry.id) ?? reader.read(entry).catch(unlessDamaged),
  );
  return { ...size, ...succession };
}

/**
 * A prune deletes the manifests below its floor that have no record. One whose floor is not listed here will see the record.
 * @throws `storage-unfaithful` if the storage does not show the snapshot
 */
async function isSafe(session: Session, id: string): Promise<boolean> {
  const [records, manifests, floors] = await Promise.all([
    session.list('snapshots'),
    session.list('manifests'),
    session.list('floors'),
  ]);
  const isListed = records.has(id) && manifests.has(id);
  const isNewest = (name: string): boolean => keyIdOf(name) !== keyIdOf(id) || subjectOf(name) <= id;
  if (isListed && [...records.keys(), ...floors.keys()].every(isNewest)) return true;
  const catalogue = await readCurrentCatalogue(session);
  if (catalogue.isBelowFloor(id) || catalogue.tombstones.has(id)) return false;
  return (
    isListed ||
    fail('storage-unfaithful', `the storage does not list the snapshot that it has just accepted: ${id}`)
  );
}

/** The digests of the trusted records under earlier keys. */
const acceptedIn = ({ entries, keys }: Catalogue): Id[] =>
  entries
    .flatMap(({ id, status, record }) =>
      record && status === 'ok' && !keys.isCurrent(id) ? [record.digest] : [],
    )
    .slice(0, ACCEPTED_MAX);
