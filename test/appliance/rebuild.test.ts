/**
 * Tests what `deploy build` and `deploy observe` refuse before they build. test/docs/tpm-short-path.test.ts runs
 * real builds.
 */
import {
  createReadStream,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { requireSamePackages } from '../../src/appliance/image-builder/packages.ts';
import { ensureImage, reproduceImage } from '../../src/appliance/image-builder/rebuild.ts';
import { measure, readArchive } from '../../src/node/exports/release.ts';
import { collect, packRelease } from '../../src/node/release/archive.ts';
import { smallImage } from '../../src/operator/dev/simulation/small-image.ts';
import { withFolderLock } from '../../src/platform/exports/deployment.ts';
import { FACTS, layOut } from '../node/release/small.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-rebuild-'));
const at = (path: string): string => join(folder, path);
const [release, image] = [at('1.0.0.tar'), at('image-2')];
const say = (): void => undefined;
const line = (digit: string, name: string, mirror = 'ours'): string =>
  `${digit.repeat(64)} https://${mirror}.example/pool/${name}.deb\n`;

beforeAll(async () => {
  const root = layOut(folder);
  for (const version of ['1.0.0', '1.0.1'])
    await pipeline(
      packRelease(root, collect(root, { ...FACTS, version })),
      createWriteStream(at(`${version}.tar`)),
    );
  smallImage(image, 2);
  const facts = JSON.parse(readFileSync(at('image-2/image.json'), 'utf8'));
  const { manifest } = await readArchive(createReadStream(release));
  writeFileSync(at('image-2/image.json'), JSON.stringify({ ...facts, release: measure(manifest) }));
});
afterAll(() => rmSync(folder, { recursive: true }));

test('reproducing an image fails, and names the package, if the operator has added one', async () => {
  const lock = at('own.lock');
  writeFileSync(lock, line('a', 'one'));
  writeFileSync(at('image-2/packages.lock'), line('a', 'one') + line('b', 'planted'));
  await expect(reproduceImage(image, { release, lock }, say)).rejects.toMatchObject({
    code: 'release-refused',
    evidence: { onlyInImage: 'planted.deb', onlyYours: '' },
  });
});

test("packages are compared by their digests, and fetched from the observer's mirror", () => {
  const own = line('a', 'one') + line('b', 'two');
  expect(requireSamePackages(own, line('b', 'two', 'theirs') + line('a', 'one', 'theirs'))).toBe(
    line('b', 'two') + line('a', 'one'),
  );
  for (const claimed of [line('a', 'one'), line('a', 'one') + line('c', 'two'), `${own}no line\n`])
    expect(() => requireSamePackages(own, claimed)).toThrow('other packages');
});

test('an existing image is reused only for the same release and serial number', async () => {
  const wanted = { release, out: image, serial: 2 };
  expect(await ensureImage(wanted, say)).toMatchObject({ platform: 'appliance.2' });
  await expect(ensureImage({ ...wanted, serial: 3 }, say)).rejects.toThrow('has the serial number 2');
  const other = { release: at('1.0.1.tar') };
  await expect(ensureImage({ ...wanted, ...other }, say)).rejects.toThrow('from another release');
  await expect(reproduceImage(image, other, say)).rejects.toThrow('from another release');
});

test("reproducing an image that includes an HSM vendor's client needs the observer's own copy of that client", async () => {
  writeFileSync(at('image-2/add.tar'), '');
  await expect(reproduceImage(image, { release }, say)).rejects.toThrow('pass your own copy');
});

test('a build removes the leftovers of an interrupted build, but never the files of a running one', async () => {
  const build = () => ensureImage({ release, out: at('image-3'), serial: 3 }, say);
  mkdirSync(at('image-3/work-left'), { recursive: true });
  await withFolderLock(at('image-3'), () => expect(build()).rejects.toMatchObject({ code: 'overloaded' }));
  expect(existsSync(at('image-3/work-left'))).toBe(true);
  await expect(build()).rejects.toThrow('cannot run on an appliance');
  expect(existsSync(at('image-3/work-left'))).toBe(false);
});
