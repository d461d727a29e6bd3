/** Tests that a backup leaves out what the user excludes, and nothing else. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { ExcludeOptions } from '../../src/backup/files/exclude.ts';
import { type SkipReason, walk } from '../../src/backup/files/walk.ts';

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-skip-'));
  for (const path of [
    'a.tmp',
    '.b.tmp',
    'a+b.txt',
    'build/x',
    'app/build/y',
    'app/src/build.ts',
    'app/deep/er/z.o',
  ])
    put(path, 'x');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

function put(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

async function filesWith(skipping: ExcludeOptions): Promise<{ files: string[]; skipped: SkipReason[] }> {
  const files: string[] = [];
  const skipped: SkipReason[] = [];
  for await (const { names, stat } of walk(
    root,
    { leftOut: () => undefined, skipped: (kind) => skipped.push(kind) },
    skipping,
  ))
    if (stat.isFile()) files.push(names.join('/'));
  return { files, skipped };
}

const ALL = ['.b.tmp', 'a+b.txt', 'a.tmp', 'app/build/y', 'app/deep/er/z.o', 'app/src/build.ts', 'build/x'];

it.each<[string, string[]]>([
  ['*.tmp', ['.b.tmp', 'a.tmp']],
  ['build', ['app/build/y', 'build/x']],
  ['build/', ['app/build/y', 'build/x']],
  ['/build', ['build/x']],
  ['*/build', ['app/build/y']],
  ['app/**/*.o', ['app/deep/er/z.o']],
  ['a+b.tx?', ['a+b.txt']],
  ['a.b*', []],
  ['./build', ['build/x']],
  ['BUILD', []],
  ['a.tmp/', ['a.tmp']],
  ['app/**.o', ['app/deep/er/z.o']],
  ['/a**/y', ['app/build/y']],
  ['app/**', ['app/build/y', 'app/deep/er/z.o', 'app/src/build.ts']],
  ['[a-c].tmp', ['a.tmp']],
])('the exclude pattern %s leaves out %j', async (pattern, gone) => {
  expect((await filesWith({ exclude: [pattern] })).files).toEqual(ALL.filter((path) => !gone.includes(path)));
});

it('the content of caches is left out and counted, unless CACHEDIR.TAG lacks its signature', async () => {
  put('cache/CACHEDIR.TAG', 'Signature: 8a477f597d28d172789f06886806bc55\n# made by a test');
  put('cache/junk', 'x');
  put('notes/CACHEDIR.TAG', 'what is this?');
  expect(await filesWith({})).toEqual({ files: [...ALL, 'notes/CACHEDIR.TAG'], skipped: ['caches'] });
  expect((await filesWith({ withCaches: true })).files).toContain('cache/junk');
});

it('virtual file systems such as /proc are left out, because some of their files never end', async ({
  skip,
}) => {
  mkdirSync(join(root, 'proc'));
  skip(
    spawnSync('mount', ['-t', 'proc', 'proc', join(root, 'proc')]).status !== 0,
    'this user may not mount',
  );
  try {
    expect(await filesWith({})).toEqual({ files: ALL, skipped: ['mounts'] });
  } finally {
    execFileSync('umount', [join(root, 'proc')]);
  }
});

it('file systems that are mounted inside the folder can be left out', async ({ skip }) => {
  mkdirSync(join(root, 'mounted'));
  skip(
    spawnSync('mount', ['-t', 'tmpfs', 'tmpfs', join(root, 'mounted')]).status !== 0,
    'this user may not mount',
  );
  try {
    put('mounted/film', 'x');
    expect((await filesWith({})).files).toContain('mounted/film');
    expect(await filesWith({ oneFileSystem: true })).toEqual({ files: ALL, skipped: ['mounts'] });
  } finally {
    execFileSync('umount', [join(root, 'mounted')]);
  }
});
