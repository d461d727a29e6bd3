/**
 * Tests which damage a log refuses to start with, and that it continues after a kill without signing two trees of
 * one size.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { openCheckpoint, parseCheckpoint } from '../../../src/protocol/tlog/checkpoint.ts';
import { leafHash } from '../../../src/protocol/tlog/merkle.ts';
import { MemoryTree, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { isoTime } from '../../../src/protocol/trust/entry-rules.ts';
import { newTiles, tilePath } from '../../../src/transparency/tiles/tile.ts';
import { NOW_MS, World } from '../../protocol/trust/world.ts';
import { stride } from '../../sweep.ts';
import { bareEntry, beginSoftwareLog, openSoftwareLog, SIGNED } from './software-log.ts';

const top = mkdtempSync(join(tmpdir(), 'holdfast-log-'));
afterAll(() => rmSync(top, { recursive: true }));
let folders = 0;
const newFolder = (from?: string) => {
  folders += 1;
  const folder = join(top, String(folders));
  if (from !== undefined) cpSync(from, folder, { recursive: true });
  return folder;
};

const world = new World();
/** States of one log with 0, 1, 2 and 3 entries. */
const states: string[] = [];

beforeAll(async () => {
  const folder = newFolder();
  await beginSoftwareLog(folder);
  await openSoftwareLog(world, folder);
  states.push(newFolder(folder));
  for (let i = 0; i < 3; i += 1) {
    const log = await openSoftwareLog(world, folder);
    const signed = await bareEntry(world);
    expect(await log.submit(signed.text)).toMatchObject({ index: i });
    world.append(signed);
    states.push(newFolder(folder));
  }
});

const PUBLIC = 'log/public';
const copy = (size: number) => newFolder(states[size]);
const edit = (folder: string, name: string, change: (bytes: Buffer) => Buffer | string) =>
  writeFileSync(join(folder, name), change(readFileSync(join(folder, name))));
const flip = (bytes: Buffer) => Buffer.from(bytes.map((byte, i) => (i === 5 ? byte ^ 1 : byte)));
const expectRefused = async (folder: string, message: RegExp) =>
  expect(openSoftwareLog(world, folder)).rejects.toMatchObject({
    code: 'alarm',
    message: expect.stringMatching(message),
  });

describe('a log starts', () => {
  it('from its saved state, without signing anything again', async () => {
    const folder = copy(3);
    const before = readFileSync(join(folder, SIGNED), 'utf8');
    const log = await openSoftwareLog(world, folder);
    expect(openCheckpoint((await log.checkpoint())!, world.log.vkey)).toMatchObject({
      size: 3,
      root: await treeRoot(3, world.tree.read),
    });
    expect(readFileSync(join(folder, SIGNED), 'utf8')).toBe(before);
  });
});

