/**
 * Tests a restore into an empty folder that it cannot replace. It must never remove or overwrite files that
 * it did not create.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { archive } from '../../src/backup/create/archive.ts';
import { x25519RecipientOf } from '../../src/backup/format/key.ts';
import { restore } from '../../src/backup/restore/restore.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { refused } from '../refusal.ts';

const top = fs.mkdtempSync(join(tmpdir(), 'holdfast-in-place-'));
const [source, from, start] = [join(top, 'source'), join(top, 'store'), process.cwd()];
const key = new Secret(new Uint8Array(32));
const ignore = (): void => undefined;
fs.mkdirSync(join(source, 'a'), { recursive: true });
for (const name of ['a/inner', 'b']) fs.writeFileSync(join(source, name), name);
await archive(source, await x25519RecipientOf(key), from, ignore);

beforeEach(() => process.chdir(fs.mkdtempSync(join(top, 'current-'))));
afterEach(() => process.chdir(start));
afterAll(() => fs.rmSync(top, { recursive: true }));

const restoreTo = (target: string, progress = ignore) =>
  restore({ from, key, record: undefined }, target, progress);
const expectRestored = (target: string): void =>
  expect(spawnSync('diff', ['-r', source, target], { encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: '',
  });

function killAfterMoves(moves: number): void {
  const program = join(import.meta.dirname, 'in-place-program.ts');
  expect(spawnSync(process.execPath, [program, from, `${moves}`]).signal).toBe('SIGKILL');
}

it.for([
  ['a mount point', ['-t', 'tmpfs', 'tmpfs']],
  ['a bind mount on the same disk', ['--bind', 'mounted']],
] as const)('an in-place restore fills %s', async ([, args], { skip }) => {
  const target = join(process.cwd(), 'mounted');
  fs.mkdirSync(target);
  skip(spawnSync('mount', [...args, target]).status !== 0, 'this user cannot mount');
  onTestFinished(() => void execFileSync('umount', [target]));
  expect(await restoreTo(target)).toEqual([]);
  expectRestored(target);
});

const NOBODY = 65_534;

it.runIf(process.getuid?.() === 0).for([
  ['read-only', 0o555, NOBODY],
  ['sticky', 0o1777, NOBODY - 1],
] as const)('an in-place restore fills a folder whose parent is %s', ([, mode, owner]) => {
  fs.mkdirSync('target');
  fs.chmodSync('target', 0o777);
  fs.chownSync('target', owner, owner);
  execFileSync('chmod', ['-R', 'a+rX', from]);
  fs.chmodSync(top, 0o755);
  fs.chmodSync('.', mode);
  const { ino } = fs.statSync('target');
  const program = join(import.meta.dirname, 'unprivileged-program.ts');
  const notRestored = execFileSync(process.execPath, [program, from, 'target', `${NOBODY}`], {
    encoding: 'utf8',
  });
  // Only its owner can set the permissions and the time of the folder itself.
  const refusal = { path: '.', why: expect.stringContaining('refused') };
  expect(JSON.parse(notRestored)).toEqual(owner === NOBODY ? [] : [refusal]);
  expectRestored('target');
  expect([fs.readdirSync('.'), fs.statSync('target').ino]).toEqual([['target'], ino]);
});

it('an in-place restore leaves the folder empty if the backup is truncated', async () => {
  const truncated = join(top, 'truncated');
  fs.cpSync(from, truncated, { recursive: true });
  for (const file of fs.globSync(`${truncated}/*.age`)) fs.truncateSync(file, fs.statSync(file).size - 1);
  await expect(restore({ from: truncated, key, record: undefined }, '.', ignore)).rejects.toThrow();
  expect(fs.readdirSync('.')).toEqual([]);
});

it('an in-place restore keeps a file that appears in the folder meanwhile', async () => {
  await expect(restoreTo('.', () => fs.writeFileSync('b', 'mine'))).rejects.toEqual(
    refused('path', 'no longer empty'),
  );
  expect([fs.readdirSync('.'), fs.readFileSync('b', 'utf8')]).toEqual([['b'], 'mine']);
});

it('of two in-place restores at the same time, exactly one succeeds', async () => {
  const results = await Promise.allSettled([restoreTo('.'), restoreTo('.')]);
  expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expectRestored('.');
});

it.each([0, 1, 2])(
  'an in-place restore can be run again after it was killed with %i entries moved',
  async (moves) => {
    killAfterMoves(moves);
    expect(await restoreTo('.')).toEqual([]);
    expectRestored('.');
  },
);

it('an in-place restore keeps what the user edited after an earlier one was killed', async () => {
  killAfterMoves(2);
  fs.writeFileSync('a/inner', 'mine');
  await expect(restoreTo('.')).rejects.toEqual(refused('path', 'exists'));
  expect(fs.readFileSync('a/inner', 'utf8')).toBe('mine');
});
