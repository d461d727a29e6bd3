/** `holdfast release verify`, as somebody who downloads a release runs it. */
import { spawnSync } from 'node:child_process';
import { createWriteStream, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { signManifest } from '../../../scripts/release/sign.ts';
import { collect, packRelease } from '../../../src/node/release/archive.ts';
import { CORE_FILE } from '../../../src/node/release/core-files.ts';
import { isSignedBy, parseNote } from '../../../src/protocol/tlog/note.ts';
import { parseVkey } from '../../../src/protocol/tlog/vkey.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { FACTS, install, keyOf, layOut, temporary } from './small.ts';

const folder = temporary('holdfast-signing-');
const archive = join(folder, 'holdfast-0.1.0-linux-x64.tar');
const NAME = 'example.org/holdfast-code';
let whole: Buffer;

beforeAll(async () => {
  await pipeline(
    packRelease(layOut(folder), collect(join(folder, 'release'), FACTS)),
    createWriteStream(archive),
  );
  whole = readFileSync(archive);
});
beforeEach(() => writeFileSync(archive, whole));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

const holdfast = (...args: readonly string[]) =>
  spawnSync(process.execPath, [MAIN, ...args], { encoding: 'utf8' });

describe('a signed release', () => {
  let vkey = '';
  beforeAll(async () => {
    const manifest = readFileSync(join(import.meta.dirname, 'golden/manifest.golden.json'));
    const signed = await signManifest(manifest, NAME, keyOf('release'));
    writeFileSync(`${archive}.note`, signed.note);
    ({ vkey } = signed);
  });

  test('verifies with the printed key, and its measurement is the digest of the manifest', () => {
    const { status, stdout } = holdfast('release', 'verify', archive, '--key', vkey, '--json');
    expect(status).toBe(0);
    const manifest = readFileSync(join(import.meta.dirname, 'golden/manifest.golden.json'));
    expect(whole.includes(manifest)).toBe(true);
    const measurement = spawnSync('sha256sum', { input: manifest, encoding: 'utf8' }).stdout.slice(0, 64);
    expect(JSON.parse(stdout)).toMatchObject({
      measurement,
      version: '0.1.0',
      commit: FACTS.commit,
      files: 8,
    });
  });

  test('has a signature in the form of a note, like those of the log', () => {
    const note = parseNote(readFileSync(`${archive}.note`, 'utf8'));
    expect(isSignedBy(note, parseVkey(vkey))).toBe(true);
  });

  test.each<[string, RegExp, (text: Buffer) => Buffer]>([
    [
      'one byte of a file changed',
      /src\/cli\/main.ts: its bytes differ/,
      (tar) => changed(tar, 'started', 'Started'),
    ],
    [
      'one byte of the manifest changed',
      /manifest.json: its bytes differ/,
      (tar) => changed(tar, '"platform":"linux-x64"', '"platform":"linux-x65"'),
    ],
    [
      'cut in the middle',
      /release-refused: the archive ends too early, or the file is not an archive/,
      (tar) => tar.subarray(0, tar.length / 2),
    ],
    [
      'something else in front',
      /does not begin with manifest.json/,
      (tar) => tar.subarray(tar.indexOf('LICENSE\0')),
    ],
    [
      'no archive',
      /release-refused: the archive ends too early, or the file is not an archive/,
      () => Buffer.from('something'),
    ],
  ])('is refused with %s', (_, why, change) => {
    writeFileSync(archive, change(whole));
    const { status, stdout, stderr } = holdfast('release', 'verify', archive, '--key', vkey);
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toMatch(why);
  });

  test('is refused with the key of somebody else', async () => {
    mkdirSync(join(folder, 'other'));
    const other = await install(join(folder, 'other'), keyOf('somebody else'));
    const { status, stderr } = holdfast('release', 'verify', archive, '--key', other.vkey);
    expect({ status, stderr }).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/no good signature by example.org/),
    });
  });

  test('keeps its first signature when another key signs it too', async () => {
    const before = readFileSync(`${archive}.note`, 'utf8');
    const manifest = readFileSync(join(import.meta.dirname, 'golden/manifest.golden.json'));
    const { note, vkey: second } = await signManifest(manifest, 'second.example', keyOf('second'), before);
    writeFileSync(`${archive}.note`, note);
    expect(holdfast('release', 'verify', archive, '--key', vkey, '--key', second).status).toBe(0);
    writeFileSync(`${archive}.note`, before);
  });

  test('is refused without a signature', () => {
    const { status, stderr } = holdfast(
      'release',
      'verify',
      archive,
      '--key',
      vkey,
      '--note',
      join(folder, 'nowhere'),
    );
    expect({ status, stderr }).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/is missing: this release is not signed/),
    });
  });
});

describe('the measurement of the core', () => {
  const sha256sum = (cwd: string, ...paths: string[]) =>
    spawnSync('sha256sum', paths, { cwd, encoding: 'utf8' }).stdout;

  /** Installs and packs a release whose core is its main file, and verifies both forms. */
  async function verified(name: string, change: (root: string) => void) {
    const packed = join(folder, `${name}.tar`);
    const { root, vkey, note } = await install(join(folder, name), undefined, (path) => {
      writeFileSync(join(path, CORE_FILE), sha256sum(path, FACTS.runtime.file, FACTS.main));
      change(path);
    });
    await pipeline(packRelease(root, collect(root, FACTS)), createWriteStream(packed));
    writeFileSync(`${packed}.note`, note);
    const results = [root, packed].map((file) => holdfast('release', 'verify', file, '--key', vkey));
    return { results, digest: sha256sum(root, CORE_FILE).slice(0, 64) };
  }

  test("is the digest of the core's file list, whatever other files change", async () => {
    const { results, digest } = await verified('server', (root) => writeFileSync(join(root, 'LICENSE'), ''));
    for (const { stdout } of results) expect(stdout).toContain(`\ncore         ${digest}\n`);
  });

  test('is refused if a file of the core changed and the list did not', async () => {
    const { results } = await verified('stale', (root) => writeFileSync(join(root, FACTS.main), ''));
    for (const result of results)
      expect(result).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining(FACTS.main) });
  });
});

function changed(tar: Buffer, from: string, to: string): Buffer {
  const copy = Buffer.from(tar);
  copy.write(to, copy.lastIndexOf(from));
  return copy;
}
