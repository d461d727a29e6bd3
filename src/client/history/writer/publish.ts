/**
 * Turns uploaded chunks into a snapshot: writes the manifest, checks that no prune is deleting its packs,
 * writes the record, and checks that no concurrent prune has expired it.
 */
import { fail, HoldfastError, type Id, idFromBytes } from '#protocol/base';
import { type Catalogue, nextSequence, readCurrentCatalogue } from '../catalogue.ts';
import { union } from '../device-state.ts';
import { MANIFEST, RECORD, writeDocument } from '../documents.ts';
import { keyIdOf, sequenceOf } from '../format/epoch.ts';
import { sizeOf } from '../format/manifest.ts';
import { encodeRoot } from '../format/parts.ts';
import { ACCEPTED_MAX, encodeRecord } from '../format/record.ts';
import { Inventory } from '../inventory.ts';
import { checkKeyIfTurnedOff, refuseReplacedKey } from '../key-check.ts';
import type { Descent, Published } from '../lineage/descent.ts';
import { withEarlierDays } from '../lineage/links.ts';
import { describeSharing } from '../prune/shared-packs.ts';
import { type Listing, type Session, subjectOf } from '../session.ts';
import {
  allowsBlockFormat,
  keepOldReleasesStopped,
  oldReleaseMsIn,
  stopOldReleases,
} from './old-releases.ts';
import type { Uploaded } from './upload.ts';

interface Draft extends Uploaded {
  readonly atStart: Catalogue;
  readonly descent: Descent;
  readonly usesBlockFormat: boolean;
  readonly repack: boolean;
  readonly sweptDays: number | undefined;
}

/**
 * Publishes a snapshot, under a new id on each call.
 * @returns undefined if a prune has removed, or may remove, something that the snapshot needs, or if a release that
 *   cannot read its chunks has made a backup meanwhile
 */
export async function publish(session: Session, draft: Draft): Promise<Published | undefined> {
  const { state, activity, clock } = session.setup;
  const { manifest, root, atStart } = draft;
  // Read the catalogue again for a fresh sequence number. A slow backup that kept the number from its start
  // would look old, and be pruned first.
  const catalogue = await readCurrentCatalogue(session, atStart.inventory);
  const { keys } = catalogue;
  // Another device may have deleted all backups during the upload.
  await checkKeyIfTurnedOff(session, catalogue);
  if (draft.usesBlockFormat && !allowsBlockFormat(catalogue, clock())) return undefined;
  const judged = await draft.descent.judge(catalogue, draft);
  const { lineage, gone } = judged;
  if (draft.usesBlockFormat) await stopOldReleases(session, catalogue);
  // When repacking, choose a sequence number above the manifests of interrupted backups too. Their packs are
  // kept until a prune's floor is above those manifests.
  const passed = draft.repack
    ? [...catalogue.manifests.keys()].filter((other) => keys.current.hasMade(other))
    : [];
  const id = keys.current.newId(
    Math.max(nextSequence(catalogue), ...passed.map((other) => sequenceOf(other) + 1)),
  );
  const digest = await writeDocument(session, MANIFEST, id, encodeRoot(root));

  // List the packs and intents after writing the manifest. A prune whose intent is not listed here will see
  // the manifest.
  const inventory = await Inventory.read(session);
  if (![manifest.chunks, root.chunks].every((rows) => rows.every((chunk) => inventory.isUsable(chunk)))) {
    await session.discard('manifests', id);
    return undefined;
  }
  const acceptedAtStart = new Set(acceptedIn(atStart));
  const timeMs = clock();
  const record = encodeRecord({
    timeMs,
    ...sizeOf(manifest),
    manifest: digest,
    earlier: keys.epochs.slice(1).map(({ secret }) => idFromBytes(secret.reveal())),
    accepted: acceptedIn(catalogue).filter((accepted) => acceptedAtStart.has(accepted)),
    lineage: {
      ...lineage,
      continues: withEarlierDays(catalogue, lineage, timeMs),
      ...describeSharing(atStart),
      oldReleaseMs: oldReleaseMsIn(catalogue, timeMs),
    },
  });
  await refuseReplacedKey(session);
  // Update the device's state first, because the record may arrive even if this call never learns of it.
  await judged.beforeRecord();
  const ownDigest = await writeDocument(session, RECORD, id, record).catch(async (error) => {
    // The storage is full, so the record will never arrive. Discard the manifest, which would keep a prune
    // from making room.
    if (error instanceof HoldfastError && error.code === 'disk-full') await session.discard('manifests', id);
    throw error;
  });
  await state.update(({ seen }) => ({ own: ownDigest, seen: union(seen, [id]) }));
  const [records, manifests, floors] = await Promise.all([
    session.list('snapshots'),
    session.list('manifests'),
    session.list('floors'),
  ]);
  if (!(await isSafe(session, id, { records, manifests, floors }))) return undefined;
  if (draft.usesBlockFormat) await keepOldReleasesStopped(session, catalogue, records);
  await activity.update(() => ({ isCompacting: false, unmarkedSource: undefined, sources: undefined }));
  return { id, lineage, gone, catalogue: { ...catalogue, inventory } };
}

/**
 * Tells whether a new snapshot has escaped concurrent prunes. A prune deletes the manifests below its floor
 * that have no record. A prune whose floor is not listed here will see the record.
 * @throws `storage-unfaithful` if the storage does not show the snapshot
 */
async function isSafe(
  session: Session,
  id: string,
  { records, manifests, floors }: Record<'records' | 'manifests' | 'floors', Listing>,
): Promise<boolean> {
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

/** Returns the digests of the trusted records under earlier keys. */
const acceptedIn = ({ entries, keys }: Catalogue): Id[] =>
  entries
    .flatMap(({ id, status, record }) =>
      record && status === 'ok' && !keys.isCurrent(id) ? [record.digest] : [],
    )
    .slice(0, ACCEPTED_MAX);
