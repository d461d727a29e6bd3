/**
 * Measures how fast a backup is made and restored, compared with Debian's `age` and with the plain cipher of
 * node:crypto, on the same file. It runs the built program.
 */

import { execFile } from 'node:child_process';
import { createCipheriv, randomBytes } from 'node:crypto';
import { createReadStream, createWriteStream, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { ARCHIVE_FILE } from '../../src/backup/format/header.ts';
import { x25519IdentityOf, x25519RecipientOf } from '../../src/backup/format/key.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { builtProgram } from './built.ts';
import { temporaryFolder } from './cleanup.ts';
import { logProgress, report, round } from './report.ts';

const run = promisify(execFile);
const PROJECT = join(import.meta.dirname, '../..');
const MIB = 2 ** 20;
const CHUNK_BYTES = 65_536;
const TURNS = 3;
const AUTHOR = { device: '00000000', recordKey: undefined };
const nothing = (): void => undefined;

/** Encrypts a file with the plain cipher, and reads and writes the same number of bytes as the others. */
async function bareCipher(from: string, to: string): Promise<void> {
  const key = randomBytes(32);
  let counter = 0;
  await pipeline(
    createReadStream(from, { highWaterMark: MIB }),
    async function* (source: AsyncIterable<Buffer>) {
      for await (const block of source) {
        const parts: Buffer[] = [];
        for (let at = 0; at < block.length; at += CHUNK_BYTES) {
          const nonce = Buffer.alloc(12);
          nonce.writeUInt32BE(counter++);
          const cipher = createCipheriv('chacha20-poly1305', key, nonce, { authTagLength: 16 });
          parts.push(cipher.update(block.subarray(at, at + CHUNK_BYTES)));
          cipher.final();
          parts.push(cipher.getAuthTag());
        }
        yield Buffer.concat(parts);
      }
    },
    createWriteStream(to),
  );
}

type Work = (output: string) => Promise<unknown>;

/**
 * @returns the shortest time of each. They take turns, because the speed of a disk changes from minute to
 * minute.
 */
async function fastest<Name extends string>(
  output: string,
  works: Readonly<Record<Name, Work>>,
): Promise<Record<Name, number>> {
  const bestMs: Record<string, number> = {};
  for (let turn = 0; turn < TURNS; turn += 1) {
    for (const [name, work] of Object.entries<Work>(works)) {
      const beganMs = performance.now();
      await work(output);
      bestMs[name] = Math.min(bestMs[name] ?? Number.POSITIVE_INFINITY, performance.now() - beganMs);
      rmSync(output, { recursive: true });
    }
  }
  return bestMs;
}

/** @param project a checkout */
async function loadProgram(project: string) {
  const folder = join(await builtProgram(project), '../../..');
  const load = <T>(path: string): Promise<T> => import(join(folder, path.replace(/ts$/, 'js')));
  return {
    program: folder,
    ...(await load<typeof import('../../src/backup/create/archive.ts')>('src/backup/create/archive.ts')),
    ...(await load<typeof import('../../src/backup/storage/folder.ts')>('src/backup/storage/folder.ts')),
    ...(await load<typeof import('../../src/backup/restore/restore.ts')>('src/backup/restore/restore.ts')),
  };
}

/** @returns by how much the peak memory of a process that makes a backup grows with each empty file */
async function kibPerFile(
  program: string,
  source: string,
  recipient: string,
  files: number,
): Promise<number> {
  const code = `const { archive } = await import(${JSON.stringify(join(program, 'src/backup/create/archive.js'))});
    await archive(process.argv[1], process.argv[2], process.argv[1] + '.store', () => undefined);
    console.log(/VmHWM:\\s+(\\d+)/.exec(fs.readFileSync('/proc/self/status', 'utf8'))[1]);`;
  const peakWith = async (from: number, to: number): Promise<number> => {
    for (let i = from; i < to; i += 1) {
      const folder = join(source, `album ${Math.floor(i / 100)}`);
      if (i % 100 === 0) mkdirSync(folder, { recursive: true });
      writeFileSync(join(folder, `IMG_${i}.jpg`), '');
    }
    return Number((await run(process.execPath, ['-e', code, source, recipient])).stdout);
  };
  // The first files let the heap grow to its working size.
  const before = await peakWith(0, files);
  return ((await peakWith(files, 3 * files)) - before) / (2 * files);
}

async function writeSource(folder: string, sizeMiB: number): Promise<void> {
  logProgress(`a backup of ${sizeMiB} MiB`);
  mkdirSync(folder);
  const [file, block] = [join(folder, 'file'), randomBytes(MIB)];
  for (let i = 0; i < sizeMiB; i += 1) writeFileSync(file, block, { flag: 'a' });
  // Otherwise the first turns would share the disk with the writing of the source.
  await run('sync', [file]);
}

const ratesOf = (ms: Readonly<Record<string, number>>, sizeMiB: number): Record<string, number> =>
  Object.fromEntries(Object.entries(ms).map(([name, spent]) => [name, round((1000 * sizeMiB) / spent)]));

/** Does all that `holdfast backup` and `holdfast restore` do with the data. Each restores the other's backup. */
export async function backupBesideRelease(checkout: string, sizeMiB: number): Promise<void> {
  const { folder, remove } = temporaryFolder();
  const source = join(folder, 'source');
  const key = new Secret(new Uint8Array(randomBytes(32)));
  const header = { recipient: await x25519RecipientOf(key) };
  const prepare = async (project: string, store: string) => {
    const { folderTarget, restore, writeVersion } = await loadProgram(project);
    const backUp = (to: string) => writeVersion(source, folderTarget(to), header, AUTHOR, nothing);
    const { version, record } = await backUp(store);
    return { backUp, restore, made: { from: join(store, version), key, record } };
  };
  await writeSource(source, sizeMiB);
  const now = await prepare(PROJECT, join(folder, 'now'));
  const before = await prepare(checkout, join(folder, 'before'));
  const ms = await fastest(join(folder, 'output'), {
    backupBefore: before.backUp,
    backup: now.backUp,
    restoreBefore: (to) => before.restore(now.made, to, nothing),
    restore: (to) => now.restore(before.made, to, nothing),
  });
  report('last-release-backup', {
    sizeMiB,
    mibPerSecond: ratesOf(ms, sizeMiB),
    backupRatio: round(ms.backupBefore / ms.backup),
    restoreRatio: round(ms.restoreBefore / ms.restore),
  });
  await remove();
}

export async function backup(sizeMiB: number): Promise<void> {
  const { folder, remove } = temporaryFolder();
  const at = (...path: string[]) => join(folder, ...path);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(remove);
  const { archive, folderTarget, restore, writeVersion, program } = await loadProgram(PROJECT);
  await writeSource(at('source'), sizeMiB);
  const key = new Secret(new Uint8Array(randomBytes(32)));
  const recipient = await x25519RecipientOf(key);
  writeFileSync(at('key'), `${x25519IdentityOf(key).reveal()}\n`, { mode: 0o600 });
  const [from, file] = [at('store'), at('source', 'file')];
  const { bytes, digest, files } = await archive(at('source'), recipient, from, nothing);
  const none = { count: 0, first: [] };
  const record = {
    device: '',
    folder,
    files,
    bytes,
    archive: digest,
    leftOut: none,
    changed: none,
    notKept: {},
  };
  const age = (to: string) => run('age', ['-r', recipient, '-o', to, file]);
  const ms = await fastest(at('output'), {
    holdfast: (to) => archive(at('source'), recipient, to, nothing),
    verified: (to) => writeVersion(at('source'), folderTarget(to), { recipient }, AUTHOR, nothing),
    age,
    ageSynced: (to) => age(to).then(() => run('sync', [to])),
    bareCipher: (to) => bareCipher(file, to),
    holdfastRestore: (to) => restore({ from, key }, to, nothing),
    recordedRestore: (to) => restore({ from, key, record }, to, nothing),
    ageRestore: (to) => run('age', ['-d', '-i', at('key'), '-o', to, join(from, ARCHIVE_FILE)]),
  });
  report('backup', {
    sizeMiB,
    turns: TURNS,
    mibPerSecond: ratesOf(ms, sizeMiB),
    ofAge: round(ms.age / ms.holdfast),
    // A backup counts as made only when it is on the disk, so compare it with an `age` that syncs as well.
    ofAgeSynced: round(ms.ageSynced / ms.holdfast),
    verifiedOfAge: round(ms.age / ms.verified),
    ofBareCipher: round(ms.bareCipher / ms.holdfast),
    restoreOfAge: round(ms.ageRestore / ms.holdfastRestore),
    recordedRestoreOfAge: round(ms.ageRestore / ms.recordedRestore),
    kibPerFile: round(await kibPerFile(program, at('files'), recipient, 200 * sizeMiB)),
  });
}
