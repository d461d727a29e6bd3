/** Measures the data that a snapshot has lost compared with its parent, using only names and sizes. */

import type { SizedItem } from '../format/record.ts';
import type { GoneItem } from '../types.ts';
import type { Loss } from '../writer/policy.ts';

interface Sizes {
  readonly items: ReadonlyMap<string, SizedItem>;
}

export function goneFrom(parent: Sizes, next: Sizes): GoneItem[] {
  const gone: GoneItem[] = [];
  for (const { name, bytes } of parent.items.values()) {
    const left = next.items.get(name);
    if (left === undefined) gone.push({ name, bytes, isAbsent: true });
    else if (left.bytes < bytes) gone.push({ name, bytes: bytes - left.bytes, isAbsent: false });
  }
  return gone;
}

export const bytesOf = (items: Iterable<SizedItem>): number =>
  [...items].reduce((sum, { bytes }) => sum + bytes, 0);

function isMostOf({ items }: Sizes, gone: readonly GoneItem[]): boolean {
  const goneItems = gone.filter(({ isAbsent }) => isAbsent).length;
  return 2 * goneItems > items.size || 2 * bytesOf(gone) > bytesOf(items.values());
}

interface Measured extends Sizes {
  readonly database: SizedItem | undefined;
}

interface MeasuredLoss extends Loss {
  readonly gone: readonly GoneItem[];
  readonly isLarge: boolean;
}

/** Compares two snapshots, ignoring items that the app deleted. A database's size is that of its pages in use. */
export function measureLoss(
  parent: Measured,
  next: Measured,
  isDeleted: (name: string) => boolean,
): MeasuredLoss {
  const before = new Map<string, SizedItem>([...parent.items].filter(([name]) => !isDeleted(name)));
  const after = new Map<string, SizedItem>(next.items);
  let isDatabaseHalved = false;
  if (parent.database && next.database && parent.items.has(parent.database.name)) {
    // The database stays the same item if another device has another name for it.
    const { name } = next.database;
    before.delete(parent.database.name);
    if (!isDeleted(name)) before.set(name, { name, bytes: parent.database.bytes });
    after.set(name, next.database);
    // Judge the database separately: next to many photos, even the whole database is less than half of the bytes.
    isDatabaseHalved = !isDeleted(name) && 2 * next.database.bytes < parent.database.bytes;
  }
  const gone = goneFrom({ items: before }, { items: after });
  const isLeft = ({ name }: GoneItem): boolean => Boolean(after.get(name)?.bytes);
  return {
    gone,
    isLarge: isDatabaseHalved || isMostOf({ items: before }, gone),
    files: gone.filter((item) => !isLeft(item)).map(({ name, bytes }) => ({ name, bytes })),
    needsRollback: isDatabaseHalved || isMostOf({ items: before }, gone.filter(isLeft)),
  };
}
