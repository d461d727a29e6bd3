/** The maintenance around a backup: the key's marker, pins, retention and checks. */
import { DAY_MS } from '#protocol/base';
import { union } from '../../history/device-state.ts';
import { KEEP_DAYS } from '../../history/prune/days.ts';
import type { Damage, Pruned, PruneOptions } from '../../history/types.ts';
import type { BackupsContext } from '../context.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { isForeign, withoutSnapshots } from '../state/record.ts';

const KEEP_NEWEST = 7;
export const WEEK_MS = 7 * DAY_MS;
const CHECK_BYTES_PER_WEEK = 10e6;

/** Tells whether the key has replaced another, and the storage may still lack its marker. */
export async function needsMarker(context: BackupsContext, remote: RemoteHistory): Promise<boolean> {
  return context.record.markedKey !== remote.keyId && (await context.account.keysForRestore()).length > 1;
}

/**
 * Writes the marker of a new key, which stops devices with an earlier key without waiting for a backup under
 * this one.
 */
export async function markKey(context: BackupsContext, remote: RemoteHistory): Promise<void> {
  if (!(await needsMarker(context, remote))) return;
  await remote.markKey();
  await context.update(() => ({ markedKey: remote.keyId }), true);
}

/** Tells the other devices through the storage that backups are off, so that none reports a success any more. */
export async function markTurnedOff(context: BackupsContext): Promise<void> {
  const [key] = await context.account.keysForRestore();
  const remote = key === undefined ? undefined : await context.remoteOf(key, false);
  if (remote === undefined || context.record.turnedOffKey === remote.keyId) return;
  await remote.markTurnedOff();
  if (!isForeign(context.record, context.owner))
    await context.update(() => ({ turnedOffKey: remote.keyId }), true);
}

export async function writePins(context: BackupsContext, remote: RemoteHistory): Promise<void> {
  const ids = context.record.unpinned;
  if (ids.length === 0) return;
  await remote.pin(ids);
  await context.update(({ unpinned }) => ({ unpinned: unpinned.filter((id) => !ids.includes(id)) }));
}

export const noteRemoved = (context: BackupsContext, { removed }: Pruned): Promise<void> =>
  context.update((record) => withoutSnapshots(record, removed));

export async function prune(
  context: BackupsContext,
  remote: RemoteHistory,
  options: Pick<PruneOptions, 'dropUnfinished'> = {},
): Promise<Pruned> {
  await writePins(context, remote);
  const { keepDays = KEEP_DAYS } = context.options;
  const pruned = await remote.history.prune({
    keep: KEEP_NEWEST,
    keepDays,
    isOwnSetting: true,
    ...options,
    ...context.control,
  });
  await noteRemoved(context, pruned);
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
export async function checkIfDue(
  context: BackupsContext,
  remote: RemoteHistory,
  isDue: boolean,
): Promise<readonly string[]> {
  await context.update(({ checkedAtMs = context.clock() }) => ({ checkedAtMs }));
  if (!isDue && Math.abs(context.clock() - (context.record.checkedAtMs ?? 0)) < WEEK_MS) return [];
  // Renew the pins of unfinished restores. A later snapshot cannot keep a file whose name the app has reused.
  await context.update(({ unpinned, awaited, chosen }) => ({
    unpinned: union(unpinned, [...awaited.map(({ snapshot }) => snapshot), ...(chosen ? [chosen] : [])]),
  }));
  const budgetBytes = context.options.checkBytesPerWeek ?? CHECK_BYTES_PER_WEEK;
  const found = snapshotsIn((await remote.history.check({ budgetBytes, ...context.control })).damage);
  await context.update(({ damaged }) => ({ damaged: union(damaged, found), checkedAtMs: context.clock() }));
  return found;
}
