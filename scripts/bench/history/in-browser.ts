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
import { serverOf, startApp, urlOf } from '../../../test/client/browser/server.ts';
import { storageAt } from '../../../test/client/browser/storage.ts';
import { launchBareChromium } from '../../pages/devtools.ts';
import { closing, temporaryFolder } from '../cleanup.ts';
import { timed } from '../interfaces/job.ts';
import { residentMiB } from '../proc.ts';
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

async function emptyStorage(origin: string): Promise<void> {
  const storage = storageAt(origin);
  for (const prefix of ['snapshots/', 'manifests/', 'packs/'])
    for (const { name } of await storage.list(prefix, {})) await storage.delete(name, {});
}

/** Restores Node's backup, adds a day, and then backs all of it up into an emptied storage. */
async function inWorker(origin: string, key: string): Promise<Times & { readonly grownMiB: number }> {
  await using browser = await launchBareChromium();
  const design = { kind: 'opfs-sahpool' } as const;
  const app = await startApp(await browser.open(urlOf(origin, design)), design);
  await app.unlock(key);
  const renderers = await browser.rendererIds();
  const memoryMiB = (): number => renderers.reduce((sum, id) => sum + residentMiB(id), 0);
  const samplesMiB = [memoryMiB()];
  using _sampling = setInterval(() => samplesMiB.push(memoryMiB()), 100);

  const restore = await timeOf(() => app.restore());
  // The first backup after a restore reads all files again.
  await app.backUp();
  await app.sql(A_DAY);
  const day = await timeOf(() => app.backUp());
  await emptyStorage(origin);
  const first = await timeOf(() => app.backUp());
  return { first, day, restore, grownMiB: Math.max(...samplesMiB) - Number(samplesMiB[0]) };
}

const WATCH_PAUSES = `{
  let lastMs = performance.now();
  globalThis.pauseMs = 0;
  setInterval(() => {
    pauseMs = Math.max(pauseMs, performance.now() - lastMs);
    lastMs = performance.now();
  }, 5);
}`;

/** Restores and backs up the same data as plain files, without a worker. @returns the page's longest pause */
async function pauseOfPageMs(origin: string, key: string): Promise<number> {
  await using browser = await launchBareChromium();
  const design = { kind: 'files' } as const;
  const app = await startApp(await browser.open(urlOf(origin, design)), design);
  await app.unlock(key);
  await app.page.evaluate(WATCH_PAUSES);
  await timeOf(() => app.restore());
  await emptyStorage(origin);
  await timeOf(() => app.backUp());
  return Math.round(await app.page.evaluate<number>('pauseMs'));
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
    const { grownMiB, ...chromium } = await inWorker(origin, key);
    const ofNode = (step: keyof Times): number => round(chromium[step] / node[step]);
    const ratios = {
      firstOfNode: ofNode('first'),
      dayOfNode: ofNode('day'),
      restoreOfNode: ofNode('restore'),
    };
    const pauseMs = await pauseOfPageMs(origin, key);
    report('backups-in-browser', { megabytes, node, chromium, ...ratios, grownMiB, pauseMs });
    await close();
    await remove();
  }
}
