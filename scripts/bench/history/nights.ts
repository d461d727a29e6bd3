/** Measures what a night's backup and prune move when little has changed: through the handler, to MinIO, and beside restic. */
import { execFile } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { PACK_BYTES } from '../../../src/client/history/format/pack.ts';
import { fileStorage } from '../../../src/client/platforms/node/files.ts';
import { fileItem, folderStorage } from '../../../src/client/platforms/node/history/index.ts';
import { type Item, openHistory } from '../../../src/client/platforms/node/history/main.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { startStore, storeInstalled } from '../../../test/backup/s3/object-store.ts';
import { handlerFor, meteredStorage, type Traffic } from '../../../test/client/history/metered.ts';
import { closing, temporaryFolder } from '../cleanup.ts';
import { logProgress, report, round } from '../report.ts';
import { bytesIn, megabytes } from './main.ts';
import { RESTIC } from './site.ts';

const run = promisify(execFile);
const ITEM_BYTES = 2000;
const NEW_ITEMS = 20;
const RETENTION = { keep: 7, keepDays: 30 };
const CHECK_BYTES = 10e6;

type Night = Traffic & Record<'seconds' | 'resticSeconds' | 'resticBytes', number>;

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}

/** In 256 folders, as apps keep many files. */
function newName(): string {
  const id = randomUUID();
  return `${id.slice(0, 2)}/${id}.jpg`;
}

function addFile(data: string): Item {
  const name = newName();
  mkdirSync(dirname(join(data, name)), { recursive: true });
  writeFileSync(join(data, name), randomBytes(ITEM_BYTES));
  return fileItem(name, join(data, name), { version: '1' });
}

async function measure(bench: string, count: number, measuredNights: number): Promise<void> {
  if (!existsSync(RESTIC) || !storeInstalled) throw new Error('run scripts/setup.sh --restic --store');
  const { folder, remove } = temporaryFolder();
  const store = await startStore();
  const stop = closing(async () => store[Symbol.asyncDispose]());
  const handler = await handlerFor(store, 'histories', 50e9);
  const device = { key: '42'.repeat(32), state: fileStorage(folder), cache: folderStorage(folder) };
  const restic = (...args: string[]) =>
    run(RESTIC, ['--quiet', '--repo', 'restic', '--cache-dir', 'restic-cache', ...args], {
      cwd: folder,
      env: { RESTIC_PASSWORD: 'bench' },
    });
  async function nightOfRestic(): Promise<Pick<Night, 'resticSeconds' | 'resticBytes'>> {
    const before = bytesIn(join(folder, 'restic'));
    let resticSeconds = await secondsOf(() => restic('backup', 'data'));
    const resticBytes = bytesIn(join(folder, 'restic')) - before;
    resticSeconds += await secondsOf(() =>
      restic('forget', '--keep-last', String(RETENTION.keep), '--prune'),
    );
    return { resticSeconds, resticBytes };
  }
  await restic('init');

  const items: Item[] = [];
  const nights: Night[] = [];
  const marks: string[] = [];
  // From then on, each night's prune removes a day.
  const firstMeasured = RETENTION.keepDays + 1;
  for (let night = 0; night < firstMeasured + measuredNights; night += 1) {
    while (items.length < count + night * NEW_ITEMS) items.push(addFile(join(folder, 'data')));
    items.sort((first, second) => (first.name < second.name ? -1 : 1));
    const { storage, traffic } = meteredStorage(handler, 'dana');
    const history = openHistory({ ...device, storage, clock: () => night * DAY_MS });
    marks.push(randomUUID());
    const seconds = await secondsOf(() =>
      history.backup(items, { marks }).then(() => history.prune(RETENTION)),
    );
    logProgress(`night ${night} with ${count} items: ${JSON.stringify(traffic)}`);
    const hasRestic = night >= firstMeasured - RETENTION.keep;
    const beside = hasRestic ? await nightOfRestic() : { resticSeconds: 0, resticBytes: 0 };
    if (night >= firstMeasured) nights.push({ ...traffic, seconds, ...beside });
  }

  const mean = (what: keyof Night): number =>
    nights.reduce((sum, night) => sum + night[what], 0) / nights.length;
  const { storage, traffic } = meteredStorage(handler, 'dana');
  const packs = await storage.list('packs/', {});
  const listedBytesEach = traffic.listingBytes / packs.length;
  const checking = meteredStorage(handler, 'dana');
  await openHistory({ ...device, storage: checking.storage }).check({ budgetBytes: CHECK_BYTES });
  report(bench, {
    items: count,
    upMB: megabytes(mean('upBytes') - NEW_ITEMS * ITEM_BYTES),
    downMB: megabytes(mean('downBytes') + mean('listingBytes')),
    serverCalls: Math.max(...nights.map(({ serverCalls }) => serverCalls)),
    puts: round(mean('puts')),
    listings: round(mean('listings')),
    gets: round(mean('gets')),
    deletes: round(mean('deletes')),
    check: checking.traffic,
    listingsMB: megabytes(mean('listingBytes')),
    listedBytesEach: Math.round(listedBytesEach),
    computedListingsMBFor50GB: megabytes((mean('packListings') * listedBytesEach * 50e9) / PACK_BYTES),
    resticUpMB: megabytes(mean('resticBytes') - NEW_ITEMS * ITEM_BYTES),
    seconds: round(mean('seconds')),
    ofRestic: round(mean('seconds') / mean('resticSeconds')),
  });
  await stop();
  await remove();
}

export const historyNight = (quick: boolean) => measure('history-night', quick ? 500 : 50_000, quick ? 1 : 3);

export const historyNightTenfold = (quick: boolean) =>
  measure('history-night-tenfold', quick ? 5000 : 500_000, quick ? 1 : 3);
