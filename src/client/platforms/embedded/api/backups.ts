/** The state, the results and the calls of `Backups`, for native apps. */
import type { Backups } from '../../../backups/backups.ts';
import { withProgress } from '../progress.ts';
import { accept, accountProblem, actionResult, alertMembers, message } from './backup-account-types.ts';
import {
  boolean,
  bytes,
  integer,
  list,
  type Method,
  type MethodNames,
  methodsOf,
  nothing,
  openEnumOf,
  optional,
  record,
  resultRecord,
  string,
} from './describe.ts';
import { describeSnapshot, itemInfo, onProgress, progress, snapshotInfo } from './snapshot-types.ts';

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
  'delete-device-backup',
  'cancel-restore',
  'adopt',
]);

const holders = list(
  resultRecord('SpaceHolder', 'Something that takes space in the storage.', {
    kind: openEnumOf('HolderKind', 'What takes the space.', [
      'device',
      'vanished-data',
      'vanished-files',
      'replaced-data',
      'other-key',
    ]),
    label: [string, 'What to call it, in English.'],
    bytes: [integer, 'All that it uses. Holders share most of that.'],
    ownBytes: [integer, "What no other device's backup uses."],
    snapshotId: [optional(string), 'Of a device: its backup, for `deleteBackup`.'],
  }),
);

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
      names: [optional(list(string)), 'The files that it is about, by their paths in the folder.'],
      hasEnded: [
        optional(boolean),
        'Of unrestored files: they are damaged, or other files are in their place.',
      ],
      neededBytes: [optional(integer), 'What a full storage lacks.'],
      snapshotIds: [optional(list(string)), 'The damaged backups.'],
      changedAtMs: [optional(integer), "When the other backup's data last changed."],
      isRestored: [optional(boolean), 'Of an idle backup: another device has restored its data.'],
      holders: [optional(holders), 'What fills a full storage.'],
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
  progress: [optional(progress), 'How far the running call has come.'],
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
  databaseFindings: [optional(list(string)), 'For the developer: what SQLite’s check has found.'],
});

const snapshotId = [string, 'A snapshot from `devices` or `list`.'] as const;

/**
 * The exposed methods. The host observes the state instead of `subscribe`, and `open` is split into `listFiles` and
 * `readFile`.
 */
type Names = Exclude<MethodNames<Backups>, 'subscribe' | 'open'> | 'listFiles' | 'readFile';

export const backupsMethods: Record<Names, Method<Target>> = {
  start: method({
    doc: 'Finishes or undoes a restore that was killed while it replaced the database. Call it when the app starts, before it uses the database.',
    result: backupsState,
    run: ({ backups }, args) => backups.start(args),
  }),
  status: method({
    doc: 'Reads the state from the disk. It sends no request, waits for no backup, and does not use the database.',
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
    doc: 'Restores a backup, the database first, or goes on with a restore. It asks to confirm if there are several, or the device has data.',
    params: {
      id: [
        optional(string),
        'A snapshot from `devices` or `list`. By default that of an unfinished restore, or the only backup.',
      ],
      accept,
      onProgress,
    },
    result: actionResult,
    run: ({ backups }, args) => withProgress(args, (call) => backups.restore(call)),
  }),
  cancelRestore: method({
    doc: 'Ends an unfinished restore for good. What has arrived stays on the device, and that backup stays on offer.',
    result: actionResult,
    run: ({ backups }, args) => backups.cancelRestore(args),
  }),
  devices: method({
    doc: "Lists each device's backup, the newest data first, so that the person can choose one to restore or to delete.",
    result: list(snapshotInfo),
    run: async ({ backups }, args) => (await backups.devices(args)).map(describeSnapshot),
  }),
  list: method({
    doc: "Lists the snapshots that this device's keys open, the newest first, so that the person can choose a day.",
    result: list(snapshotInfo),
    run: async ({ backups }, args) => (await backups.list(args)).map(describeSnapshot),
  }),
  listFiles: method({
    doc: 'Lists the files in a snapshot.',
    params: { id: snapshotId },
    result: list(itemInfo),
    run: async ({ backups }, { id, signal }) => (await backups.open(id, { signal })).items,
  }),
  readFile: method({
    doc: 'Downloads one file of a snapshot into memory.',
    params: { id: snapshotId, name: [string, 'As `listFiles` gives it.'] },
    result: bytes,
    run: async ({ backups }, { id, name, signal }) =>
      (await backups.open(id, { signal })).read(name, { signal }),
  }),
  usage: method({
    doc: 'Measures the space in use, and what takes it.',
    result: record('BackupsUsage', 'The result of `Backups.usage`.', { bytes: integer, holders }),
    run: ({ backups }, args) => backups.usage(args),
  }),
  deleteBackup: method({
    doc: "Deletes one device's backup, with its earlier days. It asks to confirm.",
    params: { id: [string, 'A backup from `devices`.'], accept },
    result: actionResult,
    run: ({ backups }, { id, ...options }) => backups.deleteBackup(id, options),
  }),
  deleteAll: method({
    doc: 'Turns backups off on all devices, and deletes everything in the storage. It asks to confirm.',
    params: { accept },
    result: actionResult,
    run: ({ backups }, args) => backups.deleteAll(args),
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
    doc: "Removes all deleted data from this device's backups now. It asks to confirm, and then uploads everything anew.",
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
