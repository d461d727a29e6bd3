/**
 * The invariants of "Retention" in docs/spec/restore.md, on generated runs in a real folder. A snapshot's content is
 * its digest here. test/docs/snapshot-job.test.ts has real ones.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import {
  infoOf,
  type SnapshotFacts,
  type SnapshotInfo,
} from '../../src/operator/fleet-snapshots/job/info.ts';
import { makeRoom, type Pruned, prune } from '../../src/operator/fleet-snapshots/job/prune.ts';
import { exemptions, isOverdue } from '../../src/operator/fleet-snapshots/job/retention.ts';
import { SnapshotStore, type Storage } from '../../src/operator/fleet-snapshots/job/store.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import '../seed.ts';

const FLEET = 'f'.repeat(16);
const KEEP_DAYS = 7;
const SITES = ['a', 'b', 'c'];

const temporaryFolder = () => mkdtempDisposable(join(tmpdir(), 'holdfast-retention-'));

const sometimes = <T>(arbitrary: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 3 }, { arbitrary, weight: 1 });
const wrongDays = sometimes(fc.constantFrom(-400, 400));
const runs = fc.record({
  afterDays: fc.constantFrom(0, 1, 6, 9, 40),
  nodesAheadDays: wrongDays,
  jobAheadDays: wrongDays,
  kind: fc.constantFrom('whole', 'whole', 'partial', 'empty'),
  isReadmitted: sometimes(fc.constant(true)),
  isStoreFull: sometimes(fc.constant(true)),
  newSpare: sometimes(fc.constantFrom(...SITES)),
  leftOut: sometimes(fc.constantFrom(...SITES)),
  /** Counts the run's calls of the storage after its listing. */
  interruptAt: sometimes(fc.nat(6)),
});
type Run = typeof runs extends fc.Arbitrary<infer T> ? T : never;
const steps = fc.record({
  run: runs,
  /** It runs from start to end before that call of the first. */
  rival: sometimes(fc.record({ run: runs, at: fc.nat(6) })),
  damagesNewest: sometimes(fc.constant(true)),
});

/** What really happened, whatever the clocks and the store say. */
interface Made {
  readonly info: SnapshotInfo;
  readonly run: Run;
  readonly day: number;
  readonly readmission: number;
}

function intercepted(
  storage: Storage,
  before: () => Promise<void>,
  onRemove: (name: string) => void,
): Storage {
  return {
    ...storage,
    write: (...given) => before().then(() => storage.write(...given)),
    async *read(...given) {
      await before();
      yield* storage.read(...given);
    },
    async remove(name, first) {
      await before();
      onRemove(name);
      return storage.remove(name, first);
    },
    subfolder: (child) => intercepted(storage.subfolder(child), before, onRemove),
  };
}

const FACTS: SnapshotFacts = {
  fleet: FLEET,
  digest: '00000000',
  takenMs: 0,
  storedMs: 0,
  records: 100,
  isWhole: true,
  hasAllCopies: true,
  spares: {},
  signers: ['a/0', 'b/0'],
  readmissions: [0],
};

class World {
  readonly made: Made[] = [];
  readonly violations: string[] = [];
  readonly #folder: string;
  readonly #spares = new Map(SITES.map((site) => [site, 'first']));
  #day = 20_000;
  #readmission = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  fileOf({ info }: Made): string {
    return join(this.#folder, FLEET, info.name, 'fleet.snapshot');
  }

