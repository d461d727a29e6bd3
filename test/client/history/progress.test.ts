/**
 * Tests that a history makes progress in short background runs, through transient failures and on a broken
 * device, and that its results warn of risks.
 */
import '../fast-crypto.ts';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type HistoryStorage, memoryStorage } from '../../../src/client/history.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { useCheapKdf } from '../../cheap-kdf.ts';
import {
  absent,
  contentOf,
  database,
  type Given,
  KEY,
  MIB,
  NEW_KEY,
  photo,
  photos,
  restored,
  Site,
} from './site.ts';

/** 30 seconds at 500 kbit/s, which uploads and downloads share. */
const TURN_BYTES = 1_875_000;

it.each<[string, (turn: number) => Given[]]>([
  ['photos', () => photos(40, 300_000)],
  ['a video', () => [photo(1, 12 * MIB)]],
  ['small files', () => photos(3000, 1500)],
  ['a database that changes', (turn) => [database(600 + turn), ...photos(4, MIB)]],
])(
  'a backup of %s finishes in short background runs, and wastes at most half of what it sends',
  async (_, itemsAt) => {
    const site = new Site();
    const device = { state: memoryTexts(), cache: memoryStorage() } as const;
    let sent = 0;
    for (let turn = 0; turn < 20; turn += 1) {
      const controller = new AbortController();
      let left = TURN_BYTES;
      /** Whatever is in flight when the run ends is lost. */
      const transfer = async (bytes: number): Promise<void> => {
        left -= bytes;
        await new Promise(setImmediate);
        if (left < 0) controller.abort();
        controller.signal.throwIfAborted();
      };
      const storage: HistoryStorage = {
        ...site.storage,
        get: (name, range, call) => transfer(range.length).then(() => site.storage.get(name, range, call)),
        put(name, bytes, call) {
          sent += Math.max(0, Math.min(left, bytes.length));
          return transfer(bytes.length).then(() => site.storage.put(name, bytes, call));
        },
      };
      const items = itemsAt(turn);
      await site
        .device({ ...device, storage })
        .backup(items, { signal: controller.signal })
        .catch((error) => expect(error.code).toBe('aborted'));
      if (controller.signal.aborted) continue;
      expect(2 * items.reduce((sum, { data }) => sum + data.length, 0)).toBeGreaterThan(sent);
      return expect(await site.restored()).toEqual(contentOf(items));
    }
    expect.unreachable('the backup never finished');
  },
);

it('backup retries any request whose response is lost, and uploads no object name twice', () => {
  const property = fc.property(
    fc.array(fc.noBias(fc.nat(80)), { minLength: 3, maxLength: 3 }),
    async (failing) => {
      const site = new Site();
      let count = 0;
      const answer = <T>(result: T) =>
        failing.includes(count++) ? Promise.reject(new Error('lost')) : result;
      const repeated: string[] = [];
      const storage: HistoryStorage = {
        get: (...given) => site.storage.get(...given).then(answer),
        list: (...given) => site.storage.list(...given).then(answer),
        delete: (...given) => site.storage.delete(...given).then(answer),
        put(name, bytes, call) {
          if (site.objects.get(name)?.length) repeated.push(name);
          return site.storage.put(name, bytes, call).then(answer);
        },
      };
      const phone = site.device({ storage });
      for (const day of [1, 2]) expect((await phone.backup([database(day), photo(1, 9)])).rivals).toEqual([]);
      await phone.prune({ keep: 1 });
      expect([repeated, await site.restored()]).toEqual([[], contentOf([database(2), photo(1, 9)])]);
    },
  );
  return fc.assert(property, { numRuns: 30 });
});

it('backup compacts packs with few requests', async () => {
  const site = new Site();
  let gets = 0;
  const get: HistoryStorage['get'] = (...given) => site.storage.get(...given).finally(() => gets++);
  const phone = site.device({ storage: { ...site.storage, get } });
  const { id } = await phone.backup(photos(500, 1000));
  const kept = photos(500, 1000).filter((_, at) => at % 5 === 0);
  for (const _ of [1, 2]) await phone.backup(kept.map(absent), { replaces: [id] });
  expect(gets).toBeLessThan(20);
  expect((await phone.prune({ keep: 1 })).freedBytes).toBeGreaterThan(500_000);
});

const broken = () => Promise.reject(new Error('locked'));

it.each([broken, () => '{', () => '{"version":9}'])(
  'a broken device state or cache does not block a restore (%#)',
  async (getItem) => {
    const site = new Site();
    const cache = { put: broken, get: broken, list: broken, delete: broken };
    await site.device({ cache }).backup([photo(1)]);
    const phone = site.device({ cache, state: { getItem, setItem: broken } });
    expect(await restored(await phone.open())).toEqual(contentOf([photo(1)]));
  },
);

it("backup reports checkDue until checks with a budget have found all of a thief's damage", async () => {
  const site = new Site();
  const items = photos(5, 400_000);
  const state = memoryTexts();
  const phone = () => site.device({ state });
  expect((await phone().backup(items)).checkDue).toBe(false);
  for (const name of site.names('packs/').slice(1, -1)) site.flip(name);
  site.keys.unshift(NEW_KEY);
  let rounds = 0;
  while ((await phone().backup(items)).checkDue) {
    expect(++rounds).toBeLessThan(9);
    await site.device().check({
      budgetBytes: 500_000,
      // Each snapshot's list of items comes on top of the budget.
      onProgress: ({ downloadedBytes }) => expect(downloadedBytes).toBeLessThan(600_000 + 70_000 * rounds),
    });
  }
  expect(await site.restored()).toEqual(contentOf(items));
});

it('backup reports lockedOut for a locked passcode, unless there is another recovery method', async () => {
  useCheapKdf();
  const fleet = new MemoryFleet();
  const vault = await fleet.connect('alice');
  const isLockedOut = async () => (await new Site().device({ vault }).backup([])).lockedOut;
  await vault.store('83120465', KEY);
  expect(await isLockedOut()).toBe(false);
  for (let guess = 0; guess < 10; guess += 1) {
    await vault.recover(`71403${guess}`);
    fleet.advance(86_400_000);
  }
  expect(await isLockedOut()).toBe(true);
  await vault.addRecoveryCode(KEY);
  expect(await isLockedOut()).toBe(false);
});
