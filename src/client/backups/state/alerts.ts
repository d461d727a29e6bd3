/** Lists what the person must decide or know about their data, the most urgent first. Pure. */
import { DAY_MS } from '#protocol/base';
import type { AccountState } from '../../account/state/types.ts';
import { digestOfIds } from '../../history/format/epoch.ts';
import { batchOf } from '../../history/lineage/vanished.ts';
import { describeAlert, labelOf } from './messages.ts';
import {
  awaitedNames,
  type BackupRecord,
  identityOf,
  type KnownBackup,
  namesIn,
  type RecordChange,
  vanishedFilesIn,
} from './record.ts';
import type { AnswerId, BackupAlert, DataAlert, DataAlertDetails } from './types.ts';

export interface AlertInput {
  readonly record: BackupRecord;
  readonly account: AccountState;
  /** True if the folder is another account's. The record is then empty. */
  readonly isForeign: boolean;
  readonly isOverdue: boolean;
  readonly isOtherBackupNew: boolean;
  readonly isReplacedOverdue: boolean;
  readonly isBusy: boolean;
}

/** An alert without its text. Its id changes with the `cause`, so an answer applies only to what the person saw. */
interface AlertCondition {
  readonly details: DataAlertDetails;
  readonly cause?: string | number | undefined;
  readonly isUrgent: boolean;
  readonly answers: readonly (AnswerId | false)[];
}

const RULES: readonly ((alertInput: AlertInput) => readonly AlertCondition[])[] = [
  otherAccount,
  corruptDatabase,
  vanishedData,
  vanishedFiles,
  otherBackup,
  fullStorage,
  noRecentBackup,
  replacedData,
  unfinishedRestore,
  unrestoredFiles,
  damagedBackups,
  unreadableFiles,
  changingFiles,
  checkDue,
  idleBackups,
];

/** The alert about vanished files is urgent if one backup has found this many gone. */
const MANY_FILES = 10;

const digestOf = (names: readonly string[]): string =>
  digestOfIds(names.map((name) => `${name}\0`)).slice(0, 16);

/**
 * Computes the time-dependent flags. A time in the future also counts as old, so that setting the clock back hides
 * no alert.
 */
export function agesIn(
  { last, sinceMs, otherBackup, aside }: BackupRecord,
  overdueDays: number,
  nowMs: number,
) {
  const isOlder = (timeMs: number | undefined, days: number): boolean =>
    Math.abs(nowMs - (timeMs ?? nowMs)) >= days * DAY_MS;
  return {
    isOverdue: isOlder(last?.timeMs ?? sinceMs, overdueDays),
    isOtherBackupNew: !isOlder(otherBackup?.noticedAtMs, 1),
    isReplacedOverdue: isOlder(aside[0]?.timeMs, overdueDays),
  };
}

const named = ({ id, timeMs, changedAtMs, device }: KnownBackup) => ({
  snapshotId: id,
  timeMs,
  changedAtMs,
  device,
});

export function dataAlertsOf(alertInput: AlertInput): DataAlert[] {
  const { record, account } = alertInput;
  if (account.screen === 'signed-out') return [];
  return RULES.flatMap((rule) => rule(alertInput))
    .map(({ details, cause, isUrgent, answers }) => ({
      ...details,
      id: cause === undefined ? details.kind : `${details.kind} ${cause}`,
      isUrgent,
      message: describeAlert(details, record, account.screen === 'off'),
      actions: [],
      answers: answers.filter((id) => id !== false).map((id) => ({ id, label: labelOf(details, id) })),
    }))
    .filter(({ id }) => !record.dismissed.includes(id));
}

export function alertsOf(alertInput: AlertInput): BackupAlert[] {
  const all = [
    ...alertInput.account.alerts.map((alert) => ({ ...alert, answers: [] })),
    ...dataAlertsOf(alertInput),
  ];
  return [...all.filter(({ isUrgent }) => isUrgent), ...all.filter(({ isUrgent }) => !isUrgent)];
}

type Unreadable = Pick<BackupRecord, 'unreadable' | 'changing'>;

/** Returns the ids of the alerts about files that a backup could not read, dismissed or not. */
const idsAbout = ({ unreadable, changing }: Unreadable): string[] =>
  Object.entries({ 'unreadable-files': unreadable, 'changing-files': changing }).flatMap(([kind, names]) =>
    names.length > 0 ? `${kind} ${digestOf(names)}` : [],
  );

