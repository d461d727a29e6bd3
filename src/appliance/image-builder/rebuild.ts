/** Builds an image unless it already exists, or rebuilds somebody else's image to verify it. */
import {
  createReadStream,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { measure, readArchive } from '#node/release';
import { withFolderLock } from '#platform/deployment';
import { readJson, readText } from '#platform/system';
import { fail, propertiesOf } from '#protocol/base';
import { type BuildOptions, buildImage, IMAGE, type ImageFacts, readImage, WORK } from './build.ts';
import { lockPackages, requireSamePackages } from './packages.ts';

type Say = (line: string) => void;

export const hasImage = (folder: string): boolean => existsSync(join(folder, IMAGE.facts));

export function serialOf({ platform }: Pick<ImageFacts, 'platform'>): number {
  return Number(
    /^appliance\.(\d+)$/.exec(platform)?.[1] ?? fail('malformed', 'this image has no serial number'),
  );
}

/**
 * @throws `configuration` if this image was built with `--add` (an HSM vendor's client), and the next build is not
 */
export function requireAdditions(folder: string, { add }: Pick<BuildOptions, 'add'>): void {
  if (add === undefined && existsSync(join(folder, IMAGE.add)))
    fail('configuration', `${folder} was built with --add: pass your own copy of that folder`);
}

async function requireBuiltFrom(folder: string, release: string): Promise<void> {
  const { manifest } = await readArchive(createReadStream(release));
  if (propertiesOf(readJson(join(folder, IMAGE.facts)))['release'] !== measure(manifest))
    fail('release-refused', `${folder} was built from another release than ${release}`);
}

/** Builds under a folder lock. Two concurrent builds could leave the kernel of one with the root of the other. */
function buildAlone(options: BuildOptions, say: Say): Promise<ImageFacts> {
  const { out } = options;
  mkdirSync(out, { recursive: true });
  return withFolderLock(out, () => {
    // Remove the leftovers of a build that was interrupted. This folder is served and sent to observers.
    for (const name of globSync(`${WORK}*`, { cwd: out })) rmSync(join(out, name), { recursive: true });
    return buildImage(options, say);
  });
}

/** @throws `release-refused` if the folder has an image of another release or serial number */
export async function ensureImage(options: BuildOptions, say: Say): Promise<ImageFacts> {
  const { out, release, serial } = options;
  if (!hasImage(out)) return buildAlone(options, say);
  const image = readImage(out);
  await requireBuiltFrom(out, release);
  if (serialOf(image) !== serial) fail('release-refused', `${out} has the serial number ${serialOf(image)}`);
  say(`${out} is built already, and is used as it is. To build it with other options, remove it.`);
  return image;
}

/**
 * Rebuilds the image in `folder` from our own inputs, taking only its serial number and its order of packages.
 * @throws `release-refused` if the measurements differ
 */
export async function reproduceImage(
  folder: string,
  own: Omit<BuildOptions, 'out' | 'serial'>,
  say: Say,
): Promise<ImageFacts> {
  const claimed = readImage(folder);
  requireAdditions(folder, own);
  await requireBuiltFrom(folder, own.release);
  const ownPackages = own.lock ? readText(own.lock) : await lockPackages(own.kernel, own.packages);
  const packages = requireSamePackages(ownPackages, readText(join(folder, IMAGE.lock)));
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-rebuild-'));
  const out = temporary.path;
  const lock = join(out, IMAGE.lock);
  writeFileSync(lock, packages);
  const built = await buildImage({ ...own, out, serial: serialOf(claimed), lock }, say);
  if (built.measurement !== claimed.measurement)
    fail('release-refused', `your build differs from ${folder}: do not confirm that image`, {
      got: built.measurement,
      expected: claimed.measurement,
    });
  return built;
}
