import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type ArchiveResult, archive } from '../../src/backup/create/archive.ts';
import { ARCHIVE_FILE } from '../../src/backup/format/header.ts';
import { x25519IdentityOf, x25519RecipientOf } from '../../src/backup/format/key.ts';
import { type RestoreOptions, restore } from '../../src/backup/restore/restore.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';

const ignore = () => undefined;
const key = new Secret(systemRandom(32));
const recipient = await x25519RecipientOf(key);
let root: string;
let folder: string;
let store: string;
let back: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-backup-'));
  folder = join(root, 'folder');
  store = join(root, 'store');
  back = join(root, 'back');
  mkdirSync(join(folder, 'sub'), { recursive: true });
  writeFileSync(join(folder, 'a.txt'), 'alpha');
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const backup = (): Promise<ArchiveResult> => archive(folder, recipient, store, ignore);
const runRestore = () => restore({ from: store, key }, back, ignore);
/** Restores the backup as if one of the user's devices had vouched for it. */
const restoreVouched = ({ digest: { bytes, sha256 } }: ArchiveResult, how?: RestoreOptions) => {
  const nothing = { count: 0, first: [] };
  const record = {
    device: '',
    folder,
    files: 0,
    bytes: 0,
    archive: { bytes, sha256 },
    leftOut: nothing,
    changed: nothing,
    notKept: {},
  };
  return restore({ from: store, key, record }, back, ignore, how);
};

/** Unpacks the backup with only Debian's age and tar, and returns the folder. */
function tarred(...options: readonly string[]): string {
  const at = join(root, 'tarred');
  mkdirSync(at);
  writeFileSync(join(root, 'key.txt'), x25519IdentityOf(key).reveal());
  const tar = execFileSync('age', ['-d', '-i', join(root, 'key.txt'), join(store, ARCHIVE_FILE)], {
    maxBuffer: 1 << 24,
  });
  execFileSync('tar', ['-xp', '--no-same-owner', '-C', at, ...options], { input: tar });
  return at;
}

/**
 * Lists what a restore must reproduce, by path: kind, permissions, time to the microsecond, and content or
 * link target.
 */
function inventory(at: string): Record<string, unknown> {
  const found: Record<string, unknown> = {};
  for (const path of ['.', ...readdirSync(at, { recursive: true, encoding: 'utf8' })].sort()) {
    const stat = lstatSync(join(at, path), { bigint: true });
    const content = stat.isFile()
      ? readFileSync(join(at, path), 'latin1')
      : stat.isSymbolicLink()
        ? readlinkSync(join(at, path))
        : '';
    found[path] = [stat.mode, stat.mtimeNs / 1000n, stat.nlink, content];
  }
  return found;
}

