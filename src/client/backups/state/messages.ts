/** The English texts of alerts about the data, and of their answers. Pure. */
import { counted, formatDay, formatTime } from '../../account/state/messages.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import type { BackupRecord } from './record.ts';
import type { AnswerId, DataAlertDetails, SpaceHolder } from './types.ts';

type Kind = DataAlertDetails['kind'];
type Details<Wanted extends Kind> = Extract<DataAlertDetails, { kind: Wanted }>;

const LABELS: Readonly<Record<AnswerId, string>> = {
  retry: 'Try again',
  dismiss: 'Dismiss',
  restore: 'Restore that backup',
  'give-up': 'I deleted this',
  'delete-backups': 'Delete earlier backups',
  'delete-other-key-backups': 'Delete the backups of my old key',
  'delete-device-backup': 'Delete that backup',
  'cancel-restore': 'Cancel the restore',
  adopt: 'This is my data',
  verify: 'Check all backups',
};

const OWN_LABELS: Readonly<Partial<Record<Kind, Partial<typeof LABELS>>>> = {
  'other-backup': { dismiss: 'Keep both' },
  'idle-backup': { dismiss: 'Keep it' },
  'unfinished-restore': { restore: 'Continue' },
  'replaced-data': { 'give-up': 'Delete it' },
  'storage-full': { 'delete-device-backup': 'Delete another device’s backup' },
  'vanished-files': { restore: 'Bring them back', 'give-up': 'I deleted them' },
  'unrestored-files': { restore: 'Replace this device’s files', 'give-up': 'Go on without them' },
  'corrupt-database': { restore: 'Go back to before the damage', 'give-up': 'Keep this data' },
  'no-recent-backup': { retry: 'Back up now' },
};

/** The labels of an alert that is about one file or folder, where they differ. */
const SINGULAR_LABELS: typeof OWN_LABELS = {
  'vanished-files': { restore: 'Bring it back', 'give-up': 'I deleted it' },
  'unrestored-files': { restore: 'Replace this device’s file', 'give-up': 'Go on without it' },
};

export function labelOf(alert: DataAlertDetails, answer: AnswerId): string {
  const isAboutOne = 'names' in alert && alert.names.length === 1;
  const singular = isAboutOne ? SINGULAR_LABELS[alert.kind]?.[answer] : undefined;
  return singular ?? OWN_LABELS[alert.kind]?.[answer] ?? LABELS[answer];
}

export const describeBackupAt = (timeMs: number | undefined): string =>
  timeMs === undefined ? 'an earlier backup' : `the backup of ${formatTime(timeMs)}`;

