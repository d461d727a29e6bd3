/** Chooses the snapshot for a restore. It never guesses: among several backups, the person chooses. */
import type { Loss } from '../../account/results.ts';
import { markOf } from '../../history/entry.ts';
import type { Call } from '../call.ts';
import { findSource, listBackups, type Source } from '../remote/sources.ts';
import { listOf, nameOf, skippedIn } from '../state/messages.ts';
import { ask, refuse } from '../state/problems.ts';

/** The person's request for a restore. */
export interface Wish {
  readonly id?: string | undefined;
  readonly accept?: readonly Loss[] | undefined;
  /** Set if the person answered the alert `other-backup`, and so does not want this device's own backup. */
  readonly wantsOther?: boolean;
  /** Set if the person answered the alert `corrupt-database`, and so wants an intact backup. */
  readonly wantsIntact?: boolean;
}

function questionAbout({ info }: Source, all: readonly Source[]): string {
  const warning = info.earlierKey
    ? ' It has an earlier key. If that key was stolen, the thief may have made it.'
    : '';
  const damage = info.isCorrupt ? ' Some of its data is damaged.' : '';
  const hasNewer = all.some((other) => (other.info.changedAtMs ?? 0) > (info.changedAtMs ?? 0));
  const newer = hasNewer ? ' Another backup has newer data.' : '';
  const list = all.length > 1 ? ` You have ${all.length} backups, and a restore takes only one:` : '';
  return `Restore ${nameOf(info)}?${warning}${damage}${skippedIn(info)}${newer}${list}${listOf(all.map((source) => source.info))}`;
}

async function chooseBackup(call: Call, { accept, wantsOther, wantsIntact }: Wish): Promise<Source> {
  const all = await listBackups(call);
  if (!['on', 'off'].includes(call.account.state.screen)) refuse('no-key', 'Unlock your backups first.');
  const { last, mark, otherBackup, proposed } = call.record;
  const isOwn = ({ entry }: Source): boolean =>
    entry.id === last?.id || (mark !== undefined && markOf(entry) === mark);
  const others = all.filter((source) => !isOwn(source));
  const wanted = all.find(({ entry, info }) =>
    wantsOther ? entry.id === otherBackup?.backup.id : wantsIntact && !info.isCorrupt,
  );
  // Prefer another device's backup. If this device backed up before its first restore, its own backup is the
  // newest, but not the one that the person wants.
  const first = wanted ?? (otherBackup && others[0]) ?? all[0];
  if (first === undefined) return refuse('no-backup', 'There is no backup that your key opens.');
  const isOnly = (wantsOther ? others : all).length === 1 && !first.info.earlierKey && !first.info.isCorrupt;
  // The person's confirmation covers only the snapshot that the question named. Another device may have backed up
  // since.
  if (isOnly || (accept?.includes('several-backups') && proposed === first.entry.id)) return first;
  await call.update(() => ({ proposed: first.entry.id }), true);
  return ask('several-backups', questionAbout(first, all), accept);
}

/** Returns the requested snapshot, or that of an unfinished restore, or else one of the devices' backups. */
export async function choose(call: Call, wish: Wish): Promise<Source> {
  const id = wish.id ?? call.record.chosen;
  const source = id === undefined ? undefined : await findSource(call, id);
  if (source === undefined && wish.id !== undefined)
    refuse('no-backup', 'That backup is gone, or your key does not open it.');
  // If the key was replaced after this restore began, warn the person that a thief may have made the snapshot.
  const needsWarning = wish.id === undefined && source?.info.earlierKey && !call.record.source?.earlierKey;
  return source && !needsWarning ? source : chooseBackup(call, wish);
}
