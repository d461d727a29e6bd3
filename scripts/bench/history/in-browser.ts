/** Times `Backups` in Chromium beside Node, with the same data and the same storage on loopback. */
import { once } from 'node:events';
import { renameSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import {
  folderStorage,
  openBackups,
  sqliteDatabase,
} from '../../../src/client/platforms/node/history/index.ts';
import { openBackupAccount } from '../../../src/client/platforms/node/main.ts';
import { openTab, serverOf } from '../../../test/client/browser/server.ts';
import { storageAt } from '../../../test/client/browser/storage.ts';
import { launchBrowser } from '../../pages/browser.ts';
import { closing, temporaryFolder } from '../cleanup.ts';
import { timed } from '../interfaces/job.ts';
import { report, round } from '../report.ts';
import { generate } from './messenger-data.ts';

/** A tenth of each size is the database. */
const sizeOf = (megabytes: number) => ({
  messages: 450 * megabytes,
  files: 4.5 * megabytes,
  meanFileBytes: 200e3,
});
const A_DAY = `INSERT INTO messages (guid, chat, sent, body)
  SELECT hex(randomblob(18)), id % 20, unixepoch(), body FROM messages LIMIT 200`;

type Result = Promise<{ readonly kind: string; readonly message: string }>;
/** In seconds. */
type Times = Record<'first' | 'day' | 'restore', number>;

async function timeOf(call: () => Result): Promise<number> {
  const ms = await timed(async () => {
    const { kind, message } = await call();
    if (kind !== 'done') throw new Error(message);
  });
  return round(ms / 1000);
}

function deviceInNode(home: string, origin: string) {
  const account = openBackupAccount({
    userId: 'dana',
    remote: storageAt(origin),
    stateFolder: join(home, 'state'),
  });
  const path = join(home, 'data/notes.db');
  let connection: DatabaseSync;
  const database = sqliteDatabase(path, () => (connection = new DatabaseSync(path)));
  const backups = openBackups({ account, folder: join(home, 'data'), database });
  return { account, backups, addDay: () => connection.exec(A_DAY) };
}

async function inNode(folder: string, origin: string): Promise<Times & { readonly key: string }> {
  const device = deviceInNode(join(folder, 'first'), origin);
  const next = deviceInNode(join(folder, 'next'), origin);
  const key = device.account.newPrintedKey();
  await device.account.turnOn({ printedKey: key });
  const first = await timeOf(() => device.backups.backUp());
  device.addDay();
  const day = await timeOf(() => device.backups.backUp());
  await next.account.unlock({ key });
  return { key, first, day, restore: await timeOf(() => next.backups.restore()) };
}

/** Restores Node's backup, adds a day, and then backs all of it up into an emptied storage. */
async function inChromium(folder: string, origin: string, key: string): Promise<Times> {
  const profile = await launchBrowser(join(folder, 'profile'));
  const close = closing(() => profile.close());
  const tab = await openTab(await profile.newPage(), origin, { kind: 'opfs-sahpool' });
  await tab.unlock(key);
  const restore = await timeOf(() => tab.restore());
  // The first backup after a restore reads all files again.
  await tab.backUp();
  await tab.sql(A_DAY);
  const day = await timeOf(() => tab.backUp());
  const storage = storageAt(origin);
  for (const prefix of ['snapshots/', 'manifests/', 'packs/'])
    for (const { name } of await storage.list(prefix, {})) await storage.delete(name, {});
  const first = await timeOf(() => tab.backUp());
  await close();
  return { first, day, restore };
}

export async function backupsInBrowser(quick: boolean): Promise<void> {
  for (const megabytes of quick ? [60] : [60, 600]) {
    const { folder, remove } = temporaryFolder();
    const data = join(folder, 'first/data');
    generate(data, sizeOf(megabytes));
    renameSync(join(data, 'messages.db'), join(data, 'notes.db'));
    const server = serverOf(folderStorage(join(folder, 'bucket'))).listen(0, '127.0.0.1');
    const close = closing(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { key, ...node } = await inNode(folder, origin);
    const chromium = await inChromium(folder, origin, key);
    const ofNode = (step: keyof Times): number => round(chromium[step] / node[step]);
    const ratios = { first: ofNode('first'), day: ofNode('day'), restore: ofNode('restore') };
    report('backups-in-browser', { megabytes, node, chromium, ratios });
    await close();
    await remove();
  }
}
