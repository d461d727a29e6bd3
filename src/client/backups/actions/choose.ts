/** Chooses the snapshot for a restore. It never guesses: among several backups, the person chooses. */
import { DAY_MS } from '#protocol/base';
import { markOf } from '../../history/entry.ts';
import type { BackupsContext } from '../context.ts';
import { findSource, listBackups, type SnapshotSource } from '../remote/sources.ts';
import { describeBackup, describeBackups, describeSkipped } from '../state/messages.ts';
import { ask, type Permission, refuse } from '../state/problems.ts';

/** The person's request for a restore. */
export interface RestoreRequest extends Permission {
  readonly id?: string | undefined;
  /** Set if the person answered the alert `other-backup`, and so does not want this device's own backup. */
  readonly wantsOther?: boolean;
  /** Set if the person answered the alert `corrupt-database`, and so wants an intact backup. */
  readonly wantsIntact?: boolean;
}

/** Tells whether a backup's place in the list says anything: it has data, and a date that can be true. */
const isPlausible = ({ info }: SnapshotSource, nowMs: number): boolean =>
  !info.isEmpty && (info.changedAtMs ?? Number.POSITIVE_INFINITY) <= nowMs + DAY_MS;

/** Returns the first backup, unless another is more plausible. Only an empty one gives way to an earlier key. */
function likeliestOf(backups: readonly SnapshotSource[], nowMs: number): SnapshotSource | undefined {
  const withData = backups.filter(({ info }) => !info.isEmpty && info.status === 'ok');
  const [first = backups[0]] = withData;
  const isRival = (other: SnapshotSource): boolean => other.info.earlierKey === first?.info.earlierKey;
  return withData.find((other) => isRival(other) && isPlausible(other, nowMs)) ?? first;
}

function questionAbout({ info }: SnapshotSource, all: readonly SnapshotSource[], nowMs: number): string {
  let question = `Restore ${describeBackup(info)}?`;
  if (info.earlierKey)
    question += ' It has an earlier key. If that key was stolen, the thief may have made it.';
  if (info.isCorrupt) question += ' Some of its data is damaged.';
  question += describeSkipped(info);
  if (
    all.some((other) => isPlausible(other, nowMs) && (other.info.changedAtMs ?? 0) > (info.changedAtMs ?? 0))
  )
    question += ' Another backup has newer data.';
  if (all.some((other) => other.info.earlierKey))
    question += ' For a backup with an earlier key, you can also choose an earlier day.';
  if (all.length > 1) question += ` You have ${all.length} backups, and a restore takes only one:`;
  return question + describeBackups(all.map((source) => source.info));
}

async function chooseBackup(
  context: BackupsContext,
  { accept, wantsOther, wantsIntact }: RestoreRequest,
): Promise<SnapshotSource> {
  const all = await listBackups(context);
  if (!(await context.mayRestore())) refuse('no-key', 'Unlock your backups first.');
  const { last, mark, otherBackup, proposed } = context.record;
  const nowMs = context.clock();
  const isOwn = ({ entry }: SnapshotSource): boolean =>
    entry.id === last?.id || (mark !== undefined && markOf(entry) === mark);
  const others = all.filter((source) => !isOwn(source));
  const othersWithData = others.filter(({ info }) => !info.isEmpty);
  const wanted = all.find(({ entry, info }) =>
    wantsOther ? entry.id === otherBackup?.backup.id : wantsIntact && !info.isCorrupt,
  );
  // Prefer another device's backup. If this device backed up before its first restore, its own backup is the
  // newest, but not the one that the person wants.
  const first = wanted ?? (otherBackup && likeliestOf(othersWithData, nowMs)) ?? likeliestOf(all, nowMs);
  if (first === undefined) return refuse('no-backup', 'There is no backup that your key opens.');
  const isOnly = (wantsOther ? others : all).length === 1 && !first.info.earlierKey && !first.info.isCorrupt;
  // The person's confirmation covers only the snapshot that the question named. Another device may have backed up
  // since.
  const mayHaveNewer = (await context.isKeyUnconfirmed()) && (await first.remote.catalogue()).mayBeReplaced;
  if ((isOnly && !mayHaveNewer) || (accept?.includes('several-backups') && proposed === first.entry.id))
    return first;
  await context.update(() => ({ proposed: first.entry.id }), true);
  const subject = {
    proposal: first.info,
    choices: all.map(({ info }) => ({ ...info, isProposed: info === first.info })),
  };
  const warning = mayHaveNewer ? 'There may be newer backups with another key. ' : '';
  return ask('several-backups', warning + questionAbout(first, all, nowMs), accept, subject);
}

/** Returns the requested snapshot, or that of an unfinished restore, or else one of the devices' backups. */
export async function chooseSnapshot(
  context: BackupsContext,
  request: RestoreRequest,
): Promise<SnapshotSource> {
  const id = request.id ?? context.record.chosen;
  const source = id === undefined ? undefined : await findSource(context, id);
  if (source === undefined && request.id !== undefined)
    refuse('no-backup', 'That backup is gone, or your key does not open it.');
  // If the key was replaced after this restore began, warn the person that a thief may have made the snapshot.
  const needsWarning =
    request.id === undefined && source?.info.earlierKey && !context.record.source?.earlierKey;
  return source && !needsWarning ? source : chooseBackup(context, request);
}