describe('a restored folder', () => {
  it('has its permissions, times, empty files and folders, internal links, hard links, and read-only folders', async () => {
    const at = (...names: string[]) => join(folder, ...names);
    writeFileSync(at('sub', 'big.bin'), systemRandom(60_000));
    writeFileSync(at('sub', 'blocks.bin'), Buffer.alloc(2 << 20, 'x'));
    chmodSync(at('sub', 'big.bin'), 0o646);
    writeFileSync(at('empty'), '');
    mkdirSync(at('empty folder'));
    symlinkSync('../a.txt', at('sub', 'link'));
    symlinkSync('nowhere', at('dangling'));
    symlinkSync('.', at('sub', 'self'));
    const touch = (path: string, time: string) => execFileSync('touch', ['-h', '-d', time, at(path)]);
    touch('dangling', '@1000000000.987654321');
    linkSync(at('a.txt'), at('sub', 'twin'));
    touch('a.txt', '@1234567890.123456789');
    touch('empty', '1960-02-29 12:00:00.000001');
    utimesSync(at('sub', 'big.bin'), 1, 5_000_000_000.5);
    mkdirSync(at('closed', 'in it'), { recursive: true });
    writeFileSync(at('closed', 'in it', 'file'), 'f');
    chmodSync(at('closed', 'in it'), 0o500);
    chmodSync(at('closed'), 0o1555);
    for (const path of ['sub', 'closed', '.']) touch(path, '@1111111111.111111111');
    const before = inventory(folder);
    expect(await backup()).toMatchObject({ leftOut: [], changed: [] });
    await runRestore();
    expect(inventory(back)).toEqual(before);
    expect(lstatSync(join(back, 'a.txt')).ino).toBe(lstatSync(join(back, 'sub', 'twin')).ino);
  });

  it.each([true, false])(
    'keeps the holes of sparse files, even when Debian’s tar unpacks it (Perl finds them: %s)',
    async (perl) => {
      const file = join(folder, 'disk.img');
      truncateSync(join(folder, 'a.txt'), 300_000);
      writeFileSync(file, 'begins');
      truncateSync(file, 20 << 20);
      appendFileSync(file, 'ends');
      writeFileSync(join(folder, 'ends in a hole'), 'x');
      truncateSync(join(folder, 'ends in a hole'), 9 << 20);
      const before = inventory(folder);
      if (!perl) vi.stubEnv('PATH', '');
      expect((await backup()).bytes).toBeLessThan(1 << 20);
      vi.unstubAllEnvs();
      await runRestore();
      for (const at of [back, tarred()]) {
        expect(inventory(at)).toEqual(before);
        expect(lstatSync(join(at, 'disk.img')).blocks * 512).toBeLessThan(4 << 20);
      }
    },
  );

  it('keeps any UTF-8 name, even when Debian’s tar unpacks it', async () => {
    const names = [
      'ü',
      `${'ü'.repeat(60)} of more than a header's hundred bytes`,
      'new\nline',
      `${'long '.repeat(30)}\n20 linkpath=pwd\n`,
      'back\\slash',
      'a\\..\\b',
      '..\\up',
      'C:drive',
      '...',
      '-rf',
      ' ',
      '名'.repeat(85),
      'e\u0301 and \u00e9',
      '\ufeffmark',
      'star*?"<>|',
    ];
    for (const name of names) writeFileSync(join(folder, name), name);
    symlinkSync('名'.repeat(85), join(folder, 'long link'));
    linkSync(join(folder, '名'.repeat(85)), join(folder, 'twin of 名'));
    let deep = folder;
    for (let i = 0; i < 30; i++) deep = join(deep, 'ä'.repeat(30));
    mkdirSync(deep, { recursive: true });
    writeFileSync(join(deep, 'bottom'), '');
    const before = inventory(folder);
    expect((await backup()).leftOut).toEqual([]);
    await runRestore();
    expect(inventory(back)).toEqual(before);
    expect(inventory(tarred())).toEqual(before);
  });

  it('has no set-id bits, because its files may get another owner', async () => {
    chmodSync(join(folder, 'a.txt'), 0o6755);
    await backup();
    await runRestore();
    expect(lstatSync(join(back, 'a.txt')).mode & 0o7777).toBe(0o755);
  });

  it.skipIf(process.getuid?.() !== 0)(
    'keeps owners and set-id bits with --owners, and warns root otherwise',
    async () => {
      chownSync(join(folder, 'a.txt'), 1234, 5678);
      chmodSync(join(folder, 'a.txt'), 0o6755);
      const made = await backup();
      expect(await restoreVouched(made)).toEqual([
        { path: '.', why: expect.stringMatching(/^1 files.*--owners/) },
      ]);
      rmSync(back, { recursive: true });
      expect(await restoreVouched(made, { owners: true })).toEqual([]);
      const { uid, gid, mode } = lstatSync(join(back, 'a.txt'));
      expect([uid, gid, mode & 0o7777]).toEqual([1234, 5678, 0o6755]);
    },
  );
});

