/**
 * Decides which files of earlier snapshots a new one carries, because they have vanished from the device and the person
 * has not answered the alert about them (docs/spec/history.md, "Vanished files"). Pure.
 */
import type { Manifest, StoredItem } from '../format/manifest.ts';
import type { SizedItem } from '../format/record.ts';
import type { Base } from './base.ts';
import { contentOf, renamedSince } from './contents.ts';

/** The folder of the carried items. It is inside the SDK's own, so that no release restores them as files. */
const FOLDER = '.holdfast-backups/vanished/';

/** A file that has vanished, or lost its end, and where its content is. */
export interface VanishedFile extends SizedItem {
  readonly snapshot: string;
  /** Its name in that snapshot. */
  readonly item: string;
  /** True if the device has had a file of its name since. A deletion of that one says nothing about this one. */
  readonly isNameTaken?: boolean | undefined;
  /** True if a restore has brought a file of its name and size. It raises no alert until a backup has compared them. */
  readonly mayBeBack?: boolean | undefined;
}

/** The files that a backup has found gone, each with the earlier snapshot that has it. */
export interface FoundVanished {
  readonly carried: readonly VanishedFile[];
  /** Those that the new snapshot cannot hold: damaged ones, and those under a key from before a reset. */
  readonly uncarried: readonly VanishedFile[];
  /** The names of the parent's files that have lost content which is among these files. */
  readonly names: readonly string[];
}

/** An item of an earlier snapshot. */
export interface EarlierItem {
  readonly base: Base;
  readonly stored: StoredItem;
}

/** The earlier snapshots in which a backup looks for vanished files. */
export interface VanishedSources {
  readonly parent: Base | undefined;
  /** The snapshots that release 0.9 has protected for their files, without saying which. */
  readonly protectedForFiles: readonly Base[];
  /** The files that the device knows to have vanished, and whose snapshot opens. */
  readonly known: readonly EarlierItem[];
  /** Those whose snapshot is in the storage, but does not open. */
  readonly unreadable: readonly VanishedFile[];
  /** The names of the known files that have `isNameTaken`. */
  readonly takenNames: ReadonlySet<string>;
  /** Names the files that this backup finds gone. */
  readonly batch: string;
  /** Tells whether an item is a database or the file of marks, whose loss is judged by its size. */
  isDatabase(name: string): boolean;
}

export const isVanishedItem = (item: string): boolean => item.startsWith(FOLDER);

/** @param batch identifies the backup that has found the file gone */
export const vanishedItemFor = (item: string, batch: string): string =>
  isVanishedItem(item) ? item : `${FOLDER}${batch}/${item}`;

/** Returns the name that an item had on the device. */
export const fileNameOf = (item: string): string =>
  isVanishedItem(item) ? item.slice(item.indexOf('/', FOLDER.length) + 1) : item;

/** Returns a string that is the same for the files that one backup has found gone. */
export const batchOf = ({ item, snapshot }: VanishedFile): string =>
  isVanishedItem(item) ? item.slice(0, item.indexOf('/', FOLDER.length)) : snapshot;

/** Lists the vanished files that a snapshot carries. */
export function vanishedIn(snapshot: string, items: readonly SizedItem[]): VanishedFile[] {
  const carried = items.filter(({ name }) => isVanishedItem(name));
  const names = new Set(carried.length > 0 ? items.map(({ name }) => name) : []);
  return carried.map(({ name: item, bytes }) => {
    const name = fileNameOf(item);
    return { name, bytes, snapshot, item, isNameTaken: names.has(name) };
  });
}

/** Lists the items of an earlier snapshot that the new one lacks under any name. */
function absentFrom(next: Manifest, base: Base): EarlierItem[] {
  const renamed = renamedSince(base.manifest, next);
  return [...base.manifest.items.values()]
    .filter(({ name }) => !next.items.has(name) && !renamed.has(name))
    .map((stored) => ({ base, stored }));
}

/** Lists the items of an earlier snapshot that are empty in the new one. */
const emptiedIn = (next: Manifest, base: Base): EarlierItem[] =>
  [...base.manifest.items.values()]
    .filter(({ name, bytes }) => bytes > 0 && next.items.get(name)?.bytes === 0)
    .map((stored) => ({ base, stored }));

/** Lists the parent's files that are shorter now. */
export function shrunkIn(next: Manifest, { parent, isDatabase }: VanishedSources): EarlierItem[] {
  if (parent === undefined) return [];
  return [...parent.manifest.items.values()]
    .filter(({ name, bytes }) => (next.items.get(name)?.bytes ?? bytes) < bytes && !isDatabase(name))
    .map((stored) => ({ base: parent, stored }));
}

/**
 * Chooses the items to carry, each content of a name once.
 * @param truncated the parent's files that have lost their end
 * @param isDeleted tells whether the app or the person has given up this file or item
 */
export function chooseVanished(
  next: Manifest,
  sources: VanishedSources,
  truncated: readonly EarlierItem[],
  isDeleted: (name: string) => boolean,
): EarlierItem[] {
  const { parent, protectedForFiles, known, takenNames, isDatabase } = sources;
  const earlier = parent ? [parent, ...protectedForFiles] : protectedForFiles;
  const candidates = [
    ...earlier.flatMap((base) => absentFrom(next, base)),
    ...protectedForFiles.flatMap((base) => emptiedIn(next, base)),
    ...truncated,
    ...known,
  ];
  const wasKnown = new Set(known);
  // Items that are carried already come first, so that they keep their batch and their order.
  const isCarried = ({ stored }: EarlierItem): number => Number(isVanishedItem(stored.name));
  candidates.sort((a, b) => isCarried(b) - isCarried(a));
  const chosen = new Map<string, EarlierItem>();
  for (const candidate of candidates) {
    const { base, stored } = candidate;
    const name = fileNameOf(stored.name);
    const isNameTaken = isVanishedItem(stored.name)
      ? takenNames.has(name) || parent?.manifest.items.has(name)
      : takenNames.has(name) && wasKnown.has(candidate);
    const isGivenUp = isVanishedItem(stored.name) && isDeleted(stored.name);
    if (isDatabase(name) || isGivenUp || (isDeleted(name) && !isNameTaken)) continue;
    const content = contentOf(base.manifest, stored);
    const live = next.items.get(name);
    if (live !== undefined && contentOf(next, live) === content) continue;
    const key = `${content} ${name}`;
    if (!chosen.has(key)) chosen.set(key, candidate);
  }
  return [...chosen.values()];
}
