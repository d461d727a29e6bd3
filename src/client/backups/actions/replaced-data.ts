/** Uploads the data that a restore has replaced, as a snapshot that is not listed as a device's backup. */
import { fail } from '#protocol/base';
import { union } from '../../history/device-state.ts';
import { itemOfFile } from '../../history/files/file-item.ts';
import { FileList } from '../../history/files/list-files.ts';
import { LOG_SUFFIXES } from '../../history/files/restore-files.ts';
import type { Item } from '../../history/types.ts';
import type { Call } from '../call.ts';
import { asideFoldersOf, asideMainOf, hasBrokenLink, removeAside } from '../local/aside.ts';
import { unsealKey } from '../local/database-key.ts';
import type { Remote } from '../remote/remote.ts';
import { hasCode } from '../state/problems.ts';
import { type Aside, filesToReplace, matcherOf } from '../state/record.ts';
import { prune, writePins } from './maintenance.ts';
import { itemsOfFolder, policyOf } from './snapshot.ts';

async function movedItemsOf(call: Call, { id }: Aside): Promise<Item[]> {
  const { files, layout, database, control, options } = call;
  const main = asideMainOf(call, id);
  const items: Item[] = ['', ...LOG_SUFFIXES]
    .filter((suffix) => files.find(main + suffix))
    .map((suffix) => ({
      ...itemOfFile(files, layout.main.name + suffix, main + suffix),
      inPlace: database !== undefined,
    }));
  if (hasBrokenLink(call)) fail('device-storage', 'a linked folder is missing, and may have replaced files');
  for (const folder of asideFoldersOf(call, id))
    for await (const item of new FileList(files, control).itemsIn(folder, {
      compress: options.compressFiles ?? true,
    }))
      items.push(item);
  return items;
}

/** @returns whether the device's earlier backup stays listed until the restored data is backed up */
async function upload(call: Call, remote: Remote, aside: Aside): Promise<boolean> {
  const moved = await movedItemsOf(call, aside);
  const waiting = filesToReplace(call.record, aside.id);
  // The other files stay on the device, and the next backup uploads them.
  const { items: present } = await itemsOfFolder(call, (name) => waiting.has(name));
  const isDeleted = matcherOf(aside.deleted);
  let endsBackup = false;
  const policy = policyOf(call, remote, { ...aside, key: await unsealKey(call, aside) });
  const { id, skipped } = await remote.backUp(
    [...new Map([...present, ...moved].map((item) => [item.name, item])).values()],
    {
      ...{ ...call.during('replaced-data'), marks: aside.marks, skipUnreadable: true },
      policy: {
        ...policy,
        replacedBy: { mark: aside.restoredMark },
        restoredFrom: aside.restoredFrom,
        isDeleted: (name) => policy.isDeleted(name) || isDeleted(name),
        onPublished({ lineage }) {
          endsBackup = Boolean(lineage.replaced?.ids.length);
        },
      },
    },
  );
  const unsaved = new Set(skipped.map(({ name }) => name));
  await call.update(({ unpinned, awaited }) => ({
    unpinned: union(unpinned, [id]),
    // A file that could not be uploaded must not be overwritten.
    awaited: awaited.map((group) => ({
      ...group,
      files: group.files.map((file) => (unsaved.has(file.name) ? { ...file, overwrites: undefined } : file)),
    })),
  }));
  const unreadable = moved.find(({ name }) => unsaved.has(name));
  if (unreadable) fail('device-storage', `the replaced ${unreadable.name} cannot be read`);
  await writePins(call, remote);
  await removeAside(call, aside.id);
  return endsBackup;
}

/** Adds the size of the replaced data to the call's progress total. */
export function expectReplaced(call: Call): void {
  const sizes = call.record.aside.map(({ id }) => call.files.find(asideMainOf(call, id))?.bytes ?? 1);
  call.progress.expect(
    'replaced-data',
    sizes.reduce((sum, bytes) => sum + bytes, 0),
  );
}

/**
 * Uploads all replaced data, and deletes it from the device. If the quota is full, the data stays on the device.
 * @returns whether the device's earlier backup stays listed until the restored data is backed up
 */
export async function saveReplaced(call: Call): Promise<boolean> {
  if (call.record.aside.length === 0) return false;
  const remote = await call.remoteForBackup();
  let endsBackup = false;
  try {
    for (const aside of call.record.aside) endsBackup = (await upload(call, remote, aside)) || endsBackup;
  } catch (error) {
    // Delete the partial upload, so that it does not take the space needed for new messages.
    if (hasCode(error, 'disk-full')) await prune(call, remote, { dropUnfinished: true });
    throw error;
  }
  return endsBackup;
}
