/**
 * Unpacks a tar stream into a folder. The stream may come from an attacker: age does not say who encrypted a
 * file, so whoever can write to the storage can put a backup of their own there. So this refuses paths that
 * lead out of the folder, and never overwrites anything. It creates links last and only in folders that it
 * made, so it creates nothing through a link.
 *
 * What the file system refuses does not stop the rest (placement.ts).
 *
 * Everything belongs to the person who restores, unless root wants owners back (metadata.ts). Folders get
 * their times and permissions last, when they are complete.
 */

import { closeSync, openSync } from 'node:fs';
import { open, rm, symlink } from 'node:fs/promises';
import { dirname, relative, sep } from 'node:path';
import { fail } from '#protocol/base';
import { fsPath, SMALL_BYTES, writeChunks, writeSmall } from '../files/disk.ts';
import { freedAfterUse } from '../format/payload.ts';
import { type Entry, splitPath } from '../format/tar/entry.ts';
import { type ReadEntry, readTar } from '../format/tar/read.ts';
import { type Placed, restoreAttributes } from './attributes.ts';
import type { RestoreJournal } from './journal.ts';
import { linkEscapes } from './links.ts';
import { Metadata } from './metadata.ts';
import { ALL_PATHS, type PathFilter } from './path-filter.ts';
import { type NotRestored, Placement, whyRefused } from './placement.ts';

export interface UnpackOptions {
  /** Says which entries to unpack. */
  readonly filter?: PathFilter;
  /**
   * Reads the entries once more. A file is stored under its first name only, and `filter` may take only a
   * later one.
   */
  reread?(): AsyncIterable<ReadEntry>;
  /**
   * One of the person's devices vouches for the backup, so its links may lead anywhere. (Attack: a link to
   * `/etc` or `..` lets whoever prepared the folder reach files around it, through the next program that
   * follows the link.)
   */
  readonly vouched?: boolean;
  /** Restores the original owners. Only root may do this. */
  readonly owners?: boolean;
  /** Called for missing attributes without which the restore still counts as complete (attributes.ts). */
  onAttributesNotSet?(problem: NotRestored): void;
  /** Notes what is done, and knows what was done before. */
  readonly journal?: RestoreJournal;
  /**
   * Says where in the archive the next entry begins, for the journal.
   * @param end of an entry in the stream
   */
  storedAt?(end: number): number | undefined;
  /**
   * Moves what was unpacked into another folder, once all of it is verified.
   * @returns that folder, which then gets the time, attributes and permissions of the backup's top folder
   */
  moveContents?(): Promise<string>;
}

/**
 * Unpacks a tar stream into `root`.
 * @param root must exist, and hold only what the journal says is done
 * @returns the entries that could not be restored exactly
 * @throws `malformed`; the folder then has what was unpacked before
 */
export async function unpack(
  tar: AsyncIterable<Uint8Array>,
  root: string,
  {
    reread,
    filter = ALL_PATHS,
    vouched = false,
    owners = false,
    journal,
    storedAt,
    moveContents,
    onAttributesNotSet = () => undefined,
  }: UnpackOptions = {},
): Promise<readonly NotRestored[]> {
  const metadata = new Metadata(owners && vouched, journal?.checkpoint.refused);
  const placement = new Placement(root);
  const context = { root, placement, metadata, vouched, onAttributesNotSet };
  /** The entries whose permissions and times are set last: folders, and files with extended attributes. */
  const deferred: Placed[] = [];
  const links: { names: string[]; entry: Entry }[] = [];
  /**
   * Sets the metadata of a restored entry, or queues the entry for later. A symbolic link does not exist yet.
   */
  const finishEntry = (entry: Entry, names: string[], path: string): void => {
    // A hard link has the owner of its file.
    if (entry.kind !== 'link' && entry.kind !== 'symlink') metadata.setOwner(path, entry);
    if (entry.kind === 'symlink') links.push({ names, entry });
    else if (entry.kind === 'directory' || entry.attributes !== undefined) deferred.push({ path, entry });
    else {
      metadata.setTime(path, entry);
      // A hard link has the permissions of its file, which gets them last if it has extended attributes.
      if (entry.kind === 'file') metadata.setMode(path, entry);
    }
  };
  for (const entry of journal?.done ?? []) {
    const names = splitPath(entry.path);
    filter.matches(entry, names);
    if (entry.kind === 'directory') placement.registerFolder(names);
    finishEntry(entry, names, placement.pathOf(names));
  }
  /** Wanted hard links, by the path of their file, which is not wanted. */
  const orphans = new Map<string, Entry[]>();
  const place = async (entry: Entry, content: AsyncIterable<Uint8Array>): Promise<void> => {
    const names = splitPath(entry.path);
    const path = await createEntry(placement, names, entry, content);
    if (path !== undefined) finishEntry(entry, names, path);
  };
  const canResume = () => placement.notRestored.length === 0 && orphans.size === 0;
  for await (const { entry, content, end } of readTar(tar)) {
    if (filter.matches(entry, splitPath(entry.path))) {
      const { kind, linkPath = '' } = entry;
      if (kind === 'link' && !filter.matches({ ...entry, kind: 'file' }, splitPath(linkPath)))
        orphans.set(linkPath, [...(orphans.get(linkPath) ?? []), entry]);
      else await place(entry, content);
      if (canResume()) journal?.append(entry);
    }
    const next = storedAt?.(end);
    if (next !== undefined && canResume()) journal?.checkpointAt(next, metadata.refused);
  }
  for await (const { entry, content } of (orphans.size > 0 && reread?.()) || []) {
    const [first, ...others] = (entry.kind === 'file' && orphans.get(entry.path)) || [];
    if (first === undefined) continue;
    orphans.delete(entry.path);
    await place({ ...entry, path: first.path }, content);
    for (const other of others) await place({ ...other, linkPath: first.path }, content);
  }
  if (orphans.size > 0) fail('malformed', 'a hard link in the backup does not point to a file');
  for (const path of filter.end()) placement.notRestored.push({ path, why: 'the backup does not hold it' });
  const symlinks = await createSymlinks(links, context);
  const top = moveContents && deferred.find(({ path }) => path === root);
  await finishDeferred([...deferred.filter((directory) => directory !== top), ...symlinks], owners, context);
  const movedTo = await moveContents?.();
  if (movedTo !== undefined && top !== undefined)
    await finishDeferred([{ ...top, path: movedTo }], owners, context);
  return [...placement.notRestored, ...metadata.problems()];
}

