/**
 * Checks the invariants of docs/spec/history.md, while devices with wrong clocks back up, prune and rotate at
 * once.
 */
import { randomUUID } from 'node:crypto';
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterEach, expect, it, vi } from 'vitest';
import { Epoch, Keyring } from '../../../src/client/history/format/epoch.ts';
import type { History, HistoryStorage, StoredObject } from '../../../src/client/history.ts';
import { secretOf } from '../../../src/client/vault/account.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { primitives as ofPhone } from '../embedded/native.ts';
import { Dice, Network } from './network.ts';
import { contentOf, digestOf, type Given, isRecordName, noise, photo, restored, Site } from './site.ts';

const RUNS = process.env['HOLDFAST_LONG'] === '1' ? 3000 : 14;
const STEPS = 9;

/** All are synchronous, as `Network` needs. Node's own decoder of Zstandard is replaced too. */
const primitives = {
  ...ofPhone,
  compressZstd: (data: Uint8Array) => zstdCompressSync(data),
  decompressZstd: (data: Uint8Array) => zstdDecompressSync(data),
};

type Call = 'backup' | 'prune' | 'check' | 'delete';
/** Makes a device behave as if one rule were missing from its code. */
type Fault = (storage: HistoryStorage, call: Call) => Partial<HistoryStorage>;

const scenarios = fc.record({
  seed: fc.noBias(fc.nat()),
  keep: fc.constantFrom(1, 1, 2),
  devices: fc.constantFrom(2, 3),
  retries: fc.boolean(),
  rotates: fc.constantFrom(false, false, true),
});
type Scenario = typeof scenarios extends fc.Arbitrary<infer T> ? T : never;

/** Picks a backup's items from few contents, so that it often needs what a prune is deleting. */
function itemsFor(dice: Dice): Given[] {
  const digits = noise(`db ${dice.below(3)}`, 8200).toString('hex');
  const database = { name: 'db', inPlace: true, data: Buffer.from(digits) };
  return [database, photo(dice.below(3), 100)];
}

class World {
  readonly #site = new Site();
  readonly #scenario: Scenario;
  readonly #dice: Dice;
  readonly #network: Network;
  readonly #fault: Fault | undefined;
  /** The snapshots whose record was stored, in that order. */
  readonly #recorded: string[] = [];
  /** For each manifest, the backups that had returned before its own began. */
  readonly #predecessors = new Map<string, readonly string[]>();
  readonly #returned = new Map<string, Record<string, string>>();
  readonly #deleted = new Set<string>();
  readonly #unique = new Set<string>();
  readonly #names = new Set<string>();
  readonly #checks: Promise<unknown>[] = [];
  readonly #errors: unknown[] = [];