export const formatBytes = (bytes: number): string =>
  bytes < 1e9 ? `${Math.ceil(bytes / 1e6)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;

/** Formats the size of a backup finely enough to tell two small ones apart. */
const formatSize = (bytes: number): string =>
  bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : formatBytes(bytes);

type DescribedBackup = Partial<
  Record<keyof Pick<SnapshotInfo, 'timeMs' | 'changedAtMs'>, number | undefined>
> & {
  readonly device?: string | undefined;
};

/** Replaces control characters. Anybody with a key may have chosen the text, to inject a fake line into a question. */
function withoutControls(text: string): string {
  const isControl = (code: number): boolean =>
    code < 0x20 ||
    (code >= 0x7f && code < 0xa0) ||
    (code >= 0x2028 && code <= 0x202e) ||
    (code >= 0x2066 && code <= 0x2069);
  return [...text].map((letter) => (isControl(letter.charCodeAt(0)) ? ' ' : letter)).join('');
}

export function deviceNameOf({ device = '' }: DescribedBackup): string {
  if (/^[0-9a-f]{16}$/.test(device)) return `device ${device.slice(0, 6)}`;
  return withoutControls(device) || 'an unnamed device';
}

/** Names a backup by its device and date, such as `the backup of Pixel 7 from 3 March at 09:00`. */
export function describeBackup(backup: DescribedBackup | undefined): string {
  const { timeMs, changedAtMs = timeMs } = backup ?? {};
  if (backup === undefined) return 'your backup';
  if (timeMs === undefined || changedAtMs === undefined) return 'a backup that cannot be read';
  const changed =
    formatDay(changedAtMs) === formatDay(timeMs) ? '' : ` (last changed on ${formatDay(changedAtMs)})`;
  return `the backup of ${deviceNameOf(backup)} from ${formatTime(timeMs)}${changed}`;
}

/** Returns a sentence to append if the backup is partial. */
export const describeSkipped = (backup: SnapshotInfo | undefined): string =>
  backup?.skippedFiles
    ? ` That backup has skipped ${counted(backup.skippedFiles, 'file or folder', 'files or folders')}.`
    : '';

/** @param isWritten whether the app may have written to the restored databases */
export function describeUnopenable(backup: SnapshotInfo | undefined, isWritten: boolean): string {
  const version = backup?.appVersion ? `version ${withoutControls(backup.appVersion)}` : 'another version';
  const kept = isWritten ? ' Anything that was saved in between stays in your backups for 30 days.' : '';
  return `This app cannot open ${describeBackup(backup)}, which may be because ${version} of the app made it. Update the app, and try again. This device has its own data back.${kept}`;
}

/** Lists backups by name, date and size, one on each line. */
export const describeBackups = (backups: readonly SnapshotInfo[]): string =>
  backups.map((backup) => `\n- ${lineAbout(backup)}`).join('');

function lineAbout(backup: SnapshotInfo): string {
  const { changedAtMs, bytes = 0 } = backup;
  if (changedAtMs === undefined) return 'A backup that cannot be read';
  const parts = [deviceNameOf(backup), `changed ${formatTime(changedAtMs)}`, formatSize(bytes)];
  if (backup.isThisDevice) parts.push('this device');
  if (backup.isEmpty) parts.push('empty');
  if (backup.earlierKey) parts.push('earlier key');
  if (backup.isCorrupt) parts.push('partly damaged');
  if (backup.skippedFiles) parts.push('partial');
  return parts.join(', ');
}

const describeSpace = (holders: readonly SpaceHolder[]): string =>
  holders
    .map(
      ({ label, bytes, ownBytes }) =>
        `\n- ${label}: ${formatBytes(bytes)}, of which ${formatBytes(ownBytes)} are not shared`,
    )
    .join('');

/** Counts files, such as `1 whole folder and 3 files`. The name of a folder ends with `/`. */
export function describeFiles(names: readonly string[]): string {
  const folderCount = names.filter((name) => name.endsWith('/')).length;
  const files = counted(names.length - folderCount, 'file', 'files');
  if (folderCount === 0) return files;
  const folders = counted(folderCount, 'whole folder', 'whole folders');
  return folderCount === names.length ? folders : `${folders} and ${files}`;
}

export function describeAlert(alert: DataAlertDetails, record: BackupRecord, isOff: boolean): string {
  switch (alert.kind) {
    case 'other-backup':
      return `This device does not have the data in ${describeBackup(alert)}. You can restore it, or keep both backups.`;
    case 'idle-backup':
      return describeIdleBackup(alert);
    case 'unfinished-restore':
      return `Restoring ${describeBackup(alert)} is not finished.`;
    case 'replaced-data':
      return `The data that a restore replaced on ${formatDay(alert.timeMs)} is not backed up yet, so it stays on this device.`;
    case 'other-account':
      return 'The data on this device belongs to another account, so it is not backed up. Sign in with that account, unless the data is yours and only your login has changed.';
    case 'vanished-data':
      return `Much of your data has vanished since ${describeBackupAt(alert.timeMs)}. If you did not delete it, restore that backup.`;
    case 'vanished-files':
      return describeVanishedFiles(alert);
    case 'unrestored-files':
      return describeUnrestoredFiles(alert, record);
    case 'storage-full':
      return describeFullStorage(alert);
    case 'unreadable-files':
      return describeUnreadableFiles(alert, record);
    case 'changing-files':
      return `${describeFiles(alert.names)} changed during the last backup, which therefore lacks the newest content. The next backup tries again.`;
    case 'damaged-backups':
      return `${counted(alert.snapshotIds.length, 'backup is', 'backups are')} damaged or missing. New backups replace what this device still has.`;
    case 'corrupt-database':
      return describeCorruption(alert, record);
    case 'no-recent-backup':
      return describeNoRecentBackup(record, isOff);
    case 'check-due':
      return 'Your key was replaced. To be sure that the lost device has damaged nothing, check your backups on Wi-Fi.';
  }
}

function describeVanishedFiles({ names }: Details<'vanished-files'>): string {
  const advice = names.length === 1 ? 'bring it back. It stays' : 'bring them back. They stay';
  return `${describeFiles(names)} vanished from this device, wholly or in part. If that was not you, ${advice} in your backups until you answer.`;
}

function describeIdleBackup(alert: Details<'idle-backup'>): string {
  const since = formatDay(alert.changedAtMs ?? 0);
  const message = `The data of ${deviceNameOf(alert)} has not changed since ${since}. You can delete its backup to free space.`;
  if (alert.isRestored) return message;
  return `${message} No other device has restored that data, so it may be the only copy.`;
}

function describeUnrestoredFiles(
  { names, hasEnded }: Details<'unrestored-files'>,
  { problem, awaited }: BackupRecord,
): string {
  if (!hasEnded)
    return `Your restore still lacks ${describeFiles(names)}. ${problem?.message ?? 'It goes on with the next backup.'}`;
  const refused = awaited.flatMap(({ files }) => files.filter(({ isRefused }) => isRefused));
  const why =
    refused.length > 0 ? ` This device cannot hold the name or size of ${refused.length} of them.` : '';
  const inUse = awaited.flatMap(({ files }) => files.filter(({ isInUse }) => isInUse));
  const open = inUse.length > 0 ? ` The app has ${inUse.length} of them open, so it needs an update.` : '';
  const them = names.length === 1 ? 'it' : 'them';
  return `${describeFiles(names)} could not be restored.${why}${open} What is left of ${them} stays in your backups until you go on without ${them}.`;
}

function describeFullStorage({ names, neededBytes, holders }: Details<'storage-full'>): string {
  const effect = names.length > 0 ? `leave out ${describeFiles(names)}` : 'have stopped';
  return `Your backup storage is full, so backups ${effect}. They need about ${formatBytes(neededBytes)}.${describeSpace(holders)}`;
}

function describeUnreadableFiles({ names }: Details<'unreadable-files'>, { problem }: BackupRecord): string {
  const message = `${describeFiles(names)} on this device cannot be backed up.`;
  return problem?.code === 'too-large' || problem?.code === 'configuration'
    ? `${message} ${problem.message}`
    : message;
}

function describeCorruption(
  { snapshotId, timeMs }: Details<'corrupt-database'>,
  { problem }: BackupRecord,
): string {
  if (problem?.code === 'store-damaged')
    return 'The data on this device is damaged, so backups have stopped. Your earlier backups are safe.';
  if (snapshotId === undefined) return 'Some data on this device is damaged. It is backed up as it is.';
  return `Some data on this device was damaged after ${describeBackupAt(timeMs)}. Backups go on, and that one stays until you answer. It lacks your newer data.`;
}

function describeNoRecentBackup({ last, problem }: BackupRecord, isOff: boolean): string {
  if (isOff) return 'Backups are off, so the data on this device is not backed up.';
  const when = last
    ? `Your last backup was on ${formatDay(last.timeMs)}.`
    : 'This device has not made a backup yet.';
  const why = problem?.message ?? 'The system has not let the app run in the background.';
  return `${when} ${why}`;
}
