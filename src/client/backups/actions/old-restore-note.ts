/** Migrates a restore that the sample apps of release 0.7 began. They recorded it in a file next to the data. */
import { union } from '../../history/device-state.ts';
import { ID_LENGTH, isObjectId } from '../../history/format/epoch.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { BackupsContext } from '../context.ts';
import { hasData, sizeOfFile } from '../local/app-data.ts';
import { readAscii } from '../local/text-files.ts';
import { findSource, openSource } from '../remote/sources.ts';
import { refuse } from '../state/problems.ts';
import { withAwaited } from '../state/record.ts';
import { plainFilesOf } from './deliver.ts';

const NOTE = 'restoring';
const HAS_DATABASE = ' database';

/**
 * Reads the file in which a sample app of release 0.7 recorded its restore.
 * @returns undefined if there is none, or if the app has a file of its own with this name
 */
export async function readOldNote({ files, layout }: BackupsContext) {
  const path = layout.pathOf(NOTE);
  if ((files.find(path)?.bytes ?? 0) > ID_LENGTH + HAS_DATABASE.length) return undefined;
  const text = await readAscii(files, path);
  const id = text.slice(0, ID_LENGTH);
  return isObjectId(id) ? { id, hasDatabase: text === id + HAS_DATABASE } : undefined;
}

/**
 * Tells whether the device's database is that of this snapshot. The sample may have been killed between
 * placing the database and noting that.
 */
async function isDatabaseOf(
  { files, layout, control }: BackupsContext,
  snapshot: Snapshot,
): Promise<boolean> {
  const { name, path } = layout.main;
  const { bytes } = files.stat(path);
  const hasSize = snapshot.items.some((item) => item.name === name && item.bytes === bytes);
  return hasSize && (await snapshot.compare(name, files.read(path), control)) === bytes;
}

/**
 * Moves release 0.7's restore note into the `BackupRecord`, and deletes the file. If its snapshot is gone, the next
 * backup asks about the files that the device lacks.
 */
export async function adoptOldNote(context: BackupsContext): Promise<void> {
  const note = await readOldNote(context);
  if (note === undefined) return;
  const { id, hasDatabase } = note;
  if (!(await hasData(context))) await context.update(() => ({ chosen: id }));
  else {
    const source = await findSource(context, id);
    if (!source && context.account.state.screen !== 'on') refuse('no-key', 'Unlock your backups first.');
    const snapshot = source && (await openSource(context, source));
    if (snapshot && (hasDatabase || (await isDatabaseOf(context, snapshot)))) {
      const files = plainFilesOf(context, snapshot).filter(
        ({ name }) => sizeOfFile(context, name) === undefined && !context.isDeleted(name),
      );
      await context.update((record) => ({
        ...withAwaited(record, [{ snapshot: id, files }]),
        unpinned: union(record.unpinned, [id]),
        source: snapshot.info,
      }));
    }
  }
  context.files.remove(context.layout.pathOf(NOTE));
}
