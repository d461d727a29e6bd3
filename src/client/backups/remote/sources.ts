/** Finds snapshots to restore from, under every key that the device has. */
import { type Catalogue, chooseEntry, describeEntry, type Entry } from '../../history/catalogue.ts';
import { Epoch, keyIdOf } from '../../history/format/epoch.ts';
import { refuseUnknownKey } from '../../history/key-check.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import { secretOf } from '../../vault/account/account.ts';
import type { Call } from '../call.ts';
import { hasCode, refuse } from '../state/problems.ts';
import type { Remote } from './remote.ts';

/** One history in the storage. A reset begins another. */
interface Found {
  readonly remote: Remote;
  readonly catalogue: Catalogue;
  readonly isCurrent: boolean;
}

export interface Source {
  readonly remote: Remote;
  readonly entry: Entry;
}

/**
 * Finds the histories that the device's keys open.
 * @returns the current key's history first, even if it is empty
 */
async function findHistories(call: Call): Promise<Found[]> {
  const { keys, hasCurrent } = await call.keysForRestore();
  const found: Found[] = [];
  for (const [at, key] of keys.entries()) {
    const { keyId } = Epoch.of(secretOf(key));
    const isStored = [...(found[0]?.catalogue.records.keys() ?? [])].some((id) => keyIdOf(id) === keyId);
    if (at > 0 && (!isStored || found.some(({ catalogue }) => catalogue.keys.epochOf(keyId)))) continue;
    const isCurrent = hasCurrent && at === 0;
    const remote = await call.remoteOf(key, isCurrent);
    found.push({ remote, catalogue: await remote.catalogue(), isCurrent });
  }
  return found;
}

const sourcesIn = (histories: readonly Found[]): Source[] =>
  histories.flatMap(({ remote, catalogue }) => catalogue.entries.map((entry) => ({ remote, entry })));

export async function listSnapshots(call: Call): Promise<SnapshotInfo[]> {
  const all = (await findHistories(call)).flatMap(({ catalogue }) =>
    catalogue.entries.map((entry) => describeEntry(catalogue, entry)),
  );
  return all.filter(({ id }, at) => all.findIndex((other) => other.id === id) === at);
}

export async function findSource(call: Call, id: string): Promise<Source | undefined> {
  return sourcesIn(await findHistories(call)).find(({ entry }) => entry.id === id);
}

/** Chooses the default snapshot. If the current key has none, it takes that of a key from before a reset. */
export async function chooseDefault(call: Call): Promise<Source> {
  const histories = await findHistories(call);
  if (!['on', 'off'].includes(call.account.state.screen)) refuse('no-key', 'Unlock your backups first.');
  // Keep an empty current history if there is an unknown key. That may be a later key, with the latest
  // backups.
  const [first, ...others] = histories.filter(
    ({ catalogue, isCurrent }) => catalogue.entries.length > 0 || (isCurrent && catalogue.mayBeReplaced),
  );
  if (first === undefined) return refuse('no-backup', 'There is no backup that your key opens.');
  const { remote, catalogue, isCurrent } = first;
  const entry = chooseEntry(
    catalogue,
    isCurrent ? undefined : (catalogue.ancestry.defaultId ?? catalogue.entries[0]?.id),
  );
  // A backup that ran before the restore must not stand in for the one that the person means.
  if (entry.id === call.record.last?.id && others.length + call.record.conflicts.length > 0)
    refuse('several-backups', 'The latest backup is this device’s own. Choose the one that you want.');
  return { remote, entry };
}

/**
 * Opens a snapshot, even if it is partly damaged.
 * @returns undefined if it is gone, or its list of items is lost
 */
export function openSource(call: Call, { remote, entry }: Source): Promise<Snapshot | undefined> {
  return remote.history.open({ id: entry.id, partial: true, ...call.control }).catch((error) => {
    if (!hasCode(error, 'missing', 'storage-unfaithful')) throw error;
    return undefined;
  });
}

/**
 * Yields this snapshot. If it is damaged, or has been pruned by the time the next one is requested, all
 * others follow.
 */
export async function* snapshotsFor(call: Call, id: string): AsyncGenerator<Snapshot> {
  const source = await findSource(call, id);
  const original = source && (await openSource(call, source));
  if (original) yield original;
  const histories = await findHistories(call);
  const sources = sourcesIn(histories);
  const isIntact = original !== undefined && original.items.length === original.info.items;
  if (isIntact && sources.some(({ entry }) => entry.id === id && entry.status !== 'missing')) return;
  // Require the current key: without it, a snapshot that does not open may well be intact.
  const [current] = histories;
  if (!current?.isCurrent) refuse('no-key', 'Unlock your backups first.');
  if (current.catalogue.mayBeReplaced) refuseUnknownKey(current.catalogue);
  for (const other of sources.filter(({ entry }) => entry.id !== id && entry.status === 'ok')) {
    const snapshot = await openSource(call, other);
    if (snapshot) yield snapshot;
  }
}
