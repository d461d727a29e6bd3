/** The maintenance around a backup: the key's marker, pins, retention and checks. */
import { DAY_MS } from '#protocol/base';
import { union } from '../../history/device-state.ts';
import type { Damage, Pruned, PruneOptions } from '../../history/types.ts';
import type { Call } from '../call.ts';
import type { Remote } from '../remote/remote.ts';
import { isForeign, withoutSnapshots } from '../state/record.ts';

const RETENTION = { keep: 7, keepDays: 30 };
export const WEEK_MS = 7 * DAY_MS;
const CHECK_BYTES_PER_WEEK = 10e6;

/** Tells whether the key has replaced another, and the storage may still lack its marker. */
export async function needsMarker(call: Call, remote: Remote): Promise<boolean> {
  return call.record.markedKey !== remote.keyId && (await call.account.keysForRestore()).length > 1;
}

/**
 * Writes the marker of a new key, which stops devices with an earlier key without waiting for a backup under
 * this one.
 */
export async function markKey(call: Call, remote: Remote): Promise<void> {
  if (!(await needsMarker(call, remote))) return;
  await remote.markKey();
  await call.update(() => ({ markedKey: remote.keyId }), true);
}

/** Tells the other devices through the storage that backups are off, so that none reports a success any more. */
export async function markTurnedOff(call: Call): Promise<void> {
  const [key] = await call.account.keysForRestore();
  const remote = key === undefined ? undefined : await call.remoteOf(key, false);
  if (remote === undefined || call.record.turnedOffKey === remote.keyId) return;
  await remote.markTurnedOff();
  if (!isForeign(call.record, call.owner)) await call.update(() => ({ turnedOffKey: remote.keyId }), true);
}

export async function writePins(call: Call, remote: Remote): Promise<void> {
  const ids = call.record.unpinned;
  if (ids.length === 0) return;
  await remote.pin(ids);
  await call.update(({ unpinned }) => ({ unpinned: unpinned.filter((id) => !ids.includes(id)) }));
}

export const noteRemoved = (call: Call, { removed }: Pruned): Promise<void> =>
  call.update((record) => withoutSnapshots(record, removed));

export async function prune(
  call: Call,
  remote: Remote,
  options: Pick<PruneOptions, 'dropUnfinished'> = {},
): Promise<Pruned> {
  await writePins(call, remote);
  const { keepDays = RETENTION.keepDays } = call.options;
  const pruned = await remote.history.prune({ ...RETENTION, keepDays, ...options, ...call.control });
  await noteRemoved(call, pruned);
  return pruned;
}

export const snapshotsIn = (damage: readonly Damage[]): string[] =>
  union(
    [],
    damage.map(({ snapshot }) => snapshot),
  );

/**
 * Once a week, verifies some of the contents, and renews the pins of unfinished restores.
 * @param isDue forces a check now
 * @returns the snapshots that it found damaged
 */
export async function checkIfDue(call: Call, remote: Remote, isDue: boolean): Promise<readonly string[]> {
  await call.update(({ checkedAtMs = call.clock() }) => ({ checkedAtMs }));
  if (!isDue && Math.abs(call.clock() - (call.record.checkedAtMs ?? 0)) < WEEK_MS) return [];
  // Renew the pins of unfinished restores. A later snapshot cannot keep a file whose name the app has reused.
  await call.update(({ unpinned, awaited, chosen }) => ({
    unpinned: union(unpinned, [...awaited.map(({ snapshot }) => snapshot), ...(chosen ? [chosen] : [])]),
  }));
  const budgetBytes = call.options.checkBytesPerWeek ?? CHECK_BYTES_PER_WEEK;
  const found = snapshotsIn((await remote.history.check({ budgetBytes, ...call.control })).damage);
  await call.update(({ damaged }) => ({ damaged: union(damaged, found), checkedAtMs: call.clock() }));
  return found;
}
