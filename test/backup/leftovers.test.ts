/**
 * Tests the cleanup of temporary files: what killed commands left is removed whatever its permissions, and
 * what running commands write is kept.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { archive } from '../../src/backup/create/archive.ts';
import { isAbandoned, tempName } from '../../src/backup/files/temporary.ts';
import { recipientOf } from '../../src/backup/format/key.ts';
import { restore } from '../../src/backup/restore/restore.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';

const NOBODY = 65_534;
const ignore = () => undefined;
const key = new Secret(systemRandom(32));
const [machine, pid, started] = tempName().split('-');
const gone = spawnSync('true').pid;
/**
 * Names with the pid of a process that ended, of another one that has the pid now, of a running one, and of
 * an unknown one.
 */
const NAMES = {
  killed: `${machine}-${gone}-1-00`,
  reused: `${machine}-${pid}-1-00`,
  runs: `${machine}-${pid}-${started}-00`,
  far: '00112233-1-1-00',
};

let root = '';
const path = (...parts: string[]) => join(root, ...parts);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-aside-'));
  mkdirSync(path('folder'));
  writeFileSync(path('folder', 'a.txt'), 'alpha');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

it.runIf(process.platform === 'linux')(
  'a temporary file counts as left over when its process has ended or, if the process is unknown, after a day without changes',
  () => {
    const abandoned = (agoMs: number) =>
      Object.fromEntries(Object.entries(NAMES).map(([who, name]) => [who, isAbandoned(name, 0, agoMs)]));
    expect(abandoned(0)).toEqual({ killed: true, reused: true, runs: false, far: false });
    expect(abandoned(2 * DAY_MS)).toEqual({ killed: true, reused: true, runs: false, far: true });
  },
);

it.runIf(process.platform === 'linux')('the next backup to the same folder removes a leftover', async () => {
  mkdirSync(path('store'));
  for (const name of Object.values(NAMES))
    writeFileSync(path('store', `backup.tar.age.${name}.partial`), 'x');
  utimesSync(path('store', `backup.tar.age.${NAMES.runs}.partial`), 1, 1);
  await archive(path('folder'), await recipientOf(key), path('store'), ignore);
  const left = [NAMES.far, NAMES.runs].map((name) => `backup.tar.age.${name}.partial`);
  expect(readdirSync(path('store')).sort()).toEqual(['backup.tar.age', ...left].sort());
});

it.runIf(process.platform === 'linux')(
  'the next restore in the same place removes a leftover, and does not follow a link that is named like one',
  async () => {
    await archive(path('folder'), await recipientOf(key), path('store'), ignore);
    for (const name of Object.values(NAMES))
      mkdirSync(path(`.holdfast-restore-${name}`, 'in'), { recursive: true });
    mkdirSync(path('mine'), { mode: 0o750 });
    symlinkSync('mine', path(`.holdfast-restore-${machine}-${gone}-2-00`));
    await restore({ from: path('store'), key }, path('back'), ignore);
    const left = [NAMES.far, NAMES.runs, `${machine}-${gone}-2-00`].map(
      (name) => `.holdfast-restore-${name}`,
    );
    expect(readdirSync(root).sort()).toEqual([...left, 'back', 'folder', 'mine', 'store'].sort());
  },
);

it.runIf(process.getuid?.() === 0)('a leftover is also removed if its folder is read-only', () => {
  const aside = path('aside');
  mkdirSync(join(aside, 'deep', 'er'), { recursive: true });
  writeFileSync(join(aside, 'deep', 'er', 'file'), 'x');
  chmodSync(root, 0o777);
  for (const folder of [join(aside, 'deep', 'er'), join(aside, 'deep'), aside]) {
    chownSync(folder, NOBODY, NOBODY);
    chmodSync(folder, 0o555);
  }
  // It loads its modules as root, because other users may be unable to enter the checkout.
  const program = `import { removeTree } from '${join(import.meta.dirname, '../../src/backup/files/temporary.ts')}'; process.setuid(${NOBODY}); await removeTree('${aside}');`;
  const done = spawnSync(process.execPath, ['--input-type=module-typescript', '-e', program]);
  expect({ status: done.status, err: String(done.stderr) }).toEqual({ status: 0, err: '' });
  expect(existsSync(aside)).toBe(false);
});
