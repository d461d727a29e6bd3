/** Reads and writes lists of checksums in the format of sha256sum. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checksumOf } from '#platform/installation';
import type { Files } from '../layout.ts';

/** The file in a machine's folder that lists the generated files. */
export const CHECKSUMS_FILE = 'checksums';
export const RELEASE_FILE = 'release.tar';

/** Checksums by path. */
export type Checksums = ReadonlyMap<string, string>;

export const formatChecksums = (checksums: Checksums): string =>
  [...checksums].map(([path, checksum]) => `${checksum}  ${path}\n`).join('');

export const parseChecksums = (text: string): Checksums =>
  new Map(
    [...text.matchAll(/^([0-9a-f]{64}) {2}(.+)$/gm)].map(([, checksum = '', path = '']) => [path, checksum]),
  );

/**
 * Computes the checksums of generated files. It skips the release, whose measurement is in install.env, and tokens,
 * whose files change when they are used.
 */
export function generatedChecksums(files: Files): Checksums {
  const checksums = new Map<string, string>();
  for (const [path, content] of Object.entries(files)) {
    if (typeof content === 'string') checksums.set(path, checksumOf(content));
    else if (path !== RELEASE_FILE && statSync(content.copyOf).isFile())
      checksums.set(path, checksumOf(readFileSync(content.copyOf)));
  }
  return checksums;
}

/**
 * Lists the files of a machine's folder. It skips hidden ones, such as Compose's .env, which the machine writes.
 */
export const filesIn = (folder: string): string[] =>
  globSync('**', { cwd: folder })
    .filter((path) => statSync(join(folder, path)).isFile())
    .sort();

/** Computes the checksums of the files that are in a folder now, apart from the release. */
export const currentChecksums = (folder: string): Checksums =>
  new Map(
    filesIn(folder)
      .filter((path) => path !== RELEASE_FILE)
      .map((path) => [path, checksumOf(readFileSync(join(folder, path)))]),
  );
