/** Downloads the awaited files: those that a restore has not delivered yet. */
import { IN_USE, type Placement, REFUSED, restoreFiles } from '../../history/files/restore-files.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { stampOfFile } from '../local/app-data.ts';
import { moveFileAside } from '../local/aside.ts';
import { withDeliveryJournal } from '../local/delivered.ts';
import { databaseOf, isSystemFile } from '../local/layout.ts';
import { isInUse, isOpenDatabase } from '../local/open-databases.ts';
import { removePartialFiles } from '../local/settle.ts';
import { hasWholePages } from '../local/sqlite-files.ts';
import { snapshotsFor } from '../remote/sources.ts';
import { type AwaitedFile, type AwaitedFiles, withoutAwaited } from '../state/record.ts';

const isOpen =
  (id: string) =>
  (group: AwaitedFiles): boolean =>
    group.snapshot === id && !group.hasEnded;

const awaitedFrom = ({ record }: BackupsContext, id: string): AwaitedFiles[] =>
  record.awaited.filter(isOpen(id));

const asEnded = (
  context: BackupsContext,
  group: AwaitedFiles,
  reasons: ReadonlyMap<string, string>,
  unlisted: ReadonlySet<string>,
): AwaitedFiles => ({
  ...group,
  files: group.files.map((file) => {
    const stamp = stampOfFile(context, file.name);
    return {
      ...file,
      isBlocked: context.layout.isDatabase(file.name) || (stamp !== undefined && stamp !== file.overwrites),
      isRefused: reasons.get(file.name)?.startsWith(REFUSED) === true,
      isInUse: unlisted.has(file.name),
    };
  }),
  hasEnded: true,
});

/** Returns the names of the undelivered files that belong to open databases which the app has not listed. */
async function unlistedAmong(
  context: BackupsContext,
  reasons: ReadonlyMap<string, string>,
): Promise<Set<string>> {
  const unlisted = new Set<string>();
  for (const [name, why] of reasons) {
    const database = databaseOf(name);
    if (!context.layout.isDatabase(database) && (why === IN_USE || (await isOpenDatabase(context, database))))
      unlisted.add(name);
  }
  return unlisted;
}

/** Adds the size of the awaited files to the call's progress total. */
export function expectAwaited({ progress, record }: BackupsContext): void {
  progress.expect('files', bytesOf(record.awaited.flatMap(({ files, hasEnded }) => (hasEnded ? [] : files))));
}

/** Lists a snapshot's ordinary files, which are restored into the folder as they are. */
export function plainFilesOf(context: BackupsContext, snapshot: Snapshot): AwaitedFile[] {
  const { layout } = context;
  const databases = layout.databases.map((file) => layout.nameIn(snapshot, file));
  // Release 0.9 stored the shared memory of an open database, which SQLite builds anew.
  const isSharedMemory = (name: string): boolean =>
    name.endsWith('-shm') &&
    snapshot.items.some((item) => item.name === databaseOf(name) && hasWholePages(item.bytes));
  return snapshot.items
    .filter(({ name }) => !databases.includes(databaseOf(name)) && layout.isPlainFile(layout.pathOf(name)))
    .filter(({ name }) => !isSharedMemory(name) && !(isSystemFile(name) && stampOfFile(context, name)))
    .map(({ name, bytes }) => ({ name, bytes }));
}

function bytesOfDatabases({ files, layout }: BackupsContext, volume: string): number {
  const onVolume = layout.databases.filter((file) => file.volume === volume);
  return onVolume.reduce((sum, { path }) => sum + (files.find(path)?.bytes ?? 0), 0);
}

/** @param reasons gets, by its name, why each file has failed */
async function deliverFrom(
  context: BackupsContext,
  snapshot: Snapshot,
  groups: readonly AwaitedFiles[],
  reasons: Map<string, string>,
): Promise<void> {
  const byName = new Map<string, AwaitedFile>();
  const groupOf = new Map<string, AwaitedFiles>();
  for (const group of groups)
    for (const file of group.files) {
      byName.set(file.name, file);
      groupOf.set(file.name, group);
    }
  const { files, layout } = context;
  const items = new Map(
    [...byName.values()].flatMap(({ name, item }) => (item ? [[name, item] as const] : [])),
  );
  const source = items.size > 0 ? snapshot.withNames(items) : snapshot;
  const placement: Omit<Placement, 'onPlaced'> = {
    isWanted: (name) => !context.isDeleted(name),
    mayOverwrite: (name, { bytes, stamp }) => bytes === 0 || stamp === byName.get(name)?.overwrites,
    isInUse: (name, there) => isInUse(context, name, there),
    onOverwrite: (name) => moveFileAside(context, name, groupOf.get(name)?.asideId),
  };
  const needed = new Set([...byName.keys()].map((name) => layout.volumeOf(name)));
  for (const volume of layout.volumes.filter((name) => needed.has(name)))
    await withDeliveryJournal(context, async (onPlaced) => {
      const { failed } = await restoreFiles(files, source, layout.folder, {
        ...context.during('files'),
        // Compare the size too, because another snapshot may have another file under this name.
        only: ({ name, bytes }) => byName.get(name)?.bytes === bytes && layout.volumeOf(name) === volume,
        within: volume,
        // Leave room for the copies of the databases that each backup makes.
        spareBytes: bytesOfDatabases(context, volume),
        placement: { ...placement, onPlaced },
      });
      for (const { name, why } of failed) reasons.set(name, why);
    });
}

/**
 * Downloads the awaited files, until each has arrived or turns out to be damaged. After an outage or on a full
 * disk, the remaining files stay awaited.
 */
export async function deliverAwaited(context: BackupsContext): Promise<void> {
  // Behind a link, release 0.9 stored the live database as plain files too. That shows only once it is in place.
  const { layout } = context;
  await context.update((record) =>
    withoutAwaited(record, (name) => layout.databaseWith(layout.pathOf(name)) === layout.main),
  );
  const ids = new Set(
    context.record.awaited.filter(({ hasEnded }) => !hasEnded).map(({ snapshot }) => snapshot),
  );
  for (const id of ids) {
    const reasons = new Map<string, string>();
    for await (const snapshot of snapshotsFor(context, id)) {
      await deliverFrom(context, snapshot, awaitedFrom(context, id), reasons);
      if (awaitedFrom(context, id).length === 0) break;
    }
    const unlisted = await unlistedAmong(context, reasons);
    await context.update(({ awaited }) => ({
      awaited: awaited.map((group) =>
        isOpen(id)(group) ? asEnded(context, group, reasons, unlisted) : group,
      ),
    }));
    removePartialFiles(context);
  }
  context.progress.finish('files');
}