describe('a backup of unusual files', () => {
  it('keeps symbolic links unchanged, wherever they point, and a restore creates them if a device vouches for the backup', async () => {
    const links = {
      'sub/absolute': '/etc/passwd',
      'sub/out': '../../outside',
      up: '..',
      'sub/top': '..',
      // This link's target looks like it is inside the folder, but leads out of it once `top` is followed.
      'sub/through': 'top/..',
    };
    for (const [path, target] of Object.entries(links)) symlinkSync(target, join(folder, path));
    const found = () =>
      Object.fromEntries(Object.keys(links).map((path) => [path, readlinkSync(join(back, path))]));
    const archived = await backup();
    expect(archived.leftOut).toEqual([]);
    expect(await restoreVouched(archived)).toEqual([]);
    expect(found()).toEqual(links);
    rmSync(back, { recursive: true });
    const outside = ['sub/absolute', 'sub/out', 'sub/through', 'up'];
    expect((await runRestore()).map(({ path }) => path).sort()).toEqual(outside);
    expect(readlinkSync(join(back, 'sub/top'))).toBe('..');
    for (const path of outside) expect(() => lstatSync(join(back, path))).toThrow('ENOENT');
  });

  it('keeps names and links that are not UTF-8 byte for byte, and Debian’s tar unpacks them', async () => {
    const odd = (...bytes: number[]) => Buffer.concat([Buffer.from(`${folder}/`), Buffer.of(...bytes)]);
    writeFileSync(odd(0x6c, 0xe9), 'latin');
    writeFileSync(odd(...new Array<number>(250).fill(0xff)), 'long');
    mkdirSync(odd(0xe4));
    writeFileSync(odd(0xe4, 0x2f, 0xc3, 0xa4, 0xfc), 'inside');
    symlinkSync(Buffer.of(0x6c, 0xe9), odd(0xfe));
    linkSync(odd(0x6c, 0xe9), odd(0x6d, 0xe9));
    // Read the names with `find`, as Latin-1, because node:fs cannot list such a folder recursively.
    const names = (at: string) =>
      execFileSync('find', ['.', '-printf', '%P -> %l\\0'], { cwd: at, encoding: 'latin1' })
        .split('\0')
        .sort();
    const before = names(folder);
    expect((await backup()).leftOut).toEqual([]);
    expect(await runRestore()).toEqual([]);
    expect(names(back)).toEqual(before);
    expect(
      readFileSync(Buffer.concat([Buffer.from(`${back}/`), Buffer.of(0xe4, 0x2f, 0xc3, 0xa4, 0xfc)]), 'utf8'),
    ).toBe('inside');
    expect(readlinkSync(Buffer.concat([Buffer.from(`${back}/`), Buffer.of(0xfe)]), 'buffer')).toEqual(
      Buffer.of(0x6c, 0xe9),
    );
    expect(names(tarred())).toEqual(before);
  });

  it('keeps extended attributes and access lists, for a restore and for Debian’s tar', async () => {
    const odd = join(folder, 'sub', 'new\nline ü');
    writeFileSync(odd, 'x', { mode: 0o444 });
    execFileSync('setfattr', ['-n', 'user.note', '-v', '0x00ff3d0a', odd]);
    execFileSync('setfattr', ['-n', 'user.note', '-v', 'of the folder', join(folder, 'sub')]);
    // A name that is not UTF-8.
    execFileSync(
      'sh',
      ['-c', `cd sub; : >"$(printf '\\351')"; setfattr -n user.note -v latin "$(printf '\\351')"`],
      { cwd: folder },
    );
    execFileSync('setfacl', ['-m', 'u:1234:r', join(folder, 'a.txt')]);
    const found = (at: string) =>
      execFileSync('getfattr', ['-R', '-d', '-m', '-', '-e', 'hex', '.'], { cwd: at, encoding: 'utf8' });
    const before = found(folder);
    expect(before).toContain('user.note=0x00ff3d0a');
    expect(before).toContain('posix_acl_access');
    const archived = await backup();
    expect(await restoreVouched(archived)).toEqual([]);
    expect(found(back)).toBe(before);
    expect(lstatSync(join(back, 'sub', 'new\nline ü')).mode & 0o777).toBe(0o444);
    expect(found(tarred('--xattrs'))).toContain('user.note=0x00ff3d0a');
    rmSync(back, { recursive: true });
    expect(await runRestore()).toMatchObject([{ why: expect.stringContaining('no device of yours') }]);
  });

  it('counts the files whose attributes it cannot read, because a program is missing', async () => {
    const { PATH } = process.env;
    process.env['PATH'] = join(folder, 'sub');
    symlinkSync('/usr/bin/xargs', join(folder, 'sub', 'xargs'));
    try {
      expect(await backup()).toMatchObject({ leftOut: [], notKept: { attributes: 4 } });
    } finally {
      process.env['PATH'] = PATH;
    }
  });

  it('counts sockets and pipes, which no backup keeps', async () => {
    const server = createServer().listen(join(folder, 'socket'));
    await new Promise((resolve) => server.once('listening', resolve));
    try {
      execFileSync('mkfifo', [join(folder, 'pipe')]);
      expect(await backup()).toMatchObject({ leftOut: [], notKept: { sockets: 1, pipes: 1 } });
    } finally {
      await new Promise((resolve) => server.close(resolve));
    }
    await runRestore();
    expect(readdirSync(back).sort()).toEqual(['a.txt', 'sub']);
  });

  it('skips its own target if that is inside the folder', async () => {
    const inside = join(folder, 'sub', 'backups');
    await archive(folder, recipient, inside, ignore);
    const { bytes, leftOut } = await archive(folder, recipient, inside, ignore);
    expect(leftOut).toEqual([]);
    expect(bytes).toBeLessThan(10_000);
    await expect(archive(folder, recipient, folder, ignore)).rejects.toMatchObject({ code: 'path' });
  });
});

