/**
 * Tests that memory use does not grow with the backup. The long run measures it with a large file and with
 * many small ones.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { recipientOf } from '../../src/backup/format/key.ts';
import { toHex } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { MIB } from '../sizes.ts';

let root: string;
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-memory-'));
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

const bytes = systemRandom(32);
const recipient = await recipientOf(new Secret(bytes));
const fromHere = (path: string) => join(import.meta.dirname, path);

/** Prints the memory of this process only, because getrusage counts what the parent had when it forked. */
const PRINT_PEAK = `
  import { readFileSync } from 'node:fs';
  console.log(Number(/VmHWM:\\s+(\\d+) kB/.exec(readFileSync('/proc/self/status', 'utf8'))[1]) * 1024);`;

/** Left alone, the young generation grows by tens of MiB in any long run, which would hide what the program keeps. */
const SMALL_HEAP = ['--max-old-space-size=32', '--max-semi-space-size=4'];

/** Runs the program in its own process with a small heap, and returns its peak resident memory in bytes. */
function peak(program: string): number {
  const imports = `
    import { archive } from '${fromHere('../../src/backup/create/archive.ts')}';
    import { restore } from '${fromHere('../../src/backup/restore/restore.ts')}';
    import { Secret } from '${fromHere('../../src/protocol/base/secret.ts')}';
    const key = new Secret(Buffer.from('${toHex(bytes)}', 'hex'));
    const ignore = () => undefined;`;
  const measured = join(root, 'measured.mjs');
  writeFileSync(measured, `${imports}\n${program}\n${PRINT_PEAK}`);
  return Number(execFileSync(process.execPath, [...SMALL_HEAP, measured]));
}

function peaks(folder: string): { archived: number; restored: number } {
  const store = `${folder}-store`;
  const archived = peak(`await archive('${folder}', '${recipient}', '${store}', ignore);`);
  const restored = peak(`await restore({ from: '${store}', key }, '${folder}-back', ignore);`);
  rmSync(store, { recursive: true });
  return { archived, restored };
}

describe("a backup's memory", { tags: 'long' }, () => {
  const idle = () => peak('');
  // The first run fills Node's compile cache, which takes 30 MiB more.
  beforeAll(() => void idle());

  it('holds a few chunks of a large file', () => {
    const folder = join(root, 'large');
    mkdirSync(folder);
    for (let i = 0; i < 3; i++)
      writeFileSync(join(folder, `${i}`), Buffer.alloc(100 * MIB, systemRandom(60_000)));
    const { archived, restored } = peaks(folder);
    expect(statSync(join(`${folder}-back`, '2')).size).toBe(100 * MIB);
    expect(archived - idle()).toBeLessThan(56 * MIB);
    expect(restored - idle()).toBeLessThan(56 * MIB);
  });

  it('holds a few chunks of a file of 5 GiB, whose holes come back as holes', () => {
    const folder = join(root, 'holes');
    mkdirSync(folder);
    writeFileSync(join(folder, 'disk.img'), 'begins');
    truncateSync(join(folder, 'disk.img'), 5 * 1024 * MIB);
    const { archived, restored } = peaks(folder);
    const back = statSync(join(`${folder}-back`, 'disk.img'));
    expect(back.size).toBe(5 * 1024 * MIB);
    expect(back.blocks * 512).toBeLessThan(4 * MIB);
    expect(archived - idle()).toBeLessThan(56 * MIB);
    expect(restored - idle()).toBeLessThan(56 * MIB);
  });

  it('does not grow with a hundred thousand small files', () => {
    const folder = join(root, 'many');
    for (let i = 0; i < 500; i++) {
      mkdirSync(join(folder, `${i}`), { recursive: true });
      for (let j = 0; j < 200; j++) writeFileSync(join(folder, `${i}`, `${j}`), 'x'.repeat(j));
    }
    const { archived, restored } = peaks(folder);
    expect(archived - idle()).toBeLessThan(56 * MIB);
    expect(restored - idle()).toBeLessThan(56 * MIB);
  });
});