/** Tells whether an alert names files that the last backup could not read. */
export const isUnreadableShown = (record: BackupRecord): boolean =>
  idsAbout(record).some((id) => !record.dismissed.includes(id));

/**
 * Records the files that a backup could not read. When an alert ends, its dismissal is removed, so that it cannot
 * hide a later alert.
 */
export function withUnreadable(record: BackupRecord, { unreadable, changing }: Unreadable): RecordChange {
  const ended = idsAbout(record).filter((id) => !idsAbout({ unreadable, changing }).includes(id));
  return { unreadable, changing, dismissed: record.dismissed.filter((id) => !ended.includes(id)) };
}

function corruptDatabase({ record }: AlertInput): readonly AlertCondition[] {
  const kind = 'corrupt-database';
  // A restore loses the latest data, so it is never the first answer while backups still work.
  const losses = record.losses.filter(({ isCorruption }) => isCorruption);
  if (losses.length > 0)
    return losses.map(({ snapshot, timeMs }) => ({
      details: { kind, snapshotId: snapshot, timeMs },
      cause: snapshot,
      isUrgent: true,
      answers: ['retry', 'restore', 'give-up'],
    }));
  if (record.problem?.code === 'store-damaged')
    return [{ details: { kind }, isUrgent: true, answers: ['retry', 'restore'] }];
  // The intact snapshot may have been pruned because another device's backup descends from it, and so has its data.
  const { corruptSince, wasIntact = false } = record;
  const answers = ['dismiss', wasIntact && 'restore'] as const;
  return corruptSince
    ? [{ details: { kind }, cause: `since ${corruptSince}`, isUrgent: wasIntact, answers }]
    : [];
}

function vanishedData({ record }: AlertInput): readonly AlertCondition[] {
  return record.losses
    .filter(({ isCorruption }) => !isCorruption)
    .map(({ snapshot, timeMs }) => ({
      details: { kind: 'vanished-data', snapshotId: snapshot, timeMs },
      cause: snapshot,
      isUrgent: true,
      answers: ['restore', 'give-up'],
    }));
}

function vanishedFiles({ record }: AlertInput): readonly AlertCondition[] {
  if (record.vanished.length === 0) return [];
  const awaited = new Set(namesIn(record.awaited));
  const files = vanishedFilesIn(record).filter(({ name }) => !awaited.has(name));
  if (files.length === 0) return [];
  const counts = new Map<string, number>();
  for (const batch of files.map(batchOf)) counts.set(batch, (counts.get(batch) ?? 0) + 1);
  const isUrgent = [...counts.values()].some((count) => count >= MANY_FILES);
  const names = namesIn([{ files }]);
  return [
    {
      details: { kind: 'vanished-files', names },
      cause: digestOf(names),
      isUrgent,
      answers: ['restore', 'give-up'],
    },
  ];
}

function otherAccount({ isForeign, record }: AlertInput): readonly AlertCondition[] {
  if (!isForeign && !record.hasForeignDatabase) return [];
  return [{ details: { kind: 'other-account' }, isUrgent: true, answers: ['adopt'] }];
}

function otherBackup({ record, isOtherBackupNew: isUrgent }: AlertInput): readonly AlertCondition[] {
  if (record.otherBackup === undefined || record.chosen !== undefined) return [];
  const { backup, noticedAtMs: cause } = record.otherBackup;
  return [
    { details: { kind: 'other-backup', ...named(backup) }, cause, isUrgent, answers: ['restore', 'dismiss'] },
  ];
}

function idleBackups({ record }: AlertInput): readonly AlertCondition[] {
  const distinct = new Map(record.idle.map((backup) => [identityOf(backup), backup]));
  return [...distinct].map(([cause, backup]) => ({
    details: { kind: 'idle-backup', ...named(backup), isRestored: backup.isRestored },
    cause,
    isUrgent: false,
    answers: ['dismiss', 'delete-device-backup'],
  }));
}

