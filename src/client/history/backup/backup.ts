/** A backup: it uploads and publishes, and begins again if a prune came between the two (docs/spec/history.md). */
import { fail } from '#protocol/base';
import { type Catalogue, describeEntry, missingIn, readCurrentCatalogue, sweepCache } from '../catalogue.ts';
import { isCheckDue } from '../check-progress.ts';
import { isObjectId } from '../format/epoch.ts';
import type { Manifest } from '../format/manifest.ts';
import { isLockedOut, requireCurrentKey } from '../key-check.ts';
import type { Session } from '../session.ts';
import type { BackedUp, BackupOptions, Item } from '../types.ts';
import { UnmarkedRules } from '../unmarked/index.ts';
import { Checkpoints } from './checkpoints.ts';
import { collect, withFilesOfFolders } from './items.ts';
import { type Published, publish } from './publish.ts';
import { findReusable, type Reusable } from './reuse.ts';
import { Upload, type Uploaded } from './upload.ts';

const TRIES = 4;

export async function backUp(
  session: Session,
  given: Iterable<Item> | AsyncIterable<Item>,
  { skipUnreadable = false, replaces = [] }: BackupOptions = {},
): Promise<BackedUp> {
  if (!Array.isArray(replaces) || !replaces.every(isObjectId))
    fail('malformed', '"replaces" must be a list of ids of snapshots');
  const unmarked = new UnmarkedRules(session, (await session.setup.activity.read()).sources);
  const keyChecked = await requireCurrentKey(session);
  const lockedOut = keyChecked && (await isLockedOut(session));
  let items = await collect(given, session.setup.format);
  session.advance('total', items.size);
  await session.setup.activity.update(() => ({ abandoned: [] }));

  let lastTry: Manifest | undefined;
  for (let tries = 0; tries < TRIES; tries += 1) {
    const atStart = await readCurrentCatalogue(session);
    const checkpoints = new Checkpoints(session, atStart);
    const reusable = await findReusable(session, atStart, lastTry ?? (await checkpoints.load()), unmarked);
    if ([...items.values()].some(({ mayBeFolder }) => mayBeFolder)) {
      const { size } = items;
      items = await collect(withFilesOfFolders(items, reusable.lastCopies()), session.setup.format);
      session.advance('total', items.size - size);
    }
    session.droppedBytes = droppedBytes(atStart, reusable, items);
    const upload = new Upload(session, atStart, reusable);
    try {
      const uploaded = await upload.run(items, checkpoints, skipUnreadable);
      lastTry = uploaded.manifest;
      const checkDue = await isCheckDue(session, atStart, uploaded.manifest);
      const published = await session.withRetries(() =>
        publish(session, { ...uploaded, atStart, bases: reusable.bases, replaces, unmarked }),
      );
      if (published === undefined) continue;
      await checkpoints.discard();
      await sweepCache(
        session,
        published.catalogue,
        (id) => id === published.id || published.catalogue.manifests.has(id),
      );
      const { uploadedBytes } = session.progress;
      return {
        ...describe(published, uploaded),
        keyChecked,
        lockedOut,
        checkDue,
        missing: missingIn(atStart),
        uploadedBytes,
      };
    } catch (error) {
      if (!session.signal?.aborted)
        await session.setup.activity.update(() => ({ abandoned: upload.unneeded }));
      throw error;
    }
  }
  return fail(
    'storage-unfaithful',
    `${TRIES} times, the storage did not list or keep the packs of this backup`,
  );
}

function describe({ id, isDefault, rivals, catalogue }: Published, { skipped }: Uploaded) {
  const infos = catalogue.entries
    .filter((entry) => rivals.includes(entry.id))
    .map((entry) => describeEntry(catalogue, entry));
  return {
    id,
    isDefault,
    skipped,
    rivals: isDefault ? infos.map((info) => ({ ...info, isDefault: false, isRival: true })) : infos,
  };
}

/** The size of the items that the person has deleted, and of the packs that are being compacted. */
function droppedBytes(
  { inventory }: Catalogue,
  { base, sparse }: Reusable,
  items: ReadonlyMap<string, Item>,
): number {
  let total = 0;
  for (const { name, bytes } of base?.items.values() ?? []) if (!items.has(name)) total += bytes;
  for (const pack of sparse) total += inventory.packs.get(pack) ?? 0;
  return total;
}
