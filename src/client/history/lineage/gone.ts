/** Measures the data that a snapshot has lost compared with its parent, using only names and sizes. */

import { baseNameOf } from '../format/manifest.ts';
import type { SizedItem } from '../format/record.ts';
import type { GoneItem } from '../types.ts';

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
  readonly otherDatabases?: readonly SizedItem[] | undefined;
}

/** Pairs each database with its earlier self, which another device may have stored under another folder's name. */
function* pairsOfDatabases(parent: Measured, next: Measured): Generator<readonly [SizedItem, SizedItem]> {
  if (parent.database && next.database) yield [parent.database, next.database];
  for (const database of next.otherDatabases ?? []) {
    const earlier = parent.otherDatabases?.find(({ name }) => baseNameOf(name) === baseNameOf(database.name));
    if (earlier) yield [earlier, database];
  }
}

interface MeasuredLoss {
  readonly gone: readonly GoneItem[];
  readonly isLarge: boolean;
  /** The items that are absent or empty now, with the sizes that they had. */
  readonly files: readonly SizedItem[];
  /** True if a database is gone, or much is gone from inside items that still exist. */
  readonly needsRollback: boolean;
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
  for (const [earlier, database] of pairsOfDatabases(parent, next)) {
    if (!parent.items.has(earlier.name)) continue;
    const { name } = database;
    before.delete(earlier.name);
    after.set(name, database);
    if (isDeleted(name)) continue;
    before.set(name, { name, bytes: earlier.bytes });
    // Judge a database separately: next to many photos, even the whole of it is less than half of the bytes.
    isDatabaseHalved ||= 2 * database.bytes < earlier.bytes;
  }
  const gone = goneFrom({ items: before }, { items: after });
  isDatabaseHalved ||= gone.some(
    ({ name, isAbsent }) => isAbsent && parent.otherDatabases?.some((other) => other.name === name),
  );
  const isLeft = ({ name }: GoneItem): boolean => Boolean(after.get(name)?.bytes);
  return {
    gone,
    isLarge: isDatabaseHalved || isMostOf({ items: before }, gone),
    files: gone.filter((item) => !isLeft(item)).map(({ name, bytes }) => ({ name, bytes })),
    needsRollback: isDatabaseHalved || isMostOf({ items: before }, gone.filter(isLeft)),
  };
}