describe('a file that changes while it is read', () => {
  /** Backs up the folder, and calls `act` once the backup is past its first mebibyte. */
  const during = (act: () => void) => {
    let done = false;
    return archive(folder, recipient, store, (bytes) => {
      if (!done && bytes > 1 << 20) {
        done = true;
        act();
      }
    });
  };
  const big = () => join(folder, 'big');
  const bytes = 16 << 20;

  it('is truncated to its original size if it is large, and reported', async () => {
    writeFileSync(big(), Buffer.alloc(bytes, 'x'));
    const { changed } = await during(() => appendFileSync(big(), 'more'));
    expect(changed).toEqual([{ path: 'big', why: 'it changed while it was read' }]);
    await runRestore();
    expect(readFileSync(join(back, 'big')).equals(Buffer.alloc(bytes, 'x'))).toBe(true);
  });

  it('is filled with zeros if it shrinks, and reported', async () => {
    writeFileSync(big(), Buffer.alloc(bytes, 'x'));
    const { changed } = await during(() => truncateSync(big(), 14 << 20));
    expect(changed).toEqual([
      { path: 'big', why: `${2 << 20} bytes of it could not be read: the backup has zeros for them` },
    ]);
    await runRestore();
    expect(
      readFileSync(join(back, 'big')).equals(
        Buffer.concat([Buffer.alloc(14 << 20, 'x'), Buffer.alloc(2 << 20)]),
      ),
    ).toBe(true);
  });

  it('does not stop the other files, even if it vanishes or becomes a link', async () => {
    writeFileSync(big(), Buffer.alloc(bytes, 'x'));
    // The backup has listed these files already when it begins with "big", and reads them only after it.
    for (const name of ['gone', 'kept', 'turned']) writeFileSync(join(folder, name), name);
    const { leftOut } = await during(() => {
      rmSync(join(folder, 'gone'));
      rmSync(join(folder, 'turned'));
      symlinkSync('/etc/passwd', join(folder, 'turned'));
    });
    expect(leftOut).toEqual([]);
    await runRestore();
    expect(readdirSync(back)).toEqual(['a.txt', 'big', 'kept', 'sub']);
  });
});

