/**
 * Tests that an interrupted restore resumes where it stopped, and still rejects a backup that was truncated
 * or changed.
 */
import { randomBytes } from 'node:crypto';
import {
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { archive } from '../../src/backup/create/archive.ts';
import { ARCHIVE_FILE } from '../../src/backup/format/header.ts';
import { recipientOf } from '../../src/backup/format/key.ts';
import type { BackupRecord } from '../../src/backup/format/record.ts';
import { restore } from '../../src/backup/restore/restore.ts';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import type { Target } from '../../src/backup/storage/target.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';

const FILE_BYTES = 300_000;
const FILES = 12;
const key = new Secret(systemRandom(32));
const recipient = await recipientOf(key);
const ignore = () => undefined;

let root = '';
const path = (...names: string[]) => join(root, ...names);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-going-on-'));
  mkdirSync(path('folder', 'closed'), { recursive: true });
  for (let i = 0; i < FILES; i += 1)
    writeFileSync(path('folder', 'closed', `${10 + i}`), randomBytes(FILE_BYTES));
  symlinkSync('closed/10', path('folder', 'link'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

async function backUp(compress = false): Promise<BackupRecord> {
  const { digest } = await archive(path('folder'), recipient, path('store'), ignore, {
    compress,
  });
  const nothing = { count: 0, first: [] };
  const counts = { files: 0, bytes: 0, leftOut: nothing, changed: nothing, notKept: {} };
  return { device: '', folder: '', ...counts, archive: digest };
}

/**
 * Returns the backup's folder as a target that records the offset of each read, and disconnects after this
 * many bytes.
 */
function storeWith(reads: number[], breaksAfter = Number.POSITIVE_INFINITY): Target {
  const target = folderTarget(path('store'));
  return {
    ...target,
    async *read(name, from = 0) {
      reads.push(from);
      let bytes = 0;
      for await (const chunk of target.read(name, from)) {
        // Deliver small pieces, as a network does.
        for (let at = 0; at < chunk.length; at += 100_000) {
          if (bytes > breaksAfter) fail('unreachable', 'the line broke');
          yield chunk.subarray(at, at + 100_000);
          bytes += 100_000;
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      }
    },
  };
}

const runRestore = (from: Target, record: BackupRecord, onKept: (folder: string) => void = ignore) =>
  restore({ from, key, record }, path('back'), ignore, { checkpointBytes: 500_000, onKept });

async function interrupted(record: BackupRecord): Promise<void> {
  const onKept: string[] = [];
  const broken = runRestore(storeWith([], (FILES - 2) * FILE_BYTES), record, (folder) => onKept.push(folder));
  await expect(broken).rejects.toMatchObject({ code: 'unreachable' });
  expect(onKept).toEqual([expect.stringContaining('.holdfast-restore-')]);
  expect(readdirSync(root)).not.toContain('back');
}

describe('an interrupted restore', () => {
  it.each([false, true])(
    'resumes from its last checkpoint, and restores everything (compressed: %s)',
    async (compress) => {
      const record = await backUp(compress);
      await interrupted(record);
      const reads: number[] = [];
      expect(await runRestore(storeWith(reads), record)).toEqual([]);
      expect(reads).toEqual([0, expect.toSatisfy((from: number) => from > 500_000)]);
      for (const name of readdirSync(path('folder', 'closed')))
        expect(
          readFileSync(path('back', 'closed', name)).equals(readFileSync(path('folder', 'closed', name))),
          name,
        ).toBe(true);
      expect(lstatSync(path('back', 'link')).isSymbolicLink()).toBe(true);
      expect(lstatSync(path('back', 'closed')).mtimeMs).toBeCloseTo(
        lstatSync(path('folder', 'closed')).mtimeMs,
        1,
      );
      expect(readdirSync(root).sort()).toEqual(['back', 'folder', 'store']);
    },
  );

  it.each<[string, (file: string) => Promise<void>]>([
    ['cut', async (file) => truncateSync(file, FILES * FILE_BYTES)],
    [
      'replaced by a foreign one',
      async (file) => {
        cpSync(file, path('genuine'));
        await backUp();
        rmSync(path('genuine'));
      },
    ],
    [
      'changed at its end',
      async (file) => {
        const bytes = readFileSync(file);
        bytes[bytes.length - 1000] = (bytes[bytes.length - 1000] ?? 0) ^ 1;
        writeFileSync(file, bytes);
      },
    ],
  ])('is refused as a whole if the backup was %s meanwhile', async (_, change) => {
    const record = await backUp();
    await interrupted(record);
    await change(path('store', ARCHIVE_FILE));
    await expect(runRestore(storeWith([]), record)).rejects.toMatchObject({ code: 'malformed' });
    expect(readdirSync(root).sort()).toEqual(['folder', 'store']);
  });

  it('is kept and reported when another restore runs beside it, because it may be the last copy from a failing disk', async () => {
    const record = await backUp();
    await interrupted(record);
    const reads: number[] = [];
    const onLeftover: string[] = [];
    await restore({ from: storeWith(reads), key, record }, path('other'), ignore, {
      onLeftover: (folder) => onLeftover.push(folder),
    });
    expect(reads).toEqual([0]);
    expect(onLeftover).toEqual([expect.stringContaining(path('.holdfast-restore-'))]);
    expect(readdirSync(join(onLeftover[0] as string, 'closed')).length).toBeGreaterThan(1);
    await runRestore(storeWith(reads), record);
    expect(reads.at(-1), 'it goes on').toBeGreaterThan(500_000);
    expect(readdirSync(root).sort()).toEqual(['back', 'folder', 'other', 'store']);
  });
});

describe.each([
  ['Input/output error', true],
  ['No space left on device', true],
  ['invalid option -- f', false],
])('if a sync fails with "%s"', (why, isLoss) => {
  // With the larger distance, the only checkpoint comes after the last file.
  it.each([500_000, (FILES - 0.5) * FILE_BYTES])(
    `a restore ${isLoss ? 'fails, and keeps nothing' : 'succeeds'} (checkpoints after %i bytes)`,
    async (checkpointBytes) => {
      const record = await backUp();
      const fails = `[ -e "$0.ran" ] && exit 0\n: > "$0.ran"\nsleep 0.2\necho "sync: ${why}" >&2\nexit 1`;
      writeFileSync(path('sync'), `#!/bin/sh\n${fails}\n`, { mode: 0o755 });
      vi.stubEnv('PATH', `${root}:${process.env['PATH']}`);
      onTestFinished(() => void vi.unstubAllEnvs());
      const restored = restore({ from: storeWith([]), key, record }, path('back'), ignore, {
        checkpointBytes,
      });
      if (isLoss) await expect(restored).rejects.toThrow(why.slice(0, 12));
      else expect(await restored).toEqual([]);
      const others = ['folder', 'store', 'sync', 'sync.ran'];
      expect(readdirSync(root).sort()).toEqual(isLoss ? others : ['back', ...others]);
    },
  );
});

/** Restores with this shell script in the place of `sync`. */
async function restoreWithSync(script: string, target = path('back'), checkpointBytes = 500_000) {
  const record = await backUp();
  writeFileSync(path('sync'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${root}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  return restore({ from: storeWith([]), key, record }, target, ignore, { checkpointBytes });
}

it.each(['new', 'empty'])(
  'a restore without checkpoints syncs before its files appear in the %s target, and afterwards',
  async (target) => {
    if (target === 'empty') mkdirSync(path('back'));
    await restoreWithSync(`ls "${path('back')}" 2>/dev/null | wc -l >>"$0.log"`, path('back'), Infinity);
    expect(readFileSync(path('sync.log'), 'utf8')).toBe(`0\n${readdirSync(path('back')).length}\n`);
  },
);

it('a restore fails, and leaves no target, if the last files do not reach the disk', async () => {
  const lost = 'echo sync: Input/output error >&2; exit 1';
  await expect(restoreWithSync(lost, path('back'), Infinity)).rejects.toThrow('did not take all');
  expect(readdirSync(root).sort()).toEqual(['folder', 'store', 'sync']);
});

it("a restore detects lost writes whatever the user's locale", async () => {
  vi.stubEnv('LC_ALL', 'de_DE.UTF-8');
  const why = 'if [ "$LC_ALL" = C ]; then echo Input/output error; else echo Eingabe-/Ausgabefehler; fi';
  await expect(restoreWithSync(`${why} >&2; exit 1`)).rejects.toMatchObject({ code: 'path' });
});

it.each([
  'Stale file handle',
  'Connection timed out',
  'Structure needs cleaning',
  'Read-only file system',
  'Transport endpoint is not connected',
  'Host is down',
])('a restore fails if one sync reports "%s"', async (why) => {
  const once = `[ -e "$0.ran" ] && exit 0; : > "$0.ran"; echo "sync: error syncing '$2': ${why}" >&2; exit 1`;
  await expect(restoreWithSync(once)).rejects.toMatchObject({ code: 'path' });
});

/** Returns the prototype of all file handles, to watch their syncs. */
async function fileHandles(): Promise<FileHandle> {
  await using any = await open(root);
  onTestFinished(() => void vi.restoreAllMocks());
  return Object.getPrototypeOf(any);
}

it.each([
  ['has no -f', 'echo "sync: illegal option -- f" >&2; exit 1'],
  ['cannot be run', 'exit 127'],
])('where sync %s, a restore syncs each file before it appears, and then the folders', async (_, script) => {
  const handles = await fileHandles();
  const { sync } = handles;
  const synced: string[] = [];
  vi.spyOn(handles, 'sync').mockImplementation(function (this: FileHandle) {
    synced.push(readlinkSync(`/proc/self/fd/${this.fd}`).replace(/\.holdfast-restore-[^/]*/, 'staging'));
    return sync.call(this);
  });
  await restoreWithSync(script, path('back'), Infinity);
  // A link cannot be opened, so the sync of its folder stands for it.
  const names = readdirSync(path('back'), { recursive: true }).filter((name) => name !== 'link');
  const staged = names.map((name) => path('staging', String(name)));
  expect(staged.length).toBeGreaterThanOrEqual(FILES);
  expect(synced).toEqual(expect.arrayContaining([...staged, path('staging')]));
  expect(synced.slice(-2)).toEqual([path('back'), root]);
});

it('without sync, a restore fails if a file does not reach the disk', async () => {
  const handles = await fileHandles();
  const { sync } = handles;
  vi.spyOn(handles, 'sync').mockImplementation(function (this: FileHandle) {
    const isRestored = readlinkSync(`/proc/self/fd/${this.fd}`).includes('.holdfast-restore-');
    return isRestored ? Promise.reject(new Error('EIO: i/o error, fsync')) : sync.call(this);
  });
  await expect(restoreWithSync('exit 127', path('back'), Infinity)).rejects.toThrow('did not take all');
  expect(readdirSync(root).sort()).toEqual(['folder', 'store', 'sync']);
});

it('a restore succeeds where sync is not implemented, whatever its folder is called', async () => {
  mkdirSync(path('no space left on laptop'));
  const unsupported = `echo "sync: error syncing '$2': Function not implemented" >&2; exit 1`;
  expect(await restoreWithSync(unsupported, path('no space left on laptop', 'back'))).toEqual([]);
});

it('a restore fails if sync reports lost writes, and then another error', async () => {
  const lost = `echo "sync: error syncing '$2': Input/output error" >&2`;
  const other = `echo "sync: failed to close '$2': Bad file descriptor" >&2`;
  await expect(restoreWithSync(`${lost}; ${other}; exit 1`)).rejects.toMatchObject({ code: 'path' });
});
