/** Reads all of a history, so that what two releases find in it can be compared. */
import type { History, ItemInfo, SnapshotInfo } from '../../src/client/history.ts';
import { sha256 } from './stored-secrets.ts';

interface ItemContent extends ItemInfo {
  /** Its SHA-256, or the code of the error if it cannot be read. */
  readonly content: string;
}

export interface SnapshotContents {
  readonly info: SnapshotInfo;
  readonly items: readonly ItemContent[];
}

/** @returns the newest snapshot first */
export async function contentsOf(history: History): Promise<SnapshotContents[]> {
  const snapshots: SnapshotContents[] = [];
  for (const info of await history.list()) {
    const snapshot = await history.open({ id: info.id });
    const items: ItemContent[] = [];
    for (const item of snapshot.items) {
      const content = await snapshot.read(item.name).then(sha256, (error) => String(error.code));
      items.push({ ...item, content });
    }
    snapshots.push({ info, items });
  }
  return snapshots;
}

/** Drops what a release said of its default snapshot. It chose one among several backups, and today none is chosen. */
export const withoutDefault = (contents: readonly SnapshotContents[]): SnapshotContents[] =>
  contents.map(({ info: { isDefault: _, isRival: __, ...info }, ...rest }) => ({ ...rest, info }));
