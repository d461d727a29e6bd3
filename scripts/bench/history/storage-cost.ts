/** Measures what a user's daily backups cost in requests and downloads, beside the samples of the last release. */
import { randomUUID } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { type HistoryStorage, memoryStorage, type openHistory } from '../../../src/client/history.ts';
import { generateKey, memoryTexts } from '../../../src/client/index.ts';
import { fileItem, openBackups } from '../../../src/client/platforms/node/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { startStore, storeInstalled } from '../../../test/backup/s3/object-store.ts';
import { handlerFor, meteredStorage, type Traffic } from '../../../test/client/history/metered.ts';
import { closing, temporaryFolder } from '../cleanup.ts';
import { lastCheckout } from '../last-release.ts';
import { logProgress, report, round } from '../report.ts';
import { sizeOf } from './main.ts';
import { addDay, generate } from './messenger-data.ts';

/** In dollars, as docs/understand/performance.md assumes. */
const PRICES = { putOrListing: 5 / 1e6, get: 0.4 / 1e6, downloadedByte: 0.09 / 1e9 };
/** From then on, each backup removes a day. */
const FIRST_MEASURED_DAY = 31;
/** So that exactly one weekly check is among them. */
const MEASURED_DAYS = 7;

type Routine = () => Promise<unknown>;

async function todaysRoutine(fleet: MemoryFleet, remote: HistoryStorage, home: string): Promise<Routine> {
  const account = fleet.openBackupAccount('dana');
  await account.turnOn({ passcode: '830947' });
  const backups = openBackups({
    ...{ account, remote, folder: join(home, 'data'), stateFolder: join(home, 'state') },
    database: {
      path: 'messages.db',
      async withConnection(use) {
        using database = new DatabaseSync(join(home, 'data/messages.db'));
        await use((sql) => database.prepare(sql).all());
      },
      whileClosed: (replace) => replace(),
    },
  });
  return async () => {
    const { kind, problem } = await backups.backUp();
    if (kind !== 'done' || problem) throw new Error(problem?.detail ?? kind);
  };
}

/** The steps of that release's manual, with its own code. */
async function lastRoutine(fleet: MemoryFleet, storage: HistoryStorage, home: string): Promise<Routine> {
  const sdk: { openHistory: typeof openHistory } = await import(
    join(lastCheckout(), 'src/client/history/node/main.ts')
  );
  const device = {
    key: generateKey(),
    state: memoryTexts(),
    cache: memoryStorage(),
    clock: () => fleet.nowMs,
  };
  const history = sdk.openHistory({ ...device, storage });
  const marks: string[] = [];
  return async () => {
    const itemOf = (name: string, options: object) => fileItem(name, join(home, 'data', name), options);
    const media = readdirSync(join(home, 'data/media')).map((name) =>
      itemOf(`media/${name}`, { version: '1' }),
    );
    marks.push(randomUUID());
    await history.backup([itemOf('messages.db', { inPlace: true }), ...media], { marks });
    await history.prune({ keep: 7, keepDays: 30 });
    await history.check({ budgetBytes: 10e6 });
  };
}

function yearlyCostOf(before: Traffic, after: Traffic) {
  const daily = (...counters: (keyof Traffic)[]): number =>
    counters.reduce((sum, name) => sum + after[name] - before[name], 0) / MEASURED_DAYS;
  const [putsAndListings, gets, bytes] = [
    daily('puts', 'listings'),
    daily('gets'),
    daily('downBytes', 'listingBytes'),
  ];
  const dollars =
    365 * (putsAndListings * PRICES.putOrListing + gets * PRICES.get + bytes * PRICES.downloadedByte);
  return {
    putsAndListings: round(putsAndListings),
    gets: round(gets),
    upMB: round(daily('upBytes') / 1e6),
    downMB: round(bytes / 1e6),
    dollars: round(dollars),
  };
}

export async function storageCost(quick: boolean): Promise<void> {
  if (!storeInstalled) throw new Error('run scripts/setup.sh --store');
  const { folder, remove } = temporaryFolder();
  const store = await startStore();
  const stop = closing(async () => store[Symbol.asyncDispose]());
  const handler = await handlerFor(store, 'histories', 50e9);
  const fleet = new MemoryFleet();
  generate(join(folder, 'data'), sizeOf(quick));
  const [ours, theirs] = [meteredStorage(handler, 'today'), meteredStorage(handler, 'last')];
  const routines = [
    await todaysRoutine(fleet, ours.storage, folder),
    await lastRoutine(fleet, theirs.storage, folder),
  ];
  async function live(days: number): Promise<void> {
    for (let day = 0; day < days; day += 1) {
      fleet.advance(DAY_MS);
      addDay(join(folder, 'data'));
      for (const routine of routines) await routine();
    }
  }
  logProgress('both back up for a month');
  await live(FIRST_MEASURED_DAY);
  const [oursBefore, theirsBefore] = [{ ...ours.traffic }, { ...theirs.traffic }];
  await live(MEASURED_DAYS);
  const [today, last] = [yearlyCostOf(oursBefore, ours.traffic), yearlyCostOf(theirsBefore, theirs.traffic)];
  report('storage-cost', { today, last, ofLast: round(today.dollars / last.dollars) });
  await stop();
  await remove();
}