describe('a backup', () => {
  it('can be decrypted and unpacked with age and tar alone', async () => {
    await backup();
    expect(readFileSync(join(tarred(), 'a.txt'), 'utf8')).toBe('alpha');
  });

  it('is compressed if the person wants it, except what is compressed already, and Debian’s tar unpacks it', async () => {
    writeFileSync(join(folder, 'photo'), systemRandom(60_000));
    writeFileSync(join(folder, 'text'), 'Dear Bob, '.repeat(300_000));
    const { bytes } = await archive(folder, recipient, store, ignore, { compress: true });
    expect(bytes).toBeGreaterThan(60_000);
    expect(bytes).toBeLessThan(70_000);
    await runRestore();
    const before = inventory(folder);
    for (const at of [back, tarred('--zstd')]) expect(inventory(at)).toEqual(before);
  });

  it('is refused entirely if it is truncated or changed, and leaves nothing behind', async () => {
    writeFileSync(join(folder, 'big'), systemRandom(60_000));
    await backup();
    const file = join(store, ARCHIVE_FILE);
    const whole = readFileSync(file);
    for (const damaged of [
      whole.subarray(0, -20_000),
      whole.map((byte, i) => (i === whole.length - 9 ? byte ^ 1 : byte)),
    ]) {
      writeFileSync(file, damaged);
      await expect(runRestore()).rejects.toMatchObject({ code: 'malformed' });
      expect(existsSync(back)).toBe(false);
      expect(readdirSync(root).filter((name) => name.startsWith('.holdfast'))).toEqual([]);
    }
  });

  it('does not open with another key or over an existing folder, and a missing one is reported by name', async () => {
    await backup();
    await expect(
      restore({ from: store, key: new Secret(systemRandom(32)) }, back, ignore),
    ).rejects.toMatchObject({ code: 'malformed' });
    await expect(restore({ from: store, key }, folder, ignore)).rejects.toMatchObject({ code: 'path' });
    await expect(restore({ from: root, key }, back, ignore)).rejects.toMatchObject({ code: 'path' });
  });

  it('is restored into an empty folder too', async () => {
    await backup();
    mkdirSync(back);
    await runRestore();
    expect(inventory(back)).toEqual(inventory(folder));
  });

  it('that is interrupted leaves the previous one, and removes leftovers of killed ones after a day', async () => {
    await backup();
    const before = readFileSync(join(store, ARCHIVE_FILE));
    writeFileSync(join(folder, 'big'), Buffer.alloc(4 << 20));
    const broken = archive(folder, recipient, store, (bytes) => {
      if (bytes > 1 << 20) throw new Error('the lid was closed');
    });
    await expect(broken).rejects.toThrow('the lid was closed');
    expect(readFileSync(join(store, ARCHIVE_FILE)).equals(before)).toBe(true);
    expect(readdirSync(store)).toEqual([ARCHIVE_FILE]);
    const abandoned = join(store, `${ARCHIVE_FILE}.0011223344556677.partial`);
    const underWay = join(store, `${ARCHIVE_FILE}.8899aabbccddeeff.partial`);
    for (const path of [abandoned, underWay]) writeFileSync(path, 'x');
    utimesSync(abandoned, 1, Date.now() / 1000 - 2 * 86_400);
    await backup();
    expect([existsSync(abandoned), existsSync(underWay)]).toEqual([false, true]);
    await runRestore();
    expect(lstatSync(join(back, 'big')).size).toBe(4 << 20);
  });

  it('is not changed by a later one that is killed', async () => {
    await backup();
    const before = readFileSync(join(store, ARCHIVE_FILE));
    writeFileSync(join(folder, 'big'), Buffer.alloc(4 << 20));
    const program = `
      import { archive } from '${join(import.meta.dirname, '../../src/backup/create/archive.ts')}';
      const kill = (bytes) => bytes > 1 << 20 && process.kill(process.pid, 'SIGKILL');
      await archive('${folder}', '${recipient}', '${store}', kill);`;
    expect(spawnSync(process.execPath, ['--input-type=module-typescript', '-e', program]).signal).toBe(
      'SIGKILL',
    );
    expect(readFileSync(join(store, ARCHIVE_FILE)).equals(before)).toBe(true);
    await runRestore();
    expect(readdirSync(back).sort()).toEqual(['a.txt', 'sub']);
  });

  it('of a folder that does not exist fails, and stores nothing', async () => {
    await expect(archive(join(root, 'none'), recipient, store, ignore)).rejects.toMatchObject({
      code: 'path',
    });
    expect(existsSync(join(store, ARCHIVE_FILE))).toBe(false);
  });
});