  constructor(scenario: Scenario, fault?: Fault) {
    this.#scenario = scenario;
    this.#fault = fault;
    this.#dice = new Dice(scenario.seed);
    // Seed the random ids. They order simultaneous snapshots, so a scenario repeats only if they do.
    let drawn = 0;
    vi.stubGlobal('crypto', {
      getRandomValues: ({ length }: Uint8Array) =>
        new Uint8Array(noise(`${scenario.seed} ${drawn++}`, length)),
    });
    const { storage } = this.#site;
    const watched: HistoryStorage = {
      ...storage,
      put: (name, bytes, call) => {
        if (bytes.length > 0 && this.#names.has(name)) this.#errors.push(new Error('a name was reused'));
        this.#names.add(name);
        if (isRecordName(name)) this.#recorded.push(name.slice('snapshots/'.length));
        return storage.put(name, bytes, call);
      },
      delete: async (name, call) => {
        await storage.delete(name, call);
        if (/^(packs|snapshots|manifests)/.test(name)) this.#watch(this.#keptSnapshotsRestore());
      },
    };
    this.#network = new Network(watched, this.#dice);
  }

  async run(): Promise<void> {
    for (let device = 0; device < this.#scenario.devices; device += 1) this.#watch(this.#live());
    await this.#network.run();
    await Promise.all(this.#checks);
    if (this.#errors.length > 0) throw this.#errors[0];
    await this.#recovers();
  }

  #watch(work: Promise<unknown>): void {
    this.#checks.push(work.catch((error) => this.#errors.push(error)));
  }

  async #live(): Promise<void> {
    const [site, dice, state] = [this.#site, this.#dice, memoryTexts()];
    let key = site.keys[0]!;
    for (let step = 0; step < STEPS && this.#errors.length === 0; step += 1) {
      if (this.#scenario.rotates && dice.oneIn(8)) site.keys.unshift(digestOf(site.keys[0]!));
      const call = dice.oneIn(10) ? 'check' : dice.oneIn(15) ? 'delete' : step % 2 === 0 ? 'backup' : 'prune';
      const storage = this.#storageFor(call);
      const vault = dice.oneIn(4) && call !== 'delete' ? undefined : site.vault;
      const options = {
        retryDelaysMs: this.#scenario.retries ? [0] : [],
        primitives,
      } as const;
      try {
        await this.#perform(
          call,
          site.device({ ...options, storage, key, state, vault, clock: () => dice.below(9) * 1e12 - 1e12 }),
        );
      } catch (error) {
        const { code, message } = error as { code?: string; message: string };
        if (code === 'superseded' && site.keys.length > 1) key = site.keys[0]!;
        else if (code !== 'unreachable' && !message.includes('did not list or keep')) throw error;
      }
    }
  }

  #storageFor(call: Call): HistoryStorage {
    const connection = this.#network.connect();
    const before = [...this.#returned.keys()];
    const put: HistoryStorage['put'] = (name, ...rest) => {
      if (name.startsWith('manifests/')) this.#predecessors.set(name.slice('manifests/'.length), before);
      return connection.put(name, ...rest);
    };
    const storage = { ...connection, put };
    return { ...storage, ...this.#fault?.(storage, call) };
  }

  async #perform(call: Call, history: History): Promise<void> {
    if (call === 'prune') return void (await history.prune({ keep: this.#scenario.keep }));
    if (call === 'delete') return this.#delete(history);
    if (call === 'check') return expect((await history.check()).damage, 'false alarm').toEqual([]);
    const items = itemsFor(this.#dice);
    // No other backup has this item, so this snapshot may be pruned only if the app names it in `replaces`.
    const isUnique = this.#dice.oneIn(5);
    if (isUnique) items.push(photo(10 + this.#dice.below(60_000), 20_000));
    const replaces = this.#recorded.filter((id) => this.#returned.has(id) && !this.#unique.has(id));
    const { id, missing } = await history.backup(items, { replaces, marks: [randomUUID()] });
    if (isUnique) this.#unique.add(id);
    expect(missing, 'false alarm').toEqual([]);
    this.#returned.set(id, contentOf(items));
    await this.#keptSnapshotsRestore();
  }

  async #delete(history: History): Promise<void> {
    const id = [...this.#returned.keys()][this.#dice.below(this.#returned.size + 1)];
    if (id === undefined) return;
    this.#deleted.add(id);
    await history
      .delete({ id })
      .catch((error) => ['missing', 'not-allowed'].includes(error.code) || Promise.reject(error));
  }

  /**
   * Checks that the kept snapshots restore from a copy of the storage in which all pending deletes of packs
   * have arrived.
   */
  async #keptSnapshotsRestore(): Promise<void> {
    const copy = new Site();
    copy.keys.splice(0, 1, ...this.#site.keys);
    for (const [name, bytes] of this.#site.objects)
      if (!this.#network.doomed.has(name)) copy.objects.set(name, bytes);
    const order = new Keyring(
      Epoch.of(secretOf(copy.keys[0]!)),
      copy.keys.map((key) => Epoch.of(secretOf(key))),
    );
    // A snapshot that appears under a replaced key is untrusted, and so need not be kept as a conflict.
    const rivals = [...this.#unique].filter((id) => order.isCurrent(id));
    const kept = new Set([...order.newestFirst(this.#recorded).slice(0, this.#scenario.keep), ...rivals]);
    for (const id of [...kept].filter((id) => !this.#deleted.has(id))) {
      const opened = copy.device({ primitives }).open({ id });
      const content = await opened.then(restored).catch((error) => ({ [String(error)]: 'failed' }));
      expect(Object.values(content), `a kept snapshot is lost: ${Object.keys(content)}`).not.toContain(
        'failed',
      );
      expect(content).toEqual(this.#returned.get(id) ?? content);
    }
    for (const id of this.#returned.keys())
      expect(
        this.#predecessors.get(id)?.filter((earlier) => !order.isBefore(earlier, id)),
        'out of order',
      ).toEqual([]);
  }

  /** Checks that a few days of undisturbed backups remove all leftovers. */
  async #recovers(): Promise<void> {
    const history = this.#site.device();
    for (let day = 0; day < 9; day += 1) {
      await history.backup([photo(9, 100)], { replaces: this.#recorded });
      if (day >= 7) await history.prune({ keep: 1 });
    }
    // Devices that begin at once put a stop record each.
    const stopRecords = this.#site.names('snapshots/').filter((name) => !isRecordName(name));
    const { keyId } = await history.usage();
    expect(new Set(stopRecords.map((name) => name.slice(0, 26)))).toEqual(new Set([`snapshots/${keyId}`]));
    const others = this.#site.names('').filter((name) => !stopRecords.includes(name));
    const folders = others.map((name) => name.split('/')[0]);
    expect(folders.filter((folder) => folder !== 'checks').sort()).toEqual([
      'floors',
      'manifests',
      ...['packs', 'packs'], // the photo, and the list of items
      'snapshots',
    ]);
    expect(await this.#site.restored()).toEqual(contentOf([photo(9, 100)]));
  }
}

afterEach(() => void vi.unstubAllGlobals());

const invariantsWith = (fault?: Fault) =>
  fc.property(scenarios, (scenario) => new World(scenario, fault).run());

it('under concurrent calls, kept snapshots always restore, no damage is falsely reported, and no garbage remains', () =>
  fc.assert(invariantsWith(), { numRuns: RUNS, endOnFailure: true }));

const withoutPuts =
  (prefix: string): Fault =>
  ({ put }) => ({ put: async (name, ...rest) => (name.startsWith(prefix) ? undefined : put(name, ...rest)) });

/**
 * Returns a fault that gives one kind of call stale listings: they still show deleted objects, or miss new
 * ones.
 */
const withStaleListing =
  (
    faulty: Call,
    prefix: string,
    merge: (old: readonly StoredObject[], now: readonly StoredObject[]) => readonly StoredObject[],
  ): Fault =>
  ({ list }, call) => {
    let known: readonly StoredObject[] | undefined;
    return {
      async list(asked, options) {
        const now = await list(asked, options);
        if (call !== faulty || asked !== prefix) return now;
        known = merge(known ?? now, now);
        return known;
      },
    };
  };

const LOST = /a kept snapshot is lost|false alarm/;

it.each<[string, Fault]>([
  ['a prune publishes no intents', withoutPuts('intents/')],
  ['a prune publishes no floor', withoutPuts('floors/')],
  ['a prune does not list the manifests again', withStaleListing('prune', 'manifests/', (old) => old)],
  ['a backup does not list the intents again', withStaleListing('backup', 'intents/', (old) => old)],
  [
    'a backup does not notice that packs are gone',
    withStaleListing('backup', 'packs/', (old, now) => [...old, ...now]),
  ],
  [
    'a prune takes a failed delete as done',
    (storage) => ({ delete: (name, call) => storage.delete(name, call).catch(() => undefined) }),
  ],
])('the invariants detect the planted fault that %s', { tags: 'long' }, async (_, fault) => {
  const run = fc.assert(invariantsWith(fault), { numRuns: 1000, endOnFailure: true });
  await expect(run).rejects.toHaveProperty('cause.message', expect.stringMatching(LOST));
});