  async run(run: Run, rival?: { run: Run; at: number }): Promise<void> {
    const before = await new SnapshotStore(folderTarget(join(this.#folder, FLEET)), FLEET).list();
    const info = infoOf(this.#advance(run), before.all);
    const made = { info, run, day: this.#day, readmission: this.#readmission };
    this.made.push(made);
    let calls = 0;
    const beforeCall = async () => {
      const call = calls++;
      if (call === rival?.at) await this.run(rival.run);
      if (run.interruptAt !== undefined && call >= run.interruptAt) throw new Error('interrupted');
    };
    const storage = intercepted(folderTarget(join(this.#folder, FLEET)), beforeCall, (name) =>
      this.#checkRemoval(name, made),
    );
    const store = new SnapshotStore(storage, FLEET, async (bytes) => ({ digest: await textOf(bytes) }));
    if (run.isStoreFull) {
      await makeRoom(store, before, KEEP_DAYS, async () => info.takenMs, info.storedMs);
      return;
    }
    const file = join(this.#folder, info.digest);
    writeFileSync(file, info.digest);
    try {
      await store.add(info, file);
    } catch (error) {
      if (run.interruptAt === undefined && rival === undefined) throw error;
      return;
    }
    this.#checkCounted(await prune(store, before, info, KEEP_DAYS), made);
  }

  #advance(run: Run): SnapshotFacts {
    const digest = `${this.made.length}`.padStart(8, '0');
    this.#day += run.afterDays;
    if (run.isReadmitted) this.#readmission += 1;
    if (run.newSpare) this.#spares.set(run.newSpare, digest);
    return {
      ...FACTS,
      digest,
      takenMs: (this.#day + (run.nodesAheadDays ?? 0)) * DAY_MS,
      storedMs: (this.#day + (run.jobAheadDays ?? 0)) * DAY_MS,
      records: run.kind === 'empty' ? 0 : 100,
      isWhole: run.kind !== 'partial',
      spares: Object.fromEntries([...this.#spares].filter(([site]) => site !== run.leftOut)),
      readmissions: [0, this.#readmission],
    };
  }

  /** Invariants 1 and 2. */
  #checkRemoval(name: string, by: Made): void {
    const intact = this.made.filter(
      (made) => existsSync(this.fileOf(made)) && readFileSync(this.fileOf(made), 'utf8') === made.info.digest,
    );
    const removed = intact.find(({ info }) => info.name === name);
    if (removed === undefined) return;
    const whole = intact.filter(({ run }) => run.kind === 'whole');
    const needed = [
      whole.findLast(({ readmission }) => readmission === removed.readmission),
      ...[...this.#spares].map(([site, key]) => whole.findLast(({ info }) => info.spares[site] === key)),
    ];
    if (needed.includes(removed)) this.violations.push(`${name} was needed`);
    if (hasRightClock(removed, by) && this.#day - removed.day <= KEEP_DAYS)
      this.violations.push(`${name} was young`);
  }

  /** Invariant 4. */
  #checkCounted({ overdue }: Pruned, by: Made): void {
    for (const made of this.made) {
      const isOld = hasRightClock(made, by) && by.day - made.day > KEEP_DAYS + 1;
      if (isOld && existsSync(this.fileOf(made)) && !overdue.some((text) => text.startsWith(made.info.name)))
        this.violations.push(`${made.info.name} is not counted`);
    }
  }
}

const hasRightClock = (...both: Made[]): boolean =>
  both.every(({ run }) => !run.nodesAheadDays) || both.every(({ run }) => !run.jobAheadDays);

test('retention never deletes a needed or recent snapshot, and counts those that are kept past the retention period', {
  timeout: 600_000,
}, async () => {
  const property = fc.property(fc.array(steps, { minLength: 3, maxLength: 9 }), async (sequence) => {
    await using folder = await temporaryFolder();
    const world = new World(folder.path);
    for (const { run, rival, damagesNewest } of sequence) {
      await world.run(run, rival);
      const newest = world.fileOf(world.made.at(-1)!);
      if (damagesNewest && existsSync(newest)) writeFileSync(newest, 'damaged');
    }
    expect(world.violations).toEqual([]);
  });
  await fc.assert(property, { numRuns: process.env['HOLDFAST_LONG'] === '1' ? 600 : 40 });
});

test("daily retention runs keep a week's snapshots, and do not touch other files", async () => {
  await using folder = await temporaryFolder();
  const world = new World(folder.path);
  const daily = { afterDays: 1, kind: 'whole' } as Run;
  await world.run(daily);
  const first = dirname(world.fileOf(world.made[0]!));
  const copies = [`${first}-keep`, first.replace(/0$/, 'a'), first.replace(FLEET, 'e'.repeat(16))];
  for (const copy of copies) cpSync(first, copy, { recursive: true });
  const notes = join(first.replace(/0$/, 'b'), 'notes.txt');
  mkdirSync(dirname(notes));
  writeFileSync(notes, 'mine');
  for (let day = 0; day < 12; day += 1) await world.run(daily);
  expect(world.made.filter((made) => existsSync(world.fileOf(made)))).toEqual(
    world.made.slice(-KEEP_DAYS - 1),
  );
  for (const path of [notes, ...copies.map((copy) => join(copy, 'fleet.snapshot'))])
    expect(existsSync(path), path).toBe(true);
});

test('a full snapshot store drops snapshots that expired by both clocks, except the last and the newest intact complete one', async () => {
  await using folder = await temporaryFolder();
  const world = new World(folder.path);
  for (const kind of ['whole', 'whole', 'whole', 'empty']) await world.run({ afterDays: 1, kind } as Run);
  const stored = [...world.made];
  const left = () => stored.filter((made) => existsSync(world.fileOf(made)));
  writeFileSync(world.fileOf(stored[2]!), 'damaged');
  await world.run({ afterDays: 0, jobAheadDays: 400, isStoreFull: true } as Run);
  expect(left()).toEqual(stored);
  await world.run({ afterDays: 40, isStoreFull: true } as Run);
  expect(left()).toEqual(stored.slice(1));
});

test("a snapshot store reads back what was added, and does not list another fleet's snapshots as its own", async () => {
  await using folder = await temporaryFolder();
  const store = new SnapshotStore(folderTarget(folder.path), FLEET, async () => ({ digest: 'another' }));
  const info = infoOf({ ...FACTS, fleet: 'another' }, []);
  await expect(store.add(info, import.meta.filename)).rejects.toThrow('holds another snapshot');
  expect(await store.list()).toMatchObject({ all: [], unknown: [info.name] });
});

test('a snapshot without records is never exempt from expiry', () => {
  expect(exemptions([infoOf({ ...FACTS, records: 0 }, [])]).size).toBe(0);
});

test('a snapshot that is dated in the future is reported as overdue', () => {
  const ahead = infoOf({ ...FACTS, takenMs: 400 * DAY_MS }, []);
  expect(isOverdue(ahead, infoOf(FACTS, [ahead]), KEEP_DAYS)).toBe(true);
});

test('two concurrent snapshots are both exempt from expiry as the newest', () => {
  const both = [0, DAY_MS].map((takenMs) => infoOf({ ...FACTS, takenMs }, []));
  expect([...exemptions(both).keys()]).toEqual(both);
});

test.each<[Partial<SnapshotFacts>, string | undefined]>([
  [{ records: 1 }, 'the last whole one before the fall in records at number 2'],
  [{ signers: ['a/1', 'b/1'] }, 'the last whole one before the change of tokens at number 2'],
  [{ hasAllCopies: false }, 'the newest one with copies for all spares'],
  [{ signers: ['a/1', 'b/0'], records: 99 }, undefined],
])('after a snapshot with %j, the previous snapshot is exempt from expiry as %s', (change, reason) => {
  const first = infoOf(FACTS, []);
  expect(exemptions([first, infoOf({ ...FACTS, ...change }, [first])]).get(first)).toBe(reason);
});
