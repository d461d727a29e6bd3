/** Uploads the data that a restore has replaced, as a snapshot that is not listed as a device's backup. */
import { fail } from '#protocol/base';
import { union } from '../../history/device-state.ts';
import { itemOfFile } from '../../history/files/file-item.ts';
import { FileList } from '../../history/files/list-files.ts';
import { LOG_SUFFIXES } from '../../history/files/restore-files.ts';
import { type VanishedFile, vanishedIn } from '../../history/lineage/vanished.ts';
import type { Item } from '../../history/types.ts';
import type { BackupsContext } from '../context.ts';
import { sizeOfFile } from '../local/app-data.ts';
import { asideFoldersOf, asideMainOf, hasBrokenLink, removeAside } from '../local/aside.ts';
import { unsealKey } from '../local/database-key.ts';
import { databaseOf } from '../local/layout.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { hasCode } from '../state/problems.ts';
import { type AwaitedFile, filesToReplace, matcherOf, type ReplacedData } from '../state/record.ts';
import { prune, writePins } from './maintenance.ts';
import { itemsOfFolder, noteVanished, policyOf } from './snapshot.ts';

async function movedItemsOf(context: BackupsContext, { id }: ReplacedData): Promise<Item[]> {
  const { files, layout, database, control, options } = context;
  const main = asideMainOf(context, id);
  const items: Item[] = ['', ...LOG_SUFFIXES]
    .filter((suffix) => files.find(main + suffix))
    .map((suffix) => ({
      ...itemOfFile(files, layout.main.name + suffix, main + suffix),
      inPlace: database !== undefined,
    }));
  if (hasBrokenLink(context))
    fail('device-storage', 'a linked folder is missing, and may have replaced files');
  for (const folder of asideFoldersOf(context, id))
    for await (const item of new FileList(files, control).itemsIn(folder, {
      compress: options.compressFiles ?? true,
    })) {
      const isDatabase = layout.isDatabase(databaseOf(item.name));
      items.push(
        isDatabase ? { ...itemOfFile(files, item.name, `${folder}/${item.name}`), inPlace: true } : item,
      );
    }
  return items;
}

/** Returns a function that tells whether the restore brings a file of this name and size, or has brought it. */
function restoredFilesTest(context: BackupsContext): (file: VanishedFile) => boolean {
  const awaited = new Map(
    context.record.awaited.flatMap(({ files }) => files.map(({ name, bytes }) => [name, bytes] as const)),
  );
  return ({ name, bytes }) => (awaited.get(name) ?? sizeOfFile(context, name)) === bytes;
}

/** @param unsaved the files that could not be uploaded, and so must not be overwritten by the restore of `aside` */
function noteUploaded(
  context: BackupsContext,
  aside: ReplacedData,
  id: string,
  unsaved: ReadonlySet<string>,
): Promise<void> {
  const protect = (file: AwaitedFile): AwaitedFile =>
    unsaved.has(file.name) ? { ...file, overwrites: undefined } : file;
  return context.update(({ unpinned, awaited }) => ({
    unpinned: union(unpinned, [id]),
    // A later restore saves its own files.
    awaited: awaited.map((group) =>
      group.asideId === aside.id ? { ...group, files: group.files.map(protect) } : group,
    ),
  }));
}

/** @returns whether the device's earlier backup stays listed until the restored data is backed up */
async function upload(context: BackupsContext, remote: RemoteHistory, aside: ReplacedData): Promise<boolean> {
  const moved = await movedItemsOf(context, aside);
  const waiting = filesToReplace(context.record, aside.id);
  // The other files stay on the device, and the next backup uploads them.
  const { items: present } = await itemsOfFolder(context, (name) => waiting.has(name));
  const isDeleted = matcherOf(aside.deleted);
  let endsBackup = false;
  let vanished: readonly VanishedFile[] = [];
  const isMoved = ({ name }: { readonly name: string }): boolean => moved.some((item) => item.name === name);
  const otherDatabases = aside.otherDatabases?.filter(isMoved);
  const policy = policyOf(context, remote, {
    ...aside,
    otherDatabases,
    key: await unsealKey(context, aside),
  });
  // A further database that has stayed on the device keeps its stored copy.
  const stayed = context.layout.databases.slice(1).filter((file) => !isMoved(file));
  const { id, skipped } = await remote.backUp(
    [...new Map([...present, ...moved].map((item) => [item.name, item])).values()],
    {
      ...context.during('replaced-data'),
      marks: aside.marks,
      skipUnreadable: true,
      policy: {
        ...policy,
        awaited: [...policy.awaited, ...stayed.map(({ name }) => name)],
        replacedBy: { mark: aside.restoredMark },
        restoredFrom: aside.restoredFrom,
        isDeleted: (name) => policy.isDeleted(name) || isDeleted(name),
        onPublished({ id: snapshot, lineage }, { manifest }) {
          vanished = vanishedIn(snapshot, [...manifest.items.values()]);
          endsBackup = Boolean(lineage.replaced?.ids.length);
        },
      },
    },
  );
  // The restored data does not descend from this snapshot, so its next backup learns of these files from the record.
  // They need no alert if the backup that has them stays on offer.
  const isRestored = restoredFilesTest(context);
  await noteVanished(
    context,
    endsBackup ? vanished.map((file) => ({ ...file, mayBeBack: isRestored(file) })) : [],
  );
  const unsaved = new Set(skipped.map(({ name }) => name));
  await noteUploaded(context, aside, id, unsaved);
  const unreadable = moved.find(({ name }) => unsaved.has(name));
  if (unreadable) fail('device-storage', `the replaced ${unreadable.name} cannot be read`);
  await writePins(context, remote);
  await removeAside(context, aside.id);
  return endsBackup;
}

/** Adds the size of the replaced data to the call's progress total. */
export function expectReplaced(context: BackupsContext): void {
  const sizes = context.record.aside.map(
    ({ id }) => context.files.find(asideMainOf(context, id))?.bytes ?? 1,
  );
  context.progress.expect(
    'replaced-data',
    sizes.reduce((sum, bytes) => sum + bytes, 0),
  );
}

/**
 * Uploads all replaced data, and deletes it from the device. If the quota is full, the data stays on the device.
 * @returns whether the device's earlier backup stays listed until the restored data is backed up
 */
export async function saveReplaced(context: BackupsContext): Promise<boolean> {
  if (context.record.aside.length === 0) return false;
  const remote = await context.remoteForBackup();
  let endsBackup = false;
  try {
    for (const aside of context.record.aside)
      endsBackup = (await upload(context, remote, aside)) || endsBackup;
  } catch (error) {
    // Delete the partial upload, so that it does not take the space needed for new messages.
    if (hasCode(error, 'disk-full')) await prune(context, remote, { dropUnfinished: true });
    throw error;
  }
  return endsBackup;
}