function replacedData({
  record: { aside },
  isBusy,
  isReplacedOverdue: isUrgent,
}: AlertInput): readonly AlertCondition[] {
  // Show no alert while busy: a running restore is about to upload the replaced data.
  if (isBusy && !isUrgent) return [];
  return aside.map(({ id, timeMs }) => ({
    details: { kind: 'replaced-data', timeMs },
    cause: id,
    isUrgent,
    answers: ['retry', 'give-up'],
  }));
}

function unfinishedRestore({ record: { chosen, source }, isBusy }: AlertInput): readonly AlertCondition[] {
  if (chosen === undefined || isBusy) return [];
  const details = { kind: 'unfinished-restore', ...(source && named(source)), snapshotId: chosen } as const;
  return [{ details, cause: chosen, isUrgent: false, answers: ['restore', 'cancel-restore'] }];
}

function fullStorage({ record }: AlertInput): readonly AlertCondition[] {
  const { full, awaited, losses, vanished, chosen } = record;
  if (!full?.neededBytes) return [];
  const { leftOut: names, neededBytes, earlier, otherKeyBytes, holders = [], largest } = full;
  const mayDeleteOthers =
    otherKeyBytes > 0 && awaited.length + losses.length + vanished.length === 0 && chosen === undefined;
  return [
    {
      details: { kind: 'storage-full', names, neededBytes, holders },
      cause: `${names.length > 0 ? 'files' : 'database'}${earlier?.withPinned ? ' pinned' : ''}`,
      isUrgent: true,
      answers: [
        mayDeleteOthers && 'delete-other-key-backups',
        earlier !== undefined && 'delete-backups',
        largest !== undefined && 'delete-device-backup',
        'retry',
      ],
    },
  ];
}

function noRecentBackup({ record, account, isOverdue }: AlertInput): readonly AlertCondition[] {
  if (!isOverdue) return [];
  const details = { kind: 'no-recent-backup' } as const;
  if (account.screen !== 'off')
    return [{ details, cause: record.last?.timeMs, isUrgent: true, answers: ['retry'] }];
  // A person who turned backups off needs no alert. Alert only those who may never have turned them on.
  return record.turnedOffKey ? [] : [{ details, cause: 'off', isUrgent: false, answers: ['dismiss'] }];
}

function unrestoredFiles({ record, isBusy }: AlertInput): readonly AlertCondition[] {
  return (isBusy ? [true] : [true, false]).flatMap((hasEnded) => {
    const groups = record.awaited.filter((group) => group.hasEnded === hasEnded);
    const names = awaitedNames({ awaited: groups, deleted: record.deleted });
    if (names.length === 0) return [];
    const details = { kind: 'unrestored-files', names, hasEnded } as const;
    const isBlocked = groups.some(({ files }) => files.some((file) => file.isBlocked && !file.isInUse));
    const isHopeless = groups.every(({ files }) => files.every((file) => file.isRefused));
    const answers = [
      !isHopeless && 'retry',
      hasEnded && isBlocked && 'restore',
      !hasEnded && 'cancel-restore',
      'give-up',
    ] as const;
    return [{ details, cause: digestOf(names), isUrgent: hasEnded, answers }];
  });
}

function damagedBackups({ record }: AlertInput): readonly AlertCondition[] {
  const snapshotIds = record.damaged.filter((id) => !record.dismissed.includes(id));
  if (snapshotIds.length === 0) return [];
  const details = { kind: 'damaged-backups', snapshotIds } as const;
  return [{ details, cause: digestOf(snapshotIds), isUrgent: true, answers: ['verify', 'dismiss'] }];
}

function unreadableFiles({ record: { unreadable: names } }: AlertInput): readonly AlertCondition[] {
  if (names.length === 0) return [];
  const details = { kind: 'unreadable-files', names } as const;
  return [{ details, cause: digestOf(names), isUrgent: true, answers: ['retry', 'dismiss'] }];
}

function changingFiles({ record: { changing: names } }: AlertInput): readonly AlertCondition[] {
  if (names.length === 0) return [];
  const details = { kind: 'changing-files', names } as const;
  return [{ details, cause: digestOf(names), isUrgent: false, answers: ['retry', 'dismiss'] }];
}

function checkDue({ record }: AlertInput): readonly AlertCondition[] {
  if (!record.isCheckDue) return [];
  const cause = record.markedKey;
  return [{ details: { kind: 'check-due' }, cause, isUrgent: false, answers: ['verify', 'dismiss'] }];
}
