/** Finds the items that do not fit into one snapshot, before anything is uploaded. Pure. */
import { ROW_BYTES } from '../format/chunk-table.ts';
import { ID_LENGTH } from '../format/epoch.ts';
import {
  chunkBytesOf,
  ITEM_FIXED_BYTES,
  LIMITS,
  type Manifest,
  rowsOf as storedRowsOf,
  withinLimit,
} from '../format/manifest.ts';
import { PARTS_BYTES_MAX } from '../format/parts.ts';
import type { Item } from '../types.ts';
import { inOrderOf } from './items.ts';

/** Why an item is skipped if the snapshot has no room for it. */
export const BEYOND_LIMITS = 'a snapshot cannot hold more items or bytes';

/** The maximum size of a file's version, fingerprint and date in a manifest, including the header of their part. */
const LABEL_BYTES = 22;

/** Tracks the remaining capacity of one snapshot. */
class Room {
  #items = LIMITS.items;
  #rows = LIMITS.chunks;
  #bytes = PARTS_BYTES_MAX;

  /**
   * Takes the room for some rows, if there is enough.
   * @param name given if the rows begin another item
   */
  take(rows: number, name?: string): boolean {
    const items = name === undefined ? 0 : 1;
    // At worst, each character takes three bytes, and each row names another pack.
    const labelBytes = name === undefined ? 0 : ITEM_FIXED_BYTES + LABEL_BYTES + 3 * name.length;
    const bytes = labelBytes + rows * (ROW_BYTES + ID_LENGTH);
    if (items > this.#items || rows > this.#rows || bytes > this.#bytes) return false;
    this.#items -= items;
    this.#rows -= rows;
    this.#bytes -= bytes;
    return true;
  }
}

/** An item that does not fit. */
export interface Beyond {
  readonly name: string;
  /** True if the item's previous copy fits. */
  readonly keepsCopy: boolean;
}

/**
 * Finds the items that do not fit. Space goes to the previous copies first, so that none of them is displaced by a
 * new item, or by one that has grown.
 * @param last the manifest with the previous copies
 * @param databases the items that must fit
 * @param isCarried tells whether an item of `last` has vanished, so that the snapshot needs room for it too
 * @throws `too-large` if the databases do not fit
 */
export function beyondLimits(
  items: ReadonlyMap<string, Item>,
  sizes: ReadonlyMap<string, number>,
  last: Manifest | undefined,
  databases: readonly string[],
  isCarried: (name: string) => boolean = () => false,
): Beyond[] {
  const rowsOf = ({ name, inPlace = false }: Item, size = sizes.get(name)): number =>
    Math.ceil((size ?? last?.items.get(name)?.bytes ?? 0) / chunkBytesOf(inPlace));
  const room = new Room();
  let requiredRows = 0;
  for (const item of databases.flatMap((name) => items.get(name) ?? [])) {
    requiredRows = withinLimit('chunks', requiredRows + rowsOf(item));
    room.take(rowsOf(item), item.name);
  }
  for (const stored of last?.items.values() ?? [])
    if (isCarried(stored.name)) room.take(storedRowsOf(stored), stored.name);
  const others = [...inOrderOf(last, items)].filter(({ name }) => !databases.includes(name));
  const keptRows = new Map<Item, number>();
  for (const item of others) {
    const copy = last?.items.get(item.name);
    const rows = copy && Math.min(rowsOf(item), rowsOf(item, copy.bytes));
    if (rows !== undefined && room.take(rows, item.name)) keptRows.set(item, rows);
  }
  const fits = (item: Item): boolean => {
    const kept = keptRows.get(item);
    return kept === undefined ? room.take(rowsOf(item), item.name) : room.take(rowsOf(item) - kept);
  };
  return others
    .filter((item) => !fits(item))
    .map((item) => ({ name: item.name, keepsCopy: keptRows.has(item) }));
}
