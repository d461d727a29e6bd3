/**
 * Runs generated restores on a phone that loses files, by src/client/history/unmarked/README.md, "Awaited
 * items". The invariants: the next backup and prune keep every awaited item that is gone. If none is gone,
 * that backup descends from the last one.
 */
import { buffer } from 'node:stream/consumers';
import fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import type { ItemInfo, Snapshot } from '../../../src/client/history/index.ts';
import { runs } from '../../sweep.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import { database, type Given, MIB, noise, photo, photos, Site } from './site.ts';

const SEED = 81;
const PHOTOS = photos(12, 100);
const ITEMS = [database(1), ...PHOTOS];
const NAMES = ITEMS.map(({ name }) => name);
/** The photos that a scenario may lose: fewer than half, or the backup would conflict by its size alone. */
const LOSABLE = PHOTOS.slice(0, 5).map(({ name }) => name);

interface Restore {
  readonly snapshot: number;
  readonly chosen: readonly string[];
  /** How the app skips the files that it already has. */
  readonly resumes: 'never' | 'only' | 'plan';
  /** The number of compared or written files after which the restore is interrupted. */
  readonly interruptAt: number | undefined;
  /** If true, nothing is written to the state after the interruption. */
  readonly isKilled: boolean;
}

/** The app's files, and what the specification says that the device awaits. */
class Phone {
  readonly files = new Map(ITEMS.map((item) => [item.name, item]));
  readonly snapshots: Snapshot[] = [];
  readonly #texts = memoryTexts();
  #isDead = false;
  readonly site = new Site();
  readonly history = this.site.device({
    state: {
      getItem: (name) => this.#texts.getItem(name),
      setItem: (name, text) => (this.#isDead ? undefined : this.#texts.setItem(name, text)),
    },
  });
  #hasFailedToOpen = false;
  readonly #records = new Map<number, { pending: Set<string>; brought: Set<string>; isWhole: boolean }>();

  /** Creates a phone with snapshots that each add one photo, which is never lost. */
  static async withSnapshots(count: number): Promise<Phone> {
    const phone = new Phone();
    for (let at = 0; at < count; at++) {
      if (at > 0) phone.files.set(`media/${100 + at}`, photo(100 + at, 100));
      await phone.history.backup([...phone.files.values()]);
      phone.snapshots.push(await phone.history.open());
    }
    return phone;
  }

  async restore({ snapshot: number, resumes, interruptAt, isKilled, ...asked }: Restore): Promise<void> {
    const snapshot = this.snapshots[number]!;
    const chosen = asked.chosen.filter((name) => resumes !== 'only' || !this.files.has(name));
    const isWhole = chosen.includes('db') || 2 * chosen.length > snapshot.items.length;
    this.#begin(number, chosen, isWhole);
    const [found, written]: [string[], string[]] = [[], []];
    let isPlanned = false;
    let steps = 0;
    const step = (): void => {
      if (steps++ < (interruptAt ?? Number.POSITIVE_INFINITY)) return;
      this.#isDead = isKilled;
      throw new Error('interrupted');
    };
    const plan = async (items: readonly ItemInfo[]) => {
      const missing = new Map<string, number>();
      for (const { name } of items) {
        step();
        const file = this.files.get(name);
        if (file === undefined) missing.set(name, 0);
        else if (await snapshot.compare(name, file.data)) found.push(name);
      }
      isPlanned = true;
      return missing;
    };
    const write = async ({ name }: ItemInfo, pieces: AsyncIterable<Uint8Array>) => {
      const data = await buffer(pieces);
      step();
      this.files.set(name, { ...ITEMS.find((item) => item.name === name)!, data });
      written.push(name);
    };
    await snapshot
      .restore(write, { only: ({ name }) => chosen.includes(name), ...(resumes === 'plan' && { plan }) })
      .catch((error) => expect(error.message).toBe('interrupted'));
    if (!this.#isDead) this.#bring(number, [...(isPlanned ? found : []), ...written]);
    // A new process opens the snapshot anew.
    if (this.#isDead) {
      this.#isDead = false;
      this.snapshots[number] = await this.history.open({ id: snapshot.info.id });
    }
  }

  async read(number: number, name: string): Promise<void> {
    await this.snapshots[number]!.read(name);
    this.#bring(number, [name]);
  }

  async failToOpen(): Promise<void> {
    await expect(this.history.open({ id: 'none' })).rejects.toThrow();
    this.#hasFailedToOpen = true;
  }

  isAwaited(name: string): boolean {
    const records = [...this.#records.values()];
    const isRestored = records.some(({ brought }) => brought.has(name));
    if (this.#hasFailedToOpen && !isRestored) return true;
    return records.some(({ pending, isWhole }) => pending.has(name) || (isWhole && !isRestored));
  }

  /** Backs up, and runs `meanwhile` during the upload. */
  backUpDuring(meanwhile: () => Promise<void>) {
    const { data, ...slow } = photo(99, 100);
    return this.history.backup([
      ...this.files.values(),
      { ...slow, data: () => meanwhile().then(() => data) },
    ]);
  }

  backUpTwiceAndPrune() {
    return backUpTwiceAndPrune(this.history, [...this.files.values()]);
  }

  #recordOf(number: number) {
    if (!this.#records.has(number))
      this.#records.set(number, { pending: new Set(), brought: new Set(), isWhole: false });
    return this.#records.get(number)!;
  }

  #begin(number: number, chosen: readonly string[], isWhole: boolean): void {
    const record = this.#recordOf(number);
    for (const name of chosen) record.pending.add(name);
    record.isWhole ||= isWhole;
  }

  #bring(number: number, names: readonly string[]): void {
    const { pending, brought } = this.#recordOf(number);
    for (const name of names) {
      pending.delete(name);
      brought.add(name);
    }
  }
}

const snapshotNumber = fc.nat(1);
const restore = fc.record({
  snapshot: snapshotNumber,
  chosen: fc.oneof(
    fc.constantFrom(NAMES, ['db'], NAMES.slice(1)),
    fc.subarray(LOSABLE, { minLength: 1 }),
    fc.subarray(NAMES),
  ),
  resumes: fc.constantFrom('never', 'only', 'plan'),
  interruptAt: fc.option(fc.nat(15), { nil: undefined, freq: 2 }),
  isKilled: fc.boolean(),
});
const operation = fc.oneof(
  { weight: 9, arbitrary: fc.record({ restore }) },
  { weight: 6, arbitrary: fc.record({ lose: fc.subarray(LOSABLE, { minLength: 1 }) }) },
  { weight: 3, arbitrary: fc.record({ read: fc.tuple(snapshotNumber, fc.constantFrom(...LOSABLE)) }) },
  fc.record({ failToOpen: fc.constant(true) }),
);
type Operation = typeof operation extends fc.Arbitrary<infer T> ? T : never;

async function perform(phone: Phone, operations: readonly Operation[]): Promise<void> {
  for (const next of operations) {
    if ('restore' in next) await phone.restore(next.restore);
    else if ('read' in next) await phone.read(...next.read);
    else if ('failToOpen' in next) await phone.failToOpen();
    else for (const name of next.lose) phone.files.delete(name);
  }
}

it('backup and prune keep every missing item that was not yet restored, and otherwise create no conflict', {
  timeout: 120_000,
}, async () => {
  const seen = { kept: 0, deleted: 0 };
  const scenario = fc.array(operation, { minLength: 2, maxLength: 8 });
  const invariant = fc.asyncProperty(scenario, fc.nat(4), async (operations, ending) => {
    const phone = await Phone.withSnapshots(2);
    await perform(phone, operations);
    const gone = NAMES.filter((name) => !phone.files.has(name));
    const awaited = gone.filter((name) => phone.isAwaited(name));
    // The prune removes the first snapshot, and with it the names of the items that its restores await.
    const isPruned = ending === 0;
    if (isPruned) await phone.history.prune({ keep: 1 });
    const outcome = await phone.backUpTwiceAndPrune();
    if (awaited.length > 0) expect(outcome.kept).toEqual(expect.arrayContaining(awaited));
    else if (!isPruned) expect(outcome).toMatchObject({ isDefault: true, rivals: 0 });
    if (gone.length > 0) seen[awaited.length > 0 ? 'kept' : 'deleted']++;
  });
  await fc.assert(invariant, { seed: SEED, numRuns: runs(100, 300) });
  expect(Math.min(seen.kept, seen.deleted)).toBeGreaterThan(runs(10, 30));
});

it('backup and prune keep items that are not yet restored, even if the restores run during the upload', {
  timeout: 120_000,
}, async () => {
  let scenarios = 0;
  const scenario = fc.array(operation, { minLength: 1, maxLength: 4 });
  const invariant = fc.asyncProperty(scenario, scenario, async (before, meanwhile) => {
    const phone = await Phone.withSnapshots(2);
    await perform(phone, before);
    // Do not kill the process here, because that would end its backup too.
    const alive = meanwhile.map((next) =>
      'restore' in next ? { restore: { ...next.restore, isKilled: false } } : next,
    );
    const goneAtStart = NAMES.filter((name) => !phone.files.has(name));
    await phone.backUpDuring(() => perform(phone, alive));
    const awaited = goneAtStart.filter((name) => !phone.files.has(name) && phone.isAwaited(name));
    expect((await phone.backUpTwiceAndPrune()).kept).toEqual(expect.arrayContaining(awaited));
    if (awaited.length > 0) scenarios++;
  });
  await fc.assert(invariant, { seed: SEED, numRuns: runs(40, 100) });
  expect(scenarios).toBeGreaterThan(runs(6, 15));
});

const WHOLE: Restore = {
  snapshot: 0,
  chosen: NAMES,
  resumes: 'never',
  interruptAt: undefined,
  isKilled: false,
};

it('deleting a photo creates no conflict after a restore that was resumed with "only"', async () => {
  const phone = await Phone.withSnapshots(1);
  phone.files.clear();
  await phone.restore({ ...WHOLE, interruptAt: 10 });
  await phone.restore({ ...WHOLE, resumes: 'only' });
  phone.files.delete('media/0');
  expect(await phone.backUpTwiceAndPrune()).toMatchObject({ isDefault: true, rivals: 0 });
});

const LOST = 'media/0';
const INTERRUPTED: Restore = { ...WHOLE, interruptAt: 0 };
const ONE_PHOTO: Restore = { ...WHOLE, chosen: ['media/1'] };
const DATABASE: Restore = { ...WHOLE, chosen: ['db'] };

it.each<[string, Restore]>([
  ['an interrupted restore of one photo', { ...INTERRUPTED, chosen: [LOST] }],
  ['a restore of the database', DATABASE],
])('the device remembers %s while the app reads from many other snapshots', async (_, first) => {
  const phone = await Phone.withSnapshots(10);
  phone.files.delete(LOST);
  await phone.restore({ ...first, snapshot: 9 });
  for (let number = 0; number < 9; number++) await phone.read(number, 'media/1');
  expect((await phone.backUpTwiceAndPrune()).kept).toContain(LOST);
});

describe('prune keeps a photo that is gone', () => {
  it.each<[string, (phone: Phone, lose: () => void) => Promise<unknown>]>([
    [
      'if a restore is interrupted while a backup without it uploads',
      (phone, lose) => {
        lose();
        return phone.backUpDuring(() => phone.restore(INTERRUPTED));
      },
    ],
    [
      'if a restore is interrupted while the backup before uploads',
      (phone) => phone.backUpDuring(() => phone.restore(INTERRUPTED)),
    ],
    [
      'if "offset" throws',
      (phone) => {
        const offset = () => JSON.parse('');
        return expect(phone.snapshots[0]!.restore(async () => {}, { offset })).rejects.toThrow(SyntaxError);
      },
    ],
    [
      'if it was restored from one snapshot before a restore of another was interrupted',
      async (phone) => {
        await phone.restore(WHOLE);
        await phone.restore({ ...INTERRUPTED, snapshot: 1 });
        await phone.restore(DATABASE);
      },
    ],
    [
      'if an earlier restore has found it',
      async (phone) => {
        await phone.snapshots[1]!.compare(LOST, PHOTOS[0]!.data);
        await phone.restore({ ...ONE_PHOTO, snapshot: 1 });
        const interrupted = (await phone.history.open()).restore(() =>
          Promise.reject(new Error('interrupted')),
        );
        await expect(interrupted).rejects.toThrow('interrupted');
        await phone.restore({ ...ONE_PHOTO, snapshot: 1 });
      },
    ],
    [
      'if the restored snapshot is pruned, and then a backup fails at its last step',
      async (phone) => {
        await phone.restore(INTERRUPTED);
        await phone.history.prune({ keep: 1 });
        const { put } = phone.site.storage;
        const failing = vi.spyOn(phone.site.storage, 'put');
        failing.mockImplementation((name, ...rest) =>
          name.startsWith('snapshots/') ? Promise.reject(new Error('interrupted')) : put(name, ...rest),
        );
        await expect(phone.history.backup([...phone.files.values()])).rejects.toThrow();
        failing.mockRestore();
      },
    ],
  ])('%s', async (_, scenario) => {
    const phone = await Phone.withSnapshots(2);
    const lose = () => void phone.files.delete(LOST);
    await scenario(phone, lose);
    lose();
    expect((await phone.backUpTwiceAndPrune()).kept).toContain(LOST);
  });
});

it('a backup conflicts with its parent snapshot if a restore delivered an item too late to be included', async () => {
  const phone = await Phone.withSnapshots(1);
  phone.files.delete(LOST);
  await phone.restore({ ...INTERRUPTED, chosen: [LOST] });
  const { rivals } = await phone.backUpDuring(() => phone.restore(WHOLE));
  expect(rivals).toHaveLength(1);
});

it('prune keeps a video of which an interrupted restore has written only the start', async () => {
  const phone = await Phone.withSnapshots(0);
  const video = photo(50, 3 * MIB);
  await phone.history.backup([...ITEMS, video, photo(51, 3 * MIB)]);
  const interrupted = (await phone.history.open()).restore(() => Promise.reject(new Error('interrupted')), {
    only: ({ name }) => name === video.name,
  });
  await expect(interrupted).rejects.toThrow('interrupted');
  for (const item of [{ ...video, version: '2', data: noise(50, MIB) }, photo(51, 3 * MIB)])
    phone.files.set(item.name, item);
  const { items } = await phone.backUpTwiceAndPrune();
  expect(items).toContainEqual(expect.objectContaining({ name: video.name, bytes: 3 * MIB }));
});

it('a device records the restore of a snapshot whose manifest is partly lost', async () => {
  const phone = await Phone.withSnapshots(0);
  const history = phone.site.device({ format: 2 });
  const many = photos(900, 10);
  await history.backup(many);
  const before = new Set(phone.site.names('packs/'));
  await history.backup([...many, photo(5000, 10)]);
  for (const name of phone.site.names('packs/')) if (!before.has(name)) phone.site.objects.delete(name);
  const snapshot = await history.open({ partial: true });
  expect(snapshot.items.length).toBeLessThan(snapshot.info.items!);
  await expect(snapshot.restore(() => Promise.reject(new Error('interrupted')))).rejects.toThrow(
    'interrupted',
  );
  for (const _ of [1, 2]) expect((await history.backup(many.slice(1))).rivals).toHaveLength(1);
});

it('a device tracks the items that are not yet restored only until its next backup', async () => {
  const site = new Site();
  await site.device().backup(ITEMS);
  const history = site.device();
  await (await history.open()).restore((_, pieces) => buffer(pieces), { only: ({ name }) => name === 'db' });
  await history.backup(ITEMS.slice(0, -1));
  expect((await history.backup(ITEMS.slice(0, -2))).rivals).toHaveLength(1);
});

it('a temporary download file does not count as a restored item, even if it is complete', async () => {
  const phone = await Phone.withSnapshots(1);
  const [{ name, data }] = PHOTOS as [Given];
  phone.files.delete(name);
  const [snapshot] = phone.snapshots as [Snapshot];
  const bytes = await snapshot.compare(name, data);
  const restoring = snapshot.restore(() => Promise.reject(new Error('interrupted')), {
    only: (item) => item.name === name,
    offset: () => bytes,
  });
  await expect(restoring).rejects.toThrow('interrupted');
  expect((await phone.backUpTwiceAndPrune()).kept).toContain(name);
});
