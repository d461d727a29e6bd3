/** The state, the results and the calls of `Backups`, for native apps. */
import type { Backups } from '../../backups/backups.ts';
import { withProgress } from '../progress.ts';
import { accept } from './backup-account.ts';
import { accountProblem, actionResult, alertMembers, message } from './backup-account-types.ts';
import {
  boolean,
  integer,
  list,
  type Method,
  methodsOf,
  nothing,
  openEnumOf,
  optional,
  record,
  resultRecord,
  string,
} from './describe.ts';
import { describeSnapshot, onProgress, snapshotInfo } from './history.ts';
import type { MethodNames } from './vault.ts';

interface Target {
  readonly backups: Backups;
}

const method = methodsOf<Target>();

const answerId = openEnumOf('AnswerId', 'What the person can answer to an alert about their data.', [
  'retry',
  'dismiss',
  'restore',
  'give-up',
  'delete-backups',
  'delete-other-key-backups',
  'verify',
]);

const alerts = list(
  resultRecord(
    'BackupAlert',
    'An alert about the key, which has `actions`, or about the data, which has `answers`. Times are milliseconds since 1970.',
    {
      ...alertMembers,
      answers: [
        list(
          record('AlertAnswer', 'One button of an alert.', { id: answerId, label: [string, 'In English.'] }),
        ),
        'For `Backups.answer`.',
      ],
      snapshotId: [optional(string), 'Of another backup, or of the last one before data vanished.'],
      timeMs: [optional(integer), 'When that snapshot was made.'],
      device: [optional(string), 'The device that made the other backup.'],
      isDefault: [optional(boolean), 'Whether a new device would restore the other backup.'],
      names: [optional(list(string)), 'The files that it is about, by their paths in the folder.'],
      hasEnded: [
        optional(boolean),
        'Of unrestored files: they are damaged, or other files are in their place.',
      ],
      neededBytes: [optional(integer), 'What a full storage lacks.'],
      snapshotIds: [optional(list(string)), 'The damaged backups.'],
    },
  ),
);

export const backupsState = record('BackupsState', 'What to show about the backups.', {
  alerts: [alerts, 'Those of the key and of the data, the urgent ones first. Show them on every screen.'],
  isBusy: [boolean, 'True while a backup, a restore, an answer or an erasure runs.'],
  lastBackupAtMs: [optional(integer), 'When the last backup finished, in milliseconds since 1970.'],
  problem: [optional(accountProblem), 'Why the last backup or restore did not finish.'],
  restoring: [
    optional(openEnumOf('RestoreStage', 'What a restore fetches next.', ['database', 'files'])),
    'Set while a restore is unfinished. From `files` on, the app has its database.',
  ],
});

const backupResult = record('BackupResult', 'The result of `Backups.backUp`.', {
  kind: [
    openEnumOf('BackupOutcome', 'What became of a backup.', ['done', 'partial', 'skipped', 'failed']),
    '`partial` lacks the files that an alert names. It is `skipped` if backups are off, or without a key or data.',
  ],
  message,
  urgentAlerts: [alerts, 'Show each as a system notification. After a cancellation, the state has them.'],
  isRetryable: [boolean, 'Whether a try before the next scheduled one may get further.'],
  problem: [optional(accountProblem), 'Why there is no backup, or why a step after it failed.'],
});

export const backupsMethods: Record<Exclude<MethodNames<Backups>, 'subscribe'>, Method<Target>> = {
  status: method({
    doc: 'Reads the state from the disk. It sends no request, and waits for no backup. Call it when the app starts.',
    result: backupsState,
    run: ({ backups }, args) => backups.status(args),
  }),
  backUp: method({
    doc: 'Backs up now, removes expired snapshots, and checks some contents once a week. It asks nobody.',
    params: { onProgress },
    result: backupResult,
    run: ({ backups }, args) => withProgress(args, (call) => backups.backUp(call)),
  }),
  restore: method({
    doc: 'Restores a backup, the database first, or goes on with a restore. It asks to confirm if the device has data.',
    params: {
      id: [
        optional(string),
        'A snapshot from `list`. By default that of an unfinished restore, or the latest.',
      ],
      accept,
      onProgress,
    },
    result: actionResult,
    run: ({ backups }, args) => withProgress(args, (call) => backups.restore(call)),
  }),
  list: method({
    doc: "Lists the snapshots that this device's keys open, the newest first, so that the person can choose a day.",
    result: list(snapshotInfo),
    run: async ({ backups }, args) => (await backups.list(args)).map(describeSnapshot),
  }),
  answer: method({
    doc: 'Carries out an answer to an alert. It asks to confirm if that would lose anything.',
    params: {
      alertId: [string, "Of one of the state's `alerts`."],
      answerId: [answerId, 'Of one of its `answers`.'],
      accept,
      onProgress,
    },
    result: actionResult,
    run: ({ backups }, { alertId, answerId, ...options }) =>
      withProgress(options, (call) => backups.answer(alertId, answerId, call)),
  }),
  erase: method({
    doc: 'Removes all deleted data from the backups now. It asks to confirm, and then uploads everything anew.',
    params: { accept, onProgress },
    result: actionResult,
    run: ({ backups }, args) => withProgress(args, (call) => backups.erase(call)),
  }),
  noteDeleted: method({
    doc: 'Says that the app deletes these files on purpose, so that no alert asks about them.',
    params: { paths: [list(string), 'Of files or folders: in the folder, or absolute.'] },
    result: nothing,
    run: ({ backups }, { paths }) => backups.noteDeleted(paths),
  }),
};
