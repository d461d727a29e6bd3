/** Validates and reads the items that an app passes to a backup. */
import { fail, HoldfastError, isBytes } from '#protocol/base';
import { abortable } from '../../vault/transport/abort.ts';
import { isRemoteFault } from '../../vault/transport/retryable.ts';
import type { Slice } from '../format/chunk-table.ts';
import {
  checkLabel,
  checkLabels,
  chunkBytesOf,
  foldersOf,
  type Manifest,
  withinLimit,
} from '../format/manifest.ts';
import { piecesOfSize, splitInto } from '../source.ts';
import type { Item } from '../types.ts';
import { claim, claimed, isSingleUse } from './single-use.ts';

/**
 * Collects the items by name, and validates all of them before the first is uploaded.
 * @param isLimited if false, the item limit is not checked, because the caller skips the excess items
 */
export async function collect(
  given: Iterable<Item> | AsyncIterable<Item>,
  isLimited: boolean,
): Promise<ReadonlyMap<string, Item>> {
  const items = new Map<string, Item>();
  let mayBeUsedUp = isSingleUse(given);
  const source = claimed(given, 'the items', () => {
    mayBeUsedUp = true;
  });
  for await (const item of source) {
    const { name, version, data } = item;
    checkLabels(name, version);
    if (items.has(name)) fail('malformed', `two items have the name ${JSON.stringify(name)}`);
    if (typeof data !== 'function' && !isBytes(data))
      fail(
        'malformed',
        `the data of ${JSON.stringify(name)} must be a Uint8Array, or a function that opens a stream`,
      );
    items.set(name, item);
    if (isLimited) withinLimit('items', items.size);
  }
  if (items.size === 0 && mayBeUsedUp)
    fail(
      'malformed',
      'the iterator of the items gives none, and may be used up: for an empty snapshot, pass []',
    );
  for (const name of items.keys())
    if (foldersOf(name).some((folder) => items.has(folder)))
      fail('malformed', `a folder of ${JSON.stringify(name)} has the name of another item`);
  return items;
}

/**
 * Replaces an unreadable folder by the files that it had in earlier snapshots. They would otherwise look
 * deleted.
 */
export function* withFilesOfFolders(
  items: ReadonlyMap<string, Item>,
  earlier: readonly Manifest[],
): Generator<Item> {
  const folders = new Map<string, Set<string>>();
  for (const { name, mayBeFolder } of items.values()) if (mayBeFolder) folders.set(name, new Set());
  for (const manifest of earlier)
    for (const name of manifest.items.keys())
      for (const folder of foldersOf(name)) folders.get(folder)?.add(name);
  for (const item of items.values()) {
    const files = folders.get(item.name);
    if (files?.size) for (const name of files) yield { ...item, name };
    else yield item;
  }
}

/**
 * Adds the items that a restore has not downloaded yet, unless the app has passed a file or a folder in their
 * place.
 */
export function withPending(
  items: ReadonlyMap<string, Item>,
  pending: readonly string[],
): ReadonlyMap<string, Item> {
  if (pending.length === 0) return items;
  const folders = new Set([...items.keys()].flatMap(foldersOf));
  const all = new Map(items);
  for (const name of pending)
    if (!folders.has(name) && ![name, ...foldersOf(name)].some((path) => items.has(path)))
      // Do not compress: the app may have forbidden compression for this item.
      all.set(name, { name, data: notRestored, compress: false });
  return all;
}

const notRestored = (): Promise<never> => Promise.reject(new Error('a restore has not brought it yet'));

export const isPending = (item: Item): boolean => item.data === notRestored;

/**
 * Orders the items as in the base manifest. New items go last, so that they change only the manifest's last
 * part.
 */
export function* inOrderOf(base: Manifest | undefined, items: ReadonlyMap<string, Item>): Generator<Item> {
  for (const name of base?.items.keys() ?? []) if (items.has(name)) yield items.get(name) as Item;
  for (const item of items.values()) if (!base?.items.has(item.name)) yield item;
}

const measure = async (item: Item, size: () => number | Promise<number>): Promise<number> => size.call(item);

/**
 * Measures the items, for progress reports. An item of unknown size counts as empty. Errors are left to the
 * later read.
 */
export async function sizesOf(items: Iterable<Item>): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const item of items) {
    const given = isBytes(item.data) ? item.data.length : item.size;
    const size = typeof given === 'function' ? await measure(item, given).catch(() => undefined) : given;
    if (Number.isSafeInteger(size)) sizes.set(item.name, Math.max(0, size as number));
  }
  return sizes;
}

/** The failure to read one item, as opposed to a failure of the whole backup. */
export class Unreadable extends Error {
  readonly reason: unknown;

  constructor(reason: unknown) {
    super(reason instanceof Error ? reason.message : String(reason));
    this.reason = reason;
  }
}

/** Why an item with `onlyIfStored` is skipped. */
export const NO_ROOM = 'the storage has no room for it';

/** The end of the message for an item that is skipped because it keeps changing. */
export const KEEPS_CHANGING = 'keeps changing while it is read: back up a copy';

/** An item's fingerprint, undefined if it has none, or the error from reading it. */
export type Fingerprint = string | undefined | Unreadable;

export async function fingerprintOf(item: Item): Promise<Fingerprint> {
  if (typeof item.fingerprint !== 'function') return undefined;
  let fingerprint: string | undefined;
  try {
    fingerprint = (await item.fingerprint()) || undefined;
  } catch (error) {
    return new Unreadable(error);
  }
  checkLabel('fingerprint', item.name, fingerprint);
  return fingerprint;
}

/**
 * Reads an item's content in slices of the buffer's size. Throws `Unreadable` if the item's source fails.
 * @param buffer as for `splitInto`
 */
export async function* slicesOf(
  item: Item,
  buffer: Uint8Array,
  signal: AbortSignal | undefined,
): AsyncGenerator<Slice> {
  try {
    const source = await abortable(
      async () => (typeof item.data === 'function' ? item.data() : item.data),
      signal,
    );
    claim(source, JSON.stringify(item.name));
    for await (const content of splitInto(buffer, source, signal))
      yield { chunks: piecesOfSize(content, chunkBytesOf(Boolean(item.inPlace))), bytes: content.length };
  } catch (error) {
    const isMistake = error instanceof HoldfastError && error.code === 'malformed';
    throw isMistake || signal?.aborted || isRemoteFault(error) ? error : new Unreadable(error);
  }
}
