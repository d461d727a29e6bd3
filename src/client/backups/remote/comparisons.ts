/** Compares the device's data with snapshots, to detect a data loss that no backup has reported. */

import { lineageOf } from '../../history/entry.ts';
import type { SizedItem } from '../../history/format/record.ts';
import type { Published } from '../../history/lineage/descent.ts';
import { measureLoss } from '../../history/lineage/gone.ts';
import { isVanishedItem, type VanishedFile } from '../../history/lineage/vanished.ts';
import { unlessDamaged } from '../../history/session.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { ReportedLoss } from '../../history/writer/policy.ts';
import type { CallOptions } from '../../vault/results.ts';
import type { BackupsContext } from '../context.ts';
import {
  otherDatabasesIn,
  type PreparedData,
  sizeOfFile,
  sizesOfFiles,
  stampsOfFiles,
} from '../local/app-data.ts';
import { sizeAt } from '../local/page-gaps.ts';
import { SQLITE_HEADER } from '../local/sqlite-files.ts';
import { hasCode } from '../state/problems.ts';
import { awaitedNames } from '../state/record.ts';
import type { RemoteHistory } from './remote-history.ts';
import { findSource, openSource } from './sources.ts';

const HEADER = { pageSizeAt: 16, freePagesAt: 36 };

/**
 * Returns the size of the pages in use, from the header of a stored database. An encrypted one counts with
 * its full size.
 */
export async function databaseIn(
  remote: RemoteHistory,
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
    const pageBytes = sizeAt(header, HEADER.pageSizeAt);
    return { name, bytes: item.bytes - pageBytes * header.getUint32(HEADER.freePagesAt) };
  }
  return { name, bytes: item.bytes };
}

/** Treats an unreadable file as matching no bytes. An abort is rethrown, or it would raise a false alert. */
function unlessAborted(error: unknown): number {
  if (hasCode(error, 'aborted')) throw error;
  return 0;
}

/** Returns the names of those of a snapshot's missing files that the device now has under another name. */
async function renamedOnDevice(
  context: BackupsContext,
  snapshot: Snapshot,
  missing: readonly SizedItem[],
): Promise<string[]> {
  const known = new Set(snapshot.items.map(({ name }) => name));
  const added = [...(await stampsOfFiles(context)).keys()].filter((name) => !known.has(name));
  const bySize = new Map<number, Set<string>>();
  for (const { name, bytes } of sizesOfFiles(context, added))
    bySize.set(bytes, (bySize.get(bytes) ?? new Set<string>()).add(name));
  const renamed: string[] = [];
  for (const { name, bytes } of missing)
    for (const other of bySize.get(bytes) ?? []) {
      const content = context.files.read(context.layout.pathOf(other));
      if ((await snapshot.compare(name, content, context.control).catch(unlessAborted)) < bytes) continue;
      renamed.push(name);
      bySize.get(bytes)?.delete(other);
      break;
    }
  return renamed;
}

/**
 * Compares the device's data with its snapshot from before a reset, which a backup under the new key cannot read.
 * @param isGoneOnPurpose tells whether a file's absence is no loss
 * @returns undefined if that snapshot is gone
 */
export async function lossSinceReset(
  context: BackupsContext,
  id: string,
  data: PreparedData,
  isGoneOnPurpose: (name: string) => boolean,
): Promise<{ readonly loss: ReportedLoss | undefined; readonly vanished: VanishedFile[] } | undefined> {
  const { layout, control } = context;
  const source = await findSource(context, id);
  const snapshot = source && (await openSource(context, source));
  if (source === undefined || snapshot === undefined) return undefined;
  const { name: mainName } = layout.main;
  const database =
    context.database &&
    (lineageOf(source.entry)?.database ??
      (await databaseIn(source.remote, id, mainName, control).catch(unlessDamaged)));
  const before = new Map(snapshot.items.map((item) => [item.name, item]));
  const now = new Map(sizesOfFiles(context, [...before.keys()]).map((item) => [item.name, item]));
  for (const { name, path } of data.copies.map((copy) => copy.database))
    now.set(name, { name, bytes: context.files.stat(path).bytes });
  const awaited = new Set(awaitedNames(context.record));
  const isExplained = (name: string): boolean =>
    awaited.has(name) || isVanishedItem(name) || isGoneOnPurpose(name);
  const missing = snapshot.items.filter(
    ({ name }) => !isExplained(name) && sizeOfFile(context, name) === undefined,
  );
  const renamed = new Set(await renamedOnDevice(context, snapshot, missing));
  const { files, needsRollback } = measureLoss(
    { items: before, database, otherDatabases: lineageOf(source.entry)?.otherDatabases },
    {
      items: now,
      database: { name: mainName, bytes: data.usedBytes },
      otherDatabases: otherDatabasesIn(data),
    },
    (name) => isExplained(name) || renamed.has(name),
  );
  return {
    loss: needsRollback ? { snapshot: id, timeMs: source.info.timeMs, held: [id] } : undefined,
    vanished: files.map((file) => ({ ...file, snapshot: id, item: file.name })),
  };
}

/** Describes the loss for which a new snapshot protects another, for a device that did not see the loss happen. */
export function lossSince({ catalogue, lineage }: Published, held: string): ReportedLoss {
  const before = catalogue.entries.find(({ id }) => id === held)?.record?.content;
  const isCorruption = (lineage.damage ?? 0) > (before?.lineage?.damage ?? 0);
  return { snapshot: held, timeMs: before?.timeMs, held: [held], isCorruption };
}
