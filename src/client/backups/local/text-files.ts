/** Reads and writes small files, and removes temporary folders, on any platform. */
import { concatBytes, fromUtf8, utf8 } from '#protocol/base';
import type { FileSystem } from '../../history/files/file-system.ts';
import { parentOf } from '../../history/files/restore-files.ts';
import { streamOf } from '../../history/source.ts';

export async function readBytes(files: FileSystem, path: string): Promise<Uint8Array | undefined> {
  await files.refresh?.(path);
  if (files.find(path)?.kind !== 'file') return undefined;
  const pieces: Uint8Array[] = [];
  for await (const piece of files.read(path)) pieces.push(new Uint8Array(piece));
  return concatBytes(...pieces);
}

/** Returns the intact lines of a file that has one JSON value on each. A power cut may have torn the others. */
export async function readJsonLines(files: FileSystem, path: string): Promise<unknown[]> {
  // Fall back to the `.new` file, because Expo replaces a file by removing it first.
  const bytes = (await readBytes(files, path)) ?? (await readBytes(files, `${path}.new`)) ?? new Uint8Array();
  const values: unknown[] = [];
  for (let start = 0, end = bytes.indexOf(10); end >= 0; start = end + 1, end = bytes.indexOf(10, start)) {
    try {
      values.push(JSON.parse(fromUtf8(bytes.subarray(start, end))));
    } catch {
      // Skip a torn line.
    }
  }
  return values;
}

export async function readAscii(files: FileSystem, path: string): Promise<string> {
  return String.fromCharCode(...((await readBytes(files, path)) ?? []));
}

const linesOf = (values: readonly unknown[]): string =>
  values.map((value) => `${JSON.stringify(value)}\n`).join('');

/** Replaces a file atomically: after a crash there is the old file or the new one. */
export async function writeJsonLines(
  files: FileSystem,
  path: string,
  values: readonly unknown[],
): Promise<void> {
  for (const changed of files.makeFolders(parentOf(path))) await files.syncFolder(changed);
  // Rescue a leftover `.new` file first. It may be the only version, if Expo was interrupted.
  if (files.find(`${path}.new`) && !files.find(path)) await files.rename(`${path}.new`, path);
  files.remove(`${path}.new`);
  await files.write(`${path}.new`, 0, streamOf([utf8(linesOf(values))]));
  await files.syncFile(`${path}.new`);
  await files.rename(`${path}.new`, path);
  await files.syncFolder(parentOf(path));
}

/** Appends lines to a file, without syncing it. */
export function appendJsonLines(files: FileSystem, path: string, values: readonly unknown[]): Promise<void> {
  return files.append(path, utf8(linesOf(values)));
}

export function removeTree(files: FileSystem, path: string): void {
  if (files.find(path)?.kind === 'folder')
    for (const entry of files.list(path)) removeTree(files, `${path}/${entry}`);
  files.remove(path);
}
