/** Finds snapshots to restore from, under every key that the device has. */

import { type Catalogue, describeEntry } from '../../history/catalogue.ts';
import { type Entry, isSameDevice, lineageOf, lineagesOf } from '../../history/entry.ts';
import { Epoch, keyIdOf } from '../../history/format/epoch.ts';
import { refuseUnknownKey } from '../../history/key-check.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import { secretOf } from '../../vault/account.ts';
import type { BackupsContext } from '../context.ts';
import { hasCode, refuse } from '../state/problems.ts';
import { withOwnMarked } from '../state/record.ts';
import type { RemoteHistory } from './remote-history.ts';

/** One history in the storage. A reset of the account starts a new history. */
interface StoredHistory {
  readonly remote: RemoteHistory;
  readonly catalogue: Catalogue;
  readonly isCurrent: boolean;
}

export interface SnapshotSource {
  readonly remote: RemoteHistory;
  readonly entry: Entry;
  readonly info: SnapshotInfo;
}

/**
 * Finds the histories that the device's keys open.
 * @returns the current key's history first, even if it is empty
 */
async function findHistories(context: BackupsContext): Promise<StoredHistory[]> {
  const { keys, hasCurrent } = await context.keysForRestore();
  const found: StoredHistory[] = [];
  for (const [at, key] of keys.entries()) {
    const { keyId } = Epoch.of(secretOf(key));
    const isStored = [...(found[0]?.catalogue.records.keys() ?? [])].some((id) => keyIdOf(id) === keyId);
    if (at > 0 && (!isStored || found.some(({ catalogue }) => catalogue.keys.epochOf(keyId)))) continue;
    const isCurrent = hasCurrent && at === 0;
    const remote = await context.remoteOf(key, isCurrent);
    found.push({ remote, catalogue: await remote.catalogue(), isCurrent });
  }
  return found;
}

/**
 * Lists the devices' backups in one history. Under an earlier key, a device's newest snapshot with data is listed even
 * if it has a descendant, because whoever has that key may have added one to any snapshot.
 */
function backupsIn({ catalogue, isCurrent }: StoredHistory): readonly Entry[] {
  const { entries, backups, claimedAncestry, keys } = catalogue;
  const offered = isCurrent
    ? backups
    : entries.filter((entry) => entry.status === 'ok' && !lineageOf(entry)?.replaced);
  const { heads } = claimedAncestry;
  const keptForData = lineagesOf(catalogue, heads).flatMap(({ held = [] }) => held);
  const isEarlierDayOf = (entry: Entry, later: Entry): boolean =>
    keyIdOf(later.id) === keyIdOf(entry.id) &&
    keys.isBefore(entry.id, later.id) &&
    later.record !== undefined &&
    (!lineageOf(later)?.isEmpty || lineageOf(entry)?.isEmpty === true) &&
    isSameDevice(lineageOf(later), lineageOf(entry));
  return offered.filter(
    (entry) =>
      (isCurrent && keys.isCurrent(entry.id)) ||
      entry.record === undefined ||
      heads.includes(entry.id) ||
      keptForData.includes(entry.id) ||
      !offered.some((later) => isEarlierDayOf(entry, later)),
  );
}

/** @param entriesOf chooses the snapshots of a history, by default all */
function sourcesIn(
  histories: readonly StoredHistory[],
  entriesOf = ({ catalogue }: StoredHistory) => catalogue.entries,
): SnapshotSource[] {
  const backups = new Set(histories.flatMap(backupsIn));
  const all = histories.flatMap((found) =>
    entriesOf(found).map((entry) => {
      const info = describeEntry(found.catalogue, entry);
      const isDefault = found.isCurrent && info.isDefault === true && backups.size === 1;
      const flags = entry.record && {
        isDefault,
        isRival: !isDefault && (backups.has(entry) || info.isRival === true),
      };
      return {
        remote: found.remote,
        entry,
        info: { ...info, ...flags, earlierKey: info.earlierKey || !found.isCurrent },
      };
    }),
  );
  return all.filter(({ entry }, at) => all.findIndex((other) => other.entry.id === entry.id) === at);
}

export const listSnapshots = async (context: BackupsContext): Promise<SnapshotSource[]> =>
  sourcesIn(await findHistories(context));

/**
 * Lists the devices' backups: those of the current key with the newest data first, and then the others.
 * @throws `superseded` if there may be newer ones under a later key
 */
export async function listBackups(context: BackupsContext): Promise<SnapshotSource[]> {
  const histories = await findHistories(context);
  const [first] = histories;
  if (first?.isCurrent && first.catalogue.mayBeReplaced && !(await context.isKeyUnconfirmed()))
    refuseUnknownKey(first.catalogue);
  return sourcesIn(histories, backupsIn).map((source) => ({
    ...source,
    info: withOwnMarked(context.record, source.info),
  }));
}

export async function findSource(context: BackupsContext, id: string): Promise<SnapshotSource | undefined> {
  return (await listSnapshots(context)).find(({ entry }) => entry.id === id);
}

/**
 * Opens a snapshot, even if it is partly damaged.
 * @returns undefined if it is gone, or its list of items is lost
 */
export function openSource(
  context: BackupsContext,
  { remote, entry }: SnapshotSource,
): Promise<Snapshot | undefined> {
  return remote.history.open({ id: entry.id, partial: true, ...context.control }).catch((error) => {
    if (!hasCode(error, 'missing', 'storage-unfaithful')) throw error;
    return undefined;
  });
}

/**
 * Lists the snapshots whose files can replace those of a lost snapshot: those of the same device or of this device,
 * and its ancestors and descendants. An unrelated device, or a thief, may have other content under the same name.
 */
function relativesOf(
  { record: { source, last } }: BackupsContext,
  { entries, ancestry, keys }: Catalogue,
  id: string,
): Set<string> {
  const device = source?.id === id ? source.device : undefined;
  const heads = ancestry.heads.filter((head) => ancestry.withAncestors([head]).has(id));
  const line = ancestry.withAncestors([id, ...heads, ...(last ? [last.id] : [])]);
  const related = entries.filter(
    (entry) => line.has(entry.id) || (device && lineageOf(entry)?.device === device),
  );
  return new Set(related.map((entry) => entry.id).filter((other) => other !== id && keys.isCurrent(other)));
}

/**
 * Yields this snapshot. If it is damaged, or has been pruned by the time the caller asks for more, also yields the
 * snapshots from `relativesOf`.
 */
export async function* snapshotsFor(context: BackupsContext, id: string): AsyncGenerator<Snapshot> {
  const source = await findSource(context, id);
  const original = source && (await openSource(context, source));
  if (original) yield original;
  const histories = await findHistories(context);
  const sources = sourcesIn(histories);
  const isIntact = original !== undefined && original.items.length === original.info.items;
  if (isIntact && sources.some(({ entry }) => entry.id === id && entry.status !== 'missing')) return;
  // Require the current key: without it, a snapshot that does not open may well be intact.
  const [current] = histories;
  if (!current?.isCurrent) refuse('no-key', 'Unlock your backups first.');
  if (current.catalogue.mayBeReplaced && !(await context.isKeyUnconfirmed()))
    refuseUnknownKey(current.catalogue);
  const relatives = relativesOf(context, current.catalogue, id);
  for (const other of sources.filter(({ entry }) => relatives.has(entry.id) && entry.status === 'ok')) {
    const snapshot = await openSource(context, other);
    if (snapshot) yield snapshot;
  }
}