describe('a log refuses to start with', () => {
  it('a checkpoint or a decision that was rolled back', async () => {
    const older = copy(3);
    cpSync(join(states[1]!, PUBLIC, 'checkpoint'), join(older, PUBLIC, 'checkpoint'));
    await expectRefused(older, /went back/);
    const undecided = copy(3);
    cpSync(join(states[2]!, 'log/decided.json'), join(undecided, 'log/decided.json'));
    await expectRefused(undecided, /went back/);
  });

  it('a whole log that was rolled back to before what the witness cosigned', async () => {
    const folder = copy(3);
    rmSync(join(folder, 'log'), { recursive: true });
    cpSync(join(states[2]!, 'log'), join(folder, 'log'), { recursive: true });
    await expectRefused(folder, /is shorter than the one that this witness cosigned/);
  });

  it('a different tree from the one that the witness cosigned', async () => {
    const other = new World();
    const folder = newFolder(states[0]);
    const log = await openSoftwareLog(other, folder);
    await log.submit((await bareEntry(other, { validUntil: isoTime(NOW_MS + 9 * DAY_MS) })).text);
    const mixed = copy(1);
    rmSync(join(mixed, 'log'), { recursive: true });
    cpSync(join(folder, 'log'), join(mixed, 'log'), { recursive: true });
    await expectRefused(mixed, /cosigned another tree/);
  });

  it('a missing or changed tile or entry, which it names', async () => {
    for (const name of ['tile/0/000.p/3', 'tile/entries/000.p/3']) {
      const missing = copy(3);
      rmSync(join(missing, PUBLIC, name));
      await expect(openSoftwareLog(world, missing)).rejects.toMatchObject({
        message: expect.stringMatching(/missing/),
        evidence: { tile: name },
      });
    }
    const tile = copy(3);
    edit(tile, `${PUBLIC}/tile/0/000.p/3`, flip);
    await expect(openSoftwareLog(world, tile)).rejects.toMatchObject({
      evidence: { tile: 'tile/0/000.p/3' },
    });
    const entries = copy(3);
    edit(entries, `${PUBLIC}/tile/entries/000.p/3`, flip);
    await expectRefused(entries, /do not hash to the published checkpoint/);
  });

  it('a checkpoint of another key, and damaged or missing records', async () => {
    const signature = copy(3);
    edit(signature, `${PUBLIC}/checkpoint`, (bytes) =>
      bytes.toString('utf8').replace(/^(— \S+ ).{8}/m, '$1AAAAAAAA'),
    );
    await expectRefused(signature, /published checkpoint is damaged/);
    const undecided = copy(3);
    rmSync(join(undecided, 'log/decided.json'));
    await expectRefused(undecided, /record of what was decided is gone/);
    const decided = copy(3);
    edit(decided, 'log/decided.json', () => '{}');
    await expectRefused(decided, /damaged/);
  });
});

/** The root for each size in everything that log or witness ever signed. @throws if one size has two */
function treesSigned(folder: string): Map<number, string> {
  const trees = new Map<number, string>();
  for (const line of readFileSync(join(folder, SIGNED), 'utf8').trimEnd().split('\n')) {
    const message = JSON.parse(line) as string;
    const { size, root } = parseCheckpoint(message.replace(/^cosignature\/v1\ntime [0-9]+\n/, ''));
    const hex = Buffer.from(root).toString('hex');
    expect(trees.get(size) ?? hex, `two trees of size ${size}`).toBe(hex);
    trees.set(size, hex);
  }
  return trees;
}

const VICTIM = fileURLToPath(new URL('./victim.ts', import.meta.url));

/** Submits an entry in a process that is killed at this step. */
function die(folder: string, step: number, text: string) {
  const file = join(top, 'entry');
  writeFileSync(file, text);
  const ran = spawnSync(process.execPath, [VICTIM, folder, String(step), file], { encoding: 'utf8' });
  if (ran.signal !== 'SIGKILL' && ran.status !== 0) throw new Error(ran.stderr);
  return { killed: ran.signal === 'SIGKILL', said: ran.stdout.trim() };
}

