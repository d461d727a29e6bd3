/**
 * Identifies the program that performs a ceremony: the measurement of a release, or in a checkout one digest
 * over its sources and the lock file of its dependencies. People compare it before the ceremony.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkTree, MANIFEST_FILE, measure, parseManifest } from '#node/release';
import { type Id, toId } from '#protocol/base';

const ROOT = join(import.meta.dirname, '../../../..');

const MANIFEST = join(ROOT, MANIFEST_FILE);
const sha256 = (path: string): string => createHash('sha256').update(readFileSync(path)).digest('hex');

/**
 * In a checkout: SHA-256 of the lines `<SHA-256 of the file>  <path>`, as `sha256sum` prints them, for
 * package-lock.json and all files in src, sorted by path. An npm package has no lock file, so its
 * package.json takes that place.
 * @throws `release-refused` if a file of a release is not the one that its manifest lists
 */
export function programDigest(): Id {
  if (existsSync(MANIFEST)) {
    const manifest = readFileSync(MANIFEST);
    checkTree(ROOT, parseManifest(manifest).files);
    return toId(measure(manifest));
  }
  const sources = (readdirSync(join(ROOT, 'src'), { recursive: true, withFileTypes: true }) ?? [])
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(ROOT.length + 1));
  const dependencies = existsSync(join(ROOT, 'package-lock.json')) ? 'package-lock.json' : 'package.json';
  const lines = [...sources, dependencies].sort().map((path) => `${sha256(join(ROOT, path))}  ${path}\n`);
  return toId(createHash('sha256').update(lines.join('')).digest('hex'));
}
