/** The English texts of alerts about the data, and of their answers. Pure. */
import { counted, formatDay, formatTime } from '../../backup-account/state/messages.ts';
import type { BackupRecord } from './record.ts';
import type { AnswerId, DataAlertDetails } from './types.ts';

type Kind = DataAlertDetails['kind'];

const LABELS: Readonly<Record<AnswerId, string>> = {
  retry: 'Try again',
  dismiss: 'Dismiss',
  restore: 'Restore that backup',
  'give-up': 'I deleted this',
  'delete-backups': 'Delete earlier backups',
  'delete-other-key-backups': 'Delete the backups of my old key',
  verify: 'Check all backups',
};

const OWN_LABELS: Readonly<Partial<Record<Kind, Partial<typeof LABELS>>>> = {
  'other-backup': { 'give-up': 'Keep this device’s data', 'delete-backups': 'Delete that backup now' },
  'vanished-files': { restore: 'Bring them back', 'give-up': 'I deleted them' },
  'unrestored-files': { 'give-up': 'Go on without them' },
  'corrupt-database': { restore: 'Restore the last backup' },
  'no-recent-backup': { retry: 'Back up now' },
};

export const labelOf = (kind: Kind, answer: AnswerId): string => OWN_LABELS[kind]?.[answer] ?? LABELS[answer];

export const backupOf = (timeMs: number | undefined): string =>
  timeMs === undefined ? 'an earlier backup' : `the backup of ${formatTime(timeMs)}`;

export const formatBytes = (bytes: number): string =>
  bytes < 1e9 ? `${Math.ceil(bytes / 1e6)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;

export const filesOf = (names: readonly string[]): string => counted(names.length, 'file', 'files');

export function describeAlert(alert: DataAlertDetails, { last, problem }: BackupRecord): string {
  switch (alert.kind) {
    case 'other-backup':
      return `This device may lack data from ${backupOf(alert.timeMs)}.${alert.isDefault ? ' A new device would restore that backup, and not this device’s.' : ''} Choose which to keep.`;
    case 'vanished-data':
      return `Much of your data has vanished since ${backupOf(alert.timeMs)}. If you did not delete it, restore that backup.`;
    case 'vanished-files':
      return `${filesOf(alert.names)} vanished from this device. If that was not you, bring them back within 30 days.`;
    case 'unrestored-files':
      return alert.hasEnded
        ? `${filesOf(alert.names)} could not be restored. What is left of them stays in your backups until you go on without them.`
        : `Your restore still lacks ${filesOf(alert.names)}. ${problem?.message ?? 'It goes on with the next backup.'}`;
    case 'storage-full':
      return alert.names.length > 0
        ? `Your backup storage is full, so backups leave out ${filesOf(alert.names)}. They need about ${formatBytes(alert.neededBytes)}.`
        : `Your backup storage is full, so backups have stopped. They need about ${formatBytes(alert.neededBytes)}.`;
    case 'unreadable-files':
      return `${filesOf(alert.names)} on this device cannot be backed up.`;
    case 'damaged-backups':
      return `${counted(alert.snapshotIds.length, 'backup is', 'backups are')} damaged or missing. New backups replace what this device still has.`;
    case 'corrupt-database':
      return 'The data on this device is damaged, so backups have stopped. Your earlier backups are safe.';
    case 'no-recent-backup':
      return `${last ? `Your last backup was on ${formatDay(last.timeMs)}.` : 'This device has not made a backup yet.'} ${problem?.message ?? 'The system has not let the app run in the background.'}`;
    case 'check-due':
      return 'Your key was replaced. To be sure that the lost device has damaged nothing, check your backups on Wi-Fi.';
  }
}
