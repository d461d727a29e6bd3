/** Downloads the awaited files: those that a restore has not delivered yet. */
import { type Placement, REFUSED, restoreFiles } from '../../history/files/restore-files.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { stampOfFile } from '../local/app-data.ts';
import { moveFileAside } from '../local/aside.ts';
import { withDeliveryJournal } from '../local/delivered.ts';
import { databaseOf } from '../local/layout.ts';
import { removePartialFiles } from '../local/settle.ts';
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
  refused: ReadonlySet<string>,
): AwaitedFiles => ({
  ...group,
  files: group.files.map((file) => {
    const stamp = stampOfFile(context, file.name);
    return {
      ...file,
      isBlocked: stamp !== undefined && stamp !== file.overwrites,
      isRefused: refused.has(file.name),
    };
  }),
  hasEnded: true,
});

/** Adds the size of the awaited files to the call's progress total. */
export function expectAwaited({ progress, record }: BackupsContext): void {
  progress.expect('files', bytesOf(record.awaited.flatMap(({ files, hasEnded }) => (hasEnded ? [] : files))));
}

/** Lists a snapshot's ordinary files, which are restored into the folder as they are. */
export function plainFilesOf({ layout }: BackupsContext, { items, info }: Snapshot): AwaitedFile[] {
  const mainName = layout.mainNameIn(info);
  return items
    .filter(({ name }) => databaseOf(name) !== mainName && layout.isPlainFile(layout.pathOf(name)))
    .map(({ name, bytes }) => ({ name, bytes }));
}

/** @param refused gets the names of the files that this device cannot hold */
async function deliverFrom(
  context: BackupsContext,
  snapshot: Snapshot,
  groups: readonly AwaitedFiles[],
  refused: Set<string>,
): Promise<void> {
  const byName = new Map<string, AwaitedFile>();
  const groupOf = new Map<string, AwaitedFiles>();
  for (const group of groups)
    for (const file of group.files) {
      byName.set(file.name, file);
      groupOf.set(file.name, group);
    }
  const { files, layout } = context;
  const placement: Omit<Placement, 'onPlaced'> = {
    isWanted: (name) => !context.isDeleted(name),
    mayOverwrite: (name, { bytes, stamp }) => bytes === 0 || stamp === byName.get(name)?.overwrites,
    onOverwrite: (name) => moveFileAside(context, name, groupOf.get(name)?.asideId),
  };
  const needed = new Set([...byName.keys()].map((name) => layout.volumeOf(name)));
  for (const volume of layout.volumes.filter((name) => needed.has(name)))
    await withDeliveryJournal(context, async (onPlaced) => {
      const { failed } = await restoreFiles(files, snapshot, layout.folder, {
        ...context.during('files'),
        // Compare the size too, because another snapshot may have another file under this name.
        only: ({ name, bytes }) => byName.get(name)?.bytes === bytes && layout.volumeOf(name) === volume,
        within: volume,
        // Leave room for the copy of the database that each backup makes.
        spareBytes: volume === layout.mainVolume ? (files.find(layout.main.path)?.bytes ?? 0) : 0,
        placement: { ...placement, onPlaced },
      });
      for (const { name, why } of failed) if (why.startsWith(REFUSED)) refused.add(name);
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
    withoutAwaited(record, (name) => layout.isPartOfMain(layout.pathOf(name))),
  );
  const ids = new Set(
    context.record.awaited.filter(({ hasEnded }) => !hasEnded).map(({ snapshot }) => snapshot),
  );
  for (const id of ids) {
    const refused = new Set<string>();
    for await (const snapshot of snapshotsFor(context, id)) {
      await deliverFrom(context, snapshot, awaitedFrom(context, id), refused);
      if (awaitedFrom(context, id).length === 0) break;
    }
    await context.update(({ awaited }) => ({
      awaited: awaited.map((group) => (isOpen(id)(group) ? asEnded(context, group, refused) : group)),
    }));
    removePartialFiles(context);
  }
  context.progress.finish('files');
}
