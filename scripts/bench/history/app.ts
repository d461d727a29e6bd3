/**
 * The app that the benchmark times, from its start to its exit: `app.ts backup|restore STORAGE FOLDER`.
 * The storage is a folder, or the address of the app's server.
 * It prints what it has used. Its account is unlocked already. Its login fails at once, so it sends no request to a fleet.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { DatabaseSync } from 'node:sqlite';
import {
  folderStorage,
  openBackups,
  sqliteDatabase,
} from '../../../src/client/platforms/node/history/index.ts';
import { serverStorage } from '../../../src/client/platforms/node/history/main.ts';
import { fileStorage, openBackupAccount } from '../../../src/client/platforms/node/index.ts';

export interface Usage {
  readonly requests: number;
  readonly uploadedBytes: number;
  /** The peak, above the process before its first call. */
  readonly memoryMiB: number;
  /** The longest wait of the event loop, and so of the app's writes. */
  readonly stallMs: number;
}

const [command, place = '', folder = ''] = process.argv.slice(2);
const used = { requests: 0, uploadedBytes: 0 };

function counted<A extends unknown[], R>(request: (...given: A) => R): (...given: A) => R {
  return (...given) => {
    used.requests += 1;
    return request(...given);
  };
}

const mebibytes = (field: string): number =>
  Number(new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) / 1024;

const storage = URL.canParse(place) ? serverStorage({ url: place }) : folderStorage(place);
const put: typeof storage.put = (name, bytes, call) => {
  used.uploadedBytes += bytes.length;
  return storage.put(name, bytes, call);
};
const remote = {
  ...storage,
  put: counted(put),
  get: counted(storage.get),
  list: counted(storage.list),
  delete: counted(storage.delete),
};
const saved = fileStorage('account');
const account = openBackupAccount({
  profile: 'profile.json',
  userId: 'bench',
  login: () => '',
  verifyPerson: () => true,
  storage: saved,
  keyStore: saved,
});
mkdirSync(folder, { recursive: true });
const open = (): DatabaseSync => new DatabaseSync(`${folder}/messages.db`);
const backups = openBackups({
  account,
  remote,
  folder,
  // A restore is on a new device.
  stateFolder: command === 'restore' ? `${folder}.state` : 'device',
  database: sqliteDatabase(open(), open),
});
const delays = monitorEventLoopDelay({ resolution: 5 });
delays.enable();
const idleMiB = mebibytes('VmRSS');
const { kind, message } = await (command === 'backup' ? backups.backUp() : backups.restore());
if (kind !== 'done') throw new Error(message);
const memoryMiB = Math.round(mebibytes('VmHWM') - idleMiB);
console.log(JSON.stringify({ ...used, memoryMiB, stallMs: Math.round(delays.max / 1e6) } satisfies Usage));
