/**
 * Fills an empty folder that a restore cannot replace (target.ts). The staging folder is inside it, and its entries
 * move up once the whole backup is verified. That takes a rename for each, so they are listed in a file first. If the
 * process is killed meanwhile, the list tells the next restore which entries are not the person's own.
 */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { fail } from '#protocol/base';
import { removeInheritedAcls } from '../files/attributes.ts';
import { fsPath } from '../files/disk.ts';
import { tempName } from '../files/temporary.ts';
import { decodeName } from '../format/tar/names.ts';
import { whyRefused } from './placement.ts';
import { isStagingOrJournal, isUnattended } from './staging.ts';

const LIST_PREFIX = '.holdfast-moving-';

const namesIn = (folder: string): string[] => fs.readdirSync(fsPath(folder), 'buffer').map(decodeName);
const statOf = (path: string): fs.Stats => fs.lstatSync(fsPath(path));

/** The names in a folder, without the staging folders of restores and their journals. */
export const contentsOf = (folder: string): string[] =>
  namesIn(folder).filter((name) => !isStagingOrJournal(name));

/**
 * Moves all entries of the staging folder to the folder above, and removes it. It is synchronous, so that Ctrl-C
 * cannot stop it halfway.
 * @param owners whether the folder above gets the staging folder's owner, and not only its group
 * @throws `path` if another program or restore has written to the folder meanwhile
 */
export function moveUp(staging: string, owners: boolean): void {
  const target = dirname(staging);
  const { uid, gid } = statOf(staging);
  ifAllowed(() => fs.chmodSync(staging, 0o700));
  const names = namesIn(staging);
  const list = join(target, `${LIST_PREFIX}${tempName()}`);
  const inodes = names.map((name) => statOf(join(staging, name)).ino);
  fs.writeFileSync(list, inodes.join('\n'), { flag: 'wx', mode: 0o600, flush: true });
  // After writing the list, so that of two restores at least one sees the other.
  if (contentsOf(target).length > 1) {
    fs.rmSync(list);
    fail('path', `${target} is no longer empty: something else wrote to it during the restore`);
  }
  for (const name of names) move(join(staging, name), join(target, name));
  fs.rmdirSync(staging);
  removeInheritedAcls(target);
  ifAllowed(() => fs.chownSync(target, owners ? uid : -1, gid));
  fs.rmSync(list);
}

/** A folder must be writable to get another parent. */
function move(from: string, to: string): void {
  const stats = statOf(from);
  const isReadOnly = stats.isDirectory() && (stats.mode & fs.constants.S_IWUSR) === 0;
  if (isReadOnly) fs.chmodSync(fsPath(from), stats.mode | fs.constants.S_IWUSR);
  fs.renameSync(fsPath(from), fsPath(to));
  if (isReadOnly) fs.chmodSync(fsPath(to), stats.mode);
}

/** Where this is refused, so are the folder's permissions, which unpack.ts reports. */
function ifAllowed(change: () => void): void {
  try {
    change();
  } catch (error) {
    if (whyRefused(error) === undefined) throw error;
  }
}

/** The names that a killed `moveUp` left in the folder and that nobody has changed since. Their list comes last. */
export function halfMovedIn(folder: string): string[] {
  const names = contentsOf(folder);
  return names
    .filter((name) => name.startsWith(LIST_PREFIX))
    .flatMap((list) => {
      const stats = statOf(join(folder, list));
      // Attack: in a shared folder, somebody else lists the person's files, so that a restore removes them.
      const isOwn = stats.isFile() && stats.uid === process.geteuid?.();
      if (!isOwn || !isUnattended(list.slice(LIST_PREFIX.length), stats.ctimeMs)) return [];
      const inodes = new Set(fs.readFileSync(join(folder, list), 'utf8').split('\n'));
      const listed = names.filter((name) => inodes.has(String(statOf(join(folder, name)).ino)));
      return [...listed.filter((name) => isUnchangedSince(join(folder, name), stats.mtimeMs)), list];
    });
}

function isUnchangedSince(path: string, timeMs: number): boolean {
  const stats = statOf(path);
  if (stats.mtimeMs > timeMs) return false;
  return !stats.isDirectory() || namesIn(path).every((name) => isUnchangedSince(join(path, name), timeMs));
}
