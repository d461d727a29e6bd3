/**
 * The app that the benchmark times, from its start to its exit: `app.ts backup|prune|restore STORAGE FOLDER`.
 * It prints what it has used.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileItem, folderStorage, restoreToFolder } from '../../../src/client/history/node/index.ts';
import { type Item, openHistory } from '../../../src/client/history/node/main.ts';
import { fileStorage } from '../../../src/client/node/files.ts';

export interface Usage {
  readonly requests: number;
  readonly uploadedBytes: number;
  /** The peak, above the process before its first call. */
  readonly memoryMiB: number;
}

const [command, place = '', folder = ''] = process.argv.slice(2);
const used = { requests: 0, uploadedBytes: 0 };

function counted<A extends unknown[], R>(request: (...given: A) => R): (...given: A) => R {
  return (...given) => {
    used.requests += 1;
    return request(...given);
  };
}

/** `fileItem` asks the file system what has changed, as restic does. */
function* items(): Generator<Item> {
  yield fileItem('messages.db', join(folder, 'messages.db'), { inPlace: true });
  for (const name of readdirSync(join(folder, 'media'))) {
    const path = join(folder, 'media', name);
    yield fileItem(`media/${name}`, path, { version: '1' });
  }
}

const mebibytes = (field: string): number =>
  Number(new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) / 1024;

const disk = folderStorage(place);
const storage = {
  ...disk,
  put: counted(disk.put),
  get: counted(disk.get),
  list: counted(disk.list),
  delete: counted(disk.delete),
};
// A restore is on a new device.
const device = command === 'restore' ? {} : { state: fileStorage('device'), cache: folderStorage('device') };
const history = openHistory({ ...device, storage, format: 2, key: '42'.repeat(32) });
const idleMiB = mebibytes('VmRSS');
if (command === 'backup') used.uploadedBytes = (await history.backup(items())).uploadedBytes;
else if (command === 'prune') await history.prune({ keep: 7 });
else await restoreToFolder(await history.open(), folder);
console.log(JSON.stringify({ ...used, memoryMiB: Math.round(mebibytes('VmHWM') - idleMiB) } satisfies Usage));
