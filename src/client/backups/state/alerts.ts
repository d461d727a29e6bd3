/** Lists what the person must decide or know about their data, the most urgent first. Pure. */
import { DAY_MS } from '#protocol/base';
import type { AccountState } from '../../backup-account/state/types.ts';
import { digestOfIds } from '../../history/format/epoch.ts';
import { describeAlert, labelOf } from './messages.ts';
import { type BackupRecord, namesIn } from './record.ts';
import type { AnswerId, BackupAlert, DataAlert, DataAlertDetails } from './types.ts';

export interface Situation {
  readonly record: BackupRecord;
  readonly account: AccountState;
  readonly isOverdue: boolean;
  readonly isBusy: boolean;
}

/** An alert without its text. Its id changes with the `cause`, so an answer applies only to what the person saw. */
interface Finding {
  readonly details: DataAlertDetails;
  readonly cause?: string | number | undefined;
  readonly isUrgent: boolean;
  readonly answers: readonly (AnswerId | false)[];
}

const RULES: readonly ((situation: Situation) => readonly Finding[])[] = [
  corruptDatabase,
  vanishedData,
  vanishedFiles,
  otherBackups,
  fullStorage,
  noRecentBackup,
  unrestoredFiles,
  damagedBackups,
  unreadableFiles,
  checkDue,
];

const digestOf = (names: readonly string[]): string =>
  digestOfIds(names.map((name) => `${name}\0`)).slice(0, 16);

/**
 * Tells whether the last backup is too old. One in the future counts too, so that setting the clock back does
 * not silence the alert.
 */
export function isOverdue({ last, sinceMs }: BackupRecord, days: number, nowMs: number): boolean {
  return Math.abs(nowMs - (last?.timeMs ?? sinceMs ?? nowMs)) >= days * DAY_MS;
}

export function dataAlertsOf(situation: Situation): DataAlert[] {
  const { record, account } = situation;
  if (account.screen === 'signed-out') return [];
  return RULES.flatMap((rule) => rule(situation))
    .map(({ details, cause, isUrgent, answers }) => ({
      ...details,
      id: cause === undefined ? details.kind : `${details.kind} ${cause}`,
      isUrgent,
      message: describeAlert(details, record),
      actions: [],
      answers: answers.filter((id) => id !== false).map((id) => ({ id, label: labelOf(details.kind, id) })),
    }))
    .filter(({ id }) => !record.dismissed.includes(id));
}

export function alertsOf(situation: Situation): BackupAlert[] {
  const all = [
    ...situation.account.alerts.map((alert) => ({ ...alert, answers: [] })),
    ...dataAlertsOf(situation),
  ];
  return [...all.filter(({ isUrgent }) => isUrgent), ...all.filter(({ isUrgent }) => !isUrgent)];
}

export const isUnreadableShown = ({ unreadable, dismissed }: BackupRecord): boolean =>
  unreadable.length > 0 && !dismissed.includes(`unreadable-files ${digestOf(unreadable)}`);

function corruptDatabase({ record }: Situation): readonly Finding[] {
  if (record.problem?.code !== 'store-damaged') return [];
  return [{ details: { kind: 'corrupt-database' }, isUrgent: true, answers: ['restore', 'retry'] }];
}

function vanishedData({ record }: Situation): readonly Finding[] {
  return record.losses
    .filter(({ needsRollback }) => needsRollback)
    .map(({ snapshot, timeMs }) => ({
      details: { kind: 'vanished-data', snapshotId: snapshot, timeMs },
      cause: snapshot,
      isUrgent: true,
      answers: ['restore', 'give-up'],
    }));
}

function vanishedFiles({ record }: Situation): readonly Finding[] {
  const awaited = new Set(namesIn(record.awaited));
  const names = namesIn(record.losses).filter((name) => !awaited.has(name));
  if (names.length === 0) return [];
  const details = { kind: 'vanished-files', names } as const;
  return [{ details, cause: digestOf(names), isUrgent: true, answers: ['restore', 'give-up'] }];
}

function otherBackups({ record }: Situation): readonly Finding[] {
  // Offer to drop the other snapshot only if no other alert is open: it may be the last one with that alert's
  // files.
  const mayGo = record.awaited.length + record.losses.length === 0;
  return record.conflicts.map(({ id, timeMs, device, isDefault = false }) => ({
    details: { kind: 'other-backup', snapshotId: id, timeMs, device, isDefault },
    cause: id,
    isUrgent: isDefault,
    answers: ['restore', mayGo && 'give-up', mayGo && record.full !== undefined && 'delete-backups'],
  }));
}

function fullStorage({ record: { full, awaited, losses } }: Situation): readonly Finding[] {
  if (!full?.neededBytes) return [];
  const { leftOut: names, neededBytes, earlier, otherKeyBytes } = full;
  const mayDeleteOthers = otherKeyBytes > 0 && awaited.length + losses.length === 0;
  return [
    {
      details: { kind: 'storage-full', names, neededBytes },
      cause: `${names.length > 0 ? 'files' : 'database'}${earlier?.withPinned ? ' pinned' : ''}`,
      isUrgent: true,
      answers: [
        mayDeleteOthers && 'delete-other-key-backups',
        earlier !== undefined && 'delete-backups',
        'retry',
      ],
    },
  ];
}

function noRecentBackup({ record, account, isOverdue }: Situation): readonly Finding[] {
  if (!isOverdue || account.screen === 'off') return [];
  const cause = record.last?.timeMs;
  return [{ details: { kind: 'no-recent-backup' }, cause, isUrgent: true, answers: ['retry'] }];
}

function unrestoredFiles({ record, isBusy }: Situation): readonly Finding[] {
  return (isBusy ? [true] : [true, false]).flatMap((hasEnded) => {
    const names = namesIn(record.awaited.filter((group) => group.hasEnded === hasEnded));
    if (names.length === 0) return [];
    const details = { kind: 'unrestored-files', names, hasEnded } as const;
    return [{ details, cause: digestOf(names), isUrgent: hasEnded, answers: ['retry', 'give-up'] }];
  });
}

function damagedBackups({ record }: Situation): readonly Finding[] {
  const snapshotIds = record.damaged.filter((id) => !record.dismissed.includes(id));
  if (snapshotIds.length === 0) return [];
  const details = { kind: 'damaged-backups', snapshotIds } as const;
  return [{ details, cause: digestOf(snapshotIds), isUrgent: true, answers: ['verify', 'dismiss'] }];
}

function unreadableFiles({ record: { unreadable: names } }: Situation): readonly Finding[] {
  if (names.length === 0) return [];
  const details = { kind: 'unreadable-files', names } as const;
  return [{ details, cause: digestOf(names), isUrgent: true, answers: ['retry', 'dismiss'] }];
}

function checkDue({ record }: Situation): readonly Finding[] {
  if (!record.isCheckDue) return [];
  const cause = record.markedKey;
  return [{ details: { kind: 'check-due' }, cause, isUrgent: false, answers: ['verify', 'dismiss'] }];
}
