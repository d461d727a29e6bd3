/** Compares the device's data with snapshots, for cases in which no backup has reported the result. */

import type { CallOptions } from '../../../account/vault/results.ts';
import type { SizedItem } from '../../format/record.ts';
import { renamedSince } from '../../lineage/contents.ts';
import { measureLoss } from '../../lineage/gone.ts';
import { Collector } from '../../prune/collector.ts';
import type { ReportedLoss } from '../../writer/policy.ts';
import { SQLITE_HEADER } from '../local/database-key.ts';
import type { Remote } from './remote.ts';

const HEADER = { pageSizeAt: 16, freePagesAt: 36 };

/**
 * Returns the size of the pages in use, from the header of a stored database. An encrypted one counts with
 * its full size.
 */
export async function databaseIn(
  remote: Remote,
  id: string,
  name: string,
  control: CallOptions,
): Promise<SizedItem | undefined> {
  const snapshot = await remote.history.open({ id, partial: true, ...control });
  const item = snapshot.items.find((candidate) => candidate.name === name);
  if (item === undefined) return undefined;
  for await (const start of snapshot.stream(name, control)) {
    if (String.fromCharCode(...start.subarray(0, SQLITE_HEADER.length)) !== SQLITE_HEADER) break;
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
  const catalogue = await remote.catalogue();
  const collector = new Collector(await remote.session(), catalogue);
  const entryOf = (id: string) => catalogue.entries.find((entry) => entry.id === id);
  const recordOf = (id: string) => entryOf(id)?.record?.content;
  const [before, next] = await Promise.all(
    [held, latest].map(entryOf).map((entry) => entry && collector.manifestOf(entry, true)),
  );
  const renamed = before && next && renamedSince(before, next);
  const sizesIn = (manifest: typeof before) => ({ items: manifest?.items ?? new Map(), database: undefined });
  const { files } = measureLoss(sizesIn(before), sizesIn(next), (name) => renamed?.has(name) === true);
  // Take this from the record. Sizes do not tell, because an emptied database may have grown again.
  const needsRollback = !recordOf(latest)?.lineage?.heldForFiles?.includes(held);
  const isCorrupt = (id: string): boolean => recordOf(id)?.lineage?.isCorrupt === true;
  const isCorruption = needsRollback && isCorrupt(latest) && !isCorrupt(held);
  return { snapshot: held, timeMs: recordOf(held)?.timeMs, held: [held], files, needsRollback, isCorruption };
}
