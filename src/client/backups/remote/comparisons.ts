/** Compares the device's data with snapshots, for cases in which no backup has reported the result. */
import type { ReportedLoss } from '../../history/backup/policy.ts';
import { type Catalogue, describeEntry } from '../../history/catalogue.ts';
import type { SizedItem } from '../../history/format/record.ts';
import { measureLoss } from '../../history/lineage/gone.ts';
import { ancestorsOf } from '../../history/lineage/marks.ts';
import { unlessDamaged } from '../../history/session.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import type { Remote } from './remote.ts';

const HEADER = { magic: 'SQLite format 3\0', pageSizeAt: 16, freePagesAt: 36 };

/** Lists the latest snapshots that data with these marks does not descend from. */
export function conflictsIn(
  catalogue: Catalogue,
  marks: readonly string[],
  replaced: readonly string[],
): SnapshotInfo[] {
  const { ancestry, entries } = catalogue;
  const own = ancestry.withAncestors([...ancestorsOf(catalogue, marks).map(({ id }) => id), ...replaced]);
  return entries
    .filter(({ id }) => ancestry.heads.includes(id) && !own.has(id))
    .map((entry) => describeEntry(catalogue, entry));
}

/**
 * Returns the size of the pages in use, from the header of a stored database. An encrypted one counts with
 * its full size.
 */
export async function databaseIn(remote: Remote, id: string, name: string): Promise<SizedItem | undefined> {
  const snapshot = await remote.history.open({ id, partial: true, ...remote.quietly });
  const item = snapshot.items.find((candidate) => candidate.name === name);
  if (item === undefined) return undefined;
  for await (const start of snapshot.stream(name, remote.quietly)) {
    if (String.fromCharCode(...start.subarray(0, HEADER.magic.length)) !== HEADER.magic) break;
    const header = new DataView(start.buffer, start.byteOffset, start.length);
    // SQLite stores a page size of 65,536 as 1, because it does not fit into the field.
    const pageBytes =
      header.getUint16(HEADER.pageSizeAt) === 1 ? 65_536 : header.getUint16(HEADER.pageSizeAt);
    return { name, bytes: item.bytes - pageBytes * header.getUint32(HEADER.freePagesAt) };
  }
  return { name, bytes: item.bytes };
}

/** Describes why a snapshot is held, for a device that did not see the loss happen. */
export async function lossSince(remote: Remote, held: string, latest: string): Promise<ReportedLoss> {
  const { entries } = await remote.catalogue();
  const recordOf = (id: string) => entries.find((entry) => entry.id === id)?.record?.content;
  async function sizesIn(id: string) {
    const snapshot = await remote.history.open({ id, partial: true, ...remote.quietly }).catch(unlessDamaged);
    return { items: new Map(snapshot?.items.map((item) => [item.name, item])), database: undefined };
  }
  const { files } = measureLoss(await sizesIn(held), await sizesIn(latest), () => false);
  // Take this from the record. Sizes do not tell, because an emptied database may have grown again.
  const needsRollback = !recordOf(latest)?.lineage?.heldForFiles?.includes(held);
  return { snapshot: held, timeMs: recordOf(held)?.timeMs, held: [held], files, needsRollback };
}