it('a log that is killed at any step continues, and never signs two trees of one size', async () => {
  const one = await bareEntry(world, { sequence: 3, previous: world.leaves[1]!.entry.digest });
  const other = await bareEntry(world, {
    sequence: 3,
    previous: world.leaves[1]!.entry.digest,
    validUntil: isoTime(NOW_MS + 9 * DAY_MS),
  });
  const seen = new Set<string>();
  const outcomes = { one: 0, other: 0 };
  for (let step = 1; ; step += 1) {
    const folder = copy(2);
    const { killed, said } = die(folder, step, one.text);
    if (!killed) break;
    seen.add(said);
    // The submitter has no answer, and submits something else. That process may die too.
    if (step % 3 === 0) die(folder, 1 + (step % 5), other.text);
    const log = await openSoftwareLog(world, folder);
    const first = await log.submit(one.text);
    const { size, root } = openCheckpoint((await log.checkpoint())!, world.log.vkey);
    expect([step, said, size]).toEqual([step, said, 3]);
    const tree = new MemoryTree();
    const last = 'index' in first ? one : other;
    for (const leaf of [world.leaves[0]!, world.leaves[1]!, last]) tree.append(leafHash(leaf.leaf));
    expect(root).toEqual(await treeRoot(3, tree.read));
    expect(treesSigned(folder).get(3)).toBe(Buffer.from(root).toString('hex'));
    outcomes['index' in first ? 'one' : 'other'] += 1;
  }
  expect([...seen]).toEqual(
    expect.arrayContaining([
      'rename log/decided.json',
      'write log/public/tile/0/000.p/3',
      `sign as ${world.log.vkey.name}`,
      `sign as ${world.witness.vkey.name}`,
    ]),
  );
  expect([...seen].some((what) => /^rename cosigned\/.*latest/.test(what))).toBe(true);
  expect(outcomes.one).toBeGreaterThan(10);
}, 600_000);

/**
 * Expects every tile of each checkpoint so far, as a log without faults wrote it. @returns the published size
 */
function expectIntact(folder: string): number {
  const read = (from: string, name: string) => readFileSync(join(from, PUBLIC, name));
  const { size } = openCheckpoint(read(folder, 'checkpoint').toString(), world.log.vkey);
  for (let upTo = 1; upTo <= size; upTo += 1)
    for (const name of newTiles(0, upTo).map(tilePath))
      expect(read(folder, name).equals(read(states[3]!, name)), name).toBe(true);
  return size;
}

/** Submits the third entry while the disk fails at this step. @returns false if there are fewer steps */
async function failsAt(folder: string, step: number): Promise<boolean> {
  const broken = new Error('EIO');
  let steps = 0;
  try {
    const log = await openSoftwareLog(world, folder, () => {
      steps += 1;
      if (steps === step) throw broken;
    });
    await log.submit(world.leaves[2]!.text).catch(async (error: unknown) => {
      await expect(log.refresh()).rejects.toThrow('the disk of the log failed');
      throw error;
    });
  } catch (error) {
    expect(error).toBe(broken);
    return true;
  }
  expect(steps, 'the log went on after a failure').toBeLessThan(step);
  return false;
}

it('a log whose storage fails twice in one append, at any two steps, lacks no tile and loses no leaf', async () => {
  let pairs = 0;
  for (let first = 1, once = copy(2); await failsAt(once, first); first += 1, once = copy(2)) {
    expectIntact(once);
    for (
      let second = 1 + (first % stride(4)), twice = newFolder(once);
      await failsAt(twice, second);
      second += stride(4), twice = newFolder(once)
    ) {
      expectIntact(twice);
      const { size: decided } = JSON.parse(readFileSync(join(twice, 'log/decided.json'), 'utf8')) as {
        size: number;
      };
      const log = await openSoftwareLog(world, twice);
      expect([first, second, expectIntact(twice)]).toEqual([first, second, decided]);
      expect(await log.submit(world.leaves[2]!.text)).toMatchObject({ index: 2 });
      expect([expectIntact(twice), treesSigned(twice)]).toEqual([3, treesSigned(states[3]!)]);
      pairs += 1;
    }
  }
  expect(pairs).toBeGreaterThan(100 / stride(4));
}, 600_000);

it('a log that is killed twenty times in one append lacks no tile and loses no leaf', async () => {
  const folder = copy(2);
  for (let kill = 0; kill < 20; kill += 1) {
    expect([kill, die(folder, 1 + Math.floor(kill / 2), world.leaves[2]!.text).killed]).toEqual([kill, true]);
    expectIntact(folder);
  }
  // Nobody submits the entry again.
  await openSoftwareLog(world, folder);
  expect([expectIntact(folder), treesSigned(folder)]).toEqual([3, treesSigned(states[3]!)]);
}, 600_000);