interface Context {
  readonly root: string;
  readonly placement: Placement;
  readonly metadata: Metadata;
  readonly vouched: boolean;
  onAttributesNotSet(problem: NotRestored): void;
}

/**
 * Call it when all other entries exist, so that nothing is written through a link.
 * @returns the links, which still lack their times and attributes
 */
async function createSymlinks(
  links: readonly { names: string[]; entry: Entry }[],
  { root, placement, metadata, vouched }: Context,
): Promise<Placed[]> {
  const kept: Placed[] = [];
  const created: { path: string; names: readonly string[]; entry: Entry }[] = [];
  for (const { names, entry } of links) {
    const to = entry.linkPath ?? '';
    const path = await placement.put(names, (at) => symlink(fsPath(to), fsPath(at)), `: a link to ${to}`);
    if (path !== undefined) created.push({ path, names, entry });
  }
  // Where a link leads is known only when all links exist, and depends on where it was placed, which may be
  // another folder than the backup says.
  for (const { path, names, entry } of created) {
    const above = relative(root, dirname(path)).split(sep).filter(Boolean);
    if (!vouched && (await linkEscapes(root, above, entry.linkPath ?? ''))) {
      await rm(fsPath(path));
      placement.notRestored.push({
        path: names.join('/'),
        why: 'it is a link out of the folder, and no device of yours vouches for the backup',
      });
    } else {
      metadata.setOwner(path, entry);
      kept.push({ path, entry });
    }
  }
  return kept;
}

/** Sets times, attributes and permissions, from the innermost entry out: permissions may close a folder. */
async function finishDeferred(
  deferred: Placed[],
  owners: boolean,
  { placement, metadata, vouched, onAttributesNotSet }: Context,
): Promise<void> {
  deferred.reverse();
  for (const { path, entry } of deferred) metadata.setTime(path, entry);
  metadata.finishTimes();
  const { essential, others } = await restoreAttributes(deferred, { vouched, owners });
  for (const problem of essential) placement.notRestored.push(problem);
  for (const problem of others) onAttributesNotSet(problem);
  // chmod would follow a link, and change its target.
  for (const { path, entry } of deferred) if (entry.kind !== 'symlink') metadata.setMode(path, entry);
}

/**
 * Creates one entry of the archive on disk.
 * @returns where the entry is, or will be if it is a link; undefined if it was not created
 */
async function createEntry(
  placement: Placement,
  names: readonly string[],
  entry: Entry,
  content: AsyncIterable<Uint8Array>,
): Promise<string | undefined> {
  switch (entry.kind) {
    case 'directory':
      return placement.folder(names);
    case 'file':
      return createFile(placement, names, entry, content);
    case 'link':
      return placement.link(splitPath(entry.linkPath ?? ''), names);
    case 'symlink':
      return placement.pathOf(names);
  }
}

/**
 * Writes a file. Its content can be read only once, so a place for it is found first.
 * @returns where it is; undefined if the file system does not take it
 */
async function createFile(
  placement: Placement,
  names: readonly string[],
  entry: Entry,
  content: AsyncIterable<Uint8Array>,
): Promise<string | undefined> {
  let fd: number | undefined;
  const path = await placement.put(names, async (at) => {
    fd = openSync(fsPath(at), 'wx', 0o600);
  });
  if (path === undefined || fd === undefined) return undefined;
  const small = entry.size <= SMALL_BYTES;
  try {
    if (small) await writeSmall(fd, content);
  } finally {
    closeSync(fd);
  }
  if (small) return path;
  try {
    await writeLarge(path, entry.size, content);
    return path;
  } catch (error) {
    const why = whyRefused(error);
    if (why === undefined) throw error;
    await rm(fsPath(path), { force: true });
    placement.notRestored.push({ path: names.join('/'), why });
    return undefined;
  }
}

async function writeLarge(path: string, size: number, content: AsyncIterable<Uint8Array>): Promise<void> {
  const file = await open(fsPath(path), 'r+');
  try {
    await writeChunks(file, freedAfterUse(content), { holes: true, size });
  } finally {
    await file.close();
  }
}
