/** The calls of a message history, for native apps. */

import type { SnapshotInfo } from '../../../history/types.ts';
import type { FileHistory } from '../../mobile/file-history.ts';
import { withProgress } from '../progress.ts';
import {
  boolean,
  callback,
  enumOf,
  integer,
  list,
  methodsOf,
  nothing,
  openEnumOf,
  optional,
  path,
  record,
  string,
  type ValueOf,
} from './describe.ts';

const method = methodsOf<{ readonly history: FileHistory }>();

export const snapshotInfo = record('SnapshotInfo', 'One backup in a history.', {
  id: string,
  status: enumOf('SnapshotStatus', 'A thief may have made one that is untrusted.', [
    'ok',
    'untrusted',
    'damaged',
    'missing',
  ]),
  earlierKey: [boolean, 'A rotation has replaced its key.'],
  isDefault: [boolean, 'It is the only backup, so a restore without an id takes it.'],
  isRival: [
    boolean,
    'It is one of several backups, or has an earlier key. It may have data that no other has.',
  ],
  mayBeReplaced: [boolean, 'There are signs of a later key.'],
  timeMs: [optional(integer), 'In milliseconds since 1970, by the clock of its device.'],
  items: optional(integer),
  bytes: optional(integer),
  device: optional(string),
  parent: [optional(string), 'The snapshot that it continues.'],
  changedAtMs: [optional(integer), 'When its data last changed, in milliseconds since 1970.'],
  appVersion: optional(string),
  isCorrupt: [optional(boolean), 'The database had damaged pages when it was backed up.'],
  isReplaced: [optional(boolean), "A restore has replaced this data. It is no device's backup."],
});

export const describeSnapshot = (info: SnapshotInfo): ValueOf<typeof snapshotInfo> => ({
  ...info,
  isDefault: info.isDefault ?? false,
  isRival: info.isRival ?? false,
  mayBeReplaced: info.mayBeReplaced ?? false,
});

const rivals = [list(snapshotInfo), 'These may have data that this snapshot lacks. Ask the person.'] as const;
const chosen = [optional(string), 'The snapshot. Without it, there must be only one backup.'] as const;

export const progress = record('HistoryProgress', 'How far a call has come.', {
  done: [integer, 'Finished items. A check counts snapshots, and a prune packs.'],
  total: integer,
  bytes: integer,
  uploadedBytes: integer,
  downloadedBytes: integer,
  totalBytes: [optional(integer), 'What `bytes` will reach. A backup lowers it as it finds files unchanged.'],
  phase: [
    optional(
      openEnumOf('ProgressPhase', 'What a call of `Backups` is doing.', [
        'backup',
        'database',
        'replaced-data',
        'files',
        'repack',
        'check',
      ]),
    ),
    'Set by `Backups`, whose `bytes` of `totalBytes` only rise.',
  ],
});
export const onProgress = [
  optional(callback(progress, nothing)),
  'Called up to ten times a second.',
] as const;

export const itemInfo = record('ItemInfo', 'An item in a snapshot.', { name: string, bytes: integer });

const pruned = record('Pruned', 'The result of a prune or a deletion.', {
  removed: list(string),
  freedBytes: integer,
  blockedBy: [list(string), 'Unreadable snapshots. All data that they could need stays.'],
});

export const historyMethods = {
  backup: method({
    doc: 'Makes a snapshot, and uploads only what the storage lacks. It resumes an interrupted backup.',
    params: {
      items: [
        list(
          record('BackupItem', 'A file, or a folder with all the files in it.', {
            name: [string, 'Its relative path in the snapshot, such as `messages.db` or `media`.'],
            file: path,
            inPlace: [
              optional(boolean),
              'Set it for the copy of a database, which is then compared in small chunks.',
            ],
            compress: [optional(boolean), 'False makes sizes say less about the content.'],
          }),
        ),
        'All that the snapshot is to hold, also what has not changed.',
      ],
      skipUnreadable: [optional(boolean), 'A file that cannot be read keeps its last copy.'],
      replaces: [optional(list(string)), 'Rivals that the person has agreed to give up.'],
      marks: [list(string), 'All marks in the copy of the database, the oldest first. The last one is new.'],
      repack: [
        optional(boolean),
        'Uploads everything anew, to share no pack with deleted data. It does not resume.',
      ],
      restoring: [
        optional(boolean),
        'Set it until a restore has brought all files. Those that are missing then keep their copies.',
      ],
      onProgress,
    },
    result: record('BackedUp', 'The result of a backup.', {
      id: string,
      isDefault: [boolean, 'If false, there are rivals, and a restore needs an id.'],
      rivals,
      skipped: list(
        record('SkippedItem', 'A file that could not be read, or is not restored yet.', {
          name: string,
          why: string,
          kept: [boolean, 'The snapshot has its last copy.'],
        }),
      ),
      lockedOut: [boolean, 'No recovery method works. Have the person choose a new passcode.'],
      checkDue: [boolean, 'It relies on data from before a rotation that no check has read.'],
      keyChecked: [boolean, 'If false, no fleet answered, and the key may have been replaced.'],
      missing: [list(string), 'Earlier snapshots that the storage has lost, or hides.'],
      uploadedBytes: integer,
      gone: [
        optional(
          list(
            record('GoneItem', 'A file that has vanished or shrunk.', {
              name: string,
              bytes: [integer, 'How many it has lost.'],
              isAbsent: [boolean, 'False if it has only shrunk.'],
            }),
          ),
        ),
        'What its parent had, and it lacks.',
      ],
      held: [optional(list(string)), 'The snapshots from before a large loss. `replaces` confirms it.'],
    }),
    async run({ history }, { items, ...options }) {
      const result = await withProgress(options, (call) => history.backup(items, call));
      return { ...result, rivals: result.rivals.map(describeSnapshot) };
    },
  }),
  restore: method({
    doc: 'Restores a snapshot as files. It overwrites nothing, and resumes an interrupted restore.',
    params: {
      folder: path,
      id: chosen,
      only: [optional(list(string)), 'The names of the items or folders to restore. By default all.'],
      partial: [optional(boolean), 'Goes on if the list of items is partly damaged.'],
      onProgress,
    },
    result: record('Restored', 'The result of a restore.', {
      snapshot: snapshotInfo,
      failed: list(
        record('FailedItem', 'An item that is damaged, or whose place is taken.', {
          name: string,
          why: string,
        }),
      ),
      rivals,
    }),
    async run({ history }, { folder, ...options }) {
      const result = await withProgress(options, (call) => history.restore(folder, call));
      return {
        ...result,
        snapshot: describeSnapshot(result.snapshot),
        rivals: result.rivals.map(describeSnapshot),
      };
    },
  }),
  list: method({
    doc: 'Lists the snapshots, the newest first.',
    result: list(snapshotInfo),
    run: async ({ history }, args) => (await history.list(args)).map(describeSnapshot),
  }),
  items: method({
    doc: 'Lists the items of a snapshot.',
    params: { id: chosen },
    result: list(itemInfo),
    run: async ({ history }, args) => (await history.open(args)).items,
  }),
  check: method({
    doc: 'Downloads and verifies snapshots. The next backup replaces what is damaged.',
    params: {
      id: [optional(string), 'One snapshot. By default all but the untrusted.'],
      budgetBytes: [optional(integer), 'Verifies about this much. The next such call goes on from there.'],
      onProgress,
    },
    result: record('Checked', 'The result of a check.', {
      intact: [list(string), 'The snapshots that restore completely.'],
      damage: list(
        record('Damage', 'What a check found wrong.', {
          snapshot: string,
          item: optional(string),
          why: string,
        }),
      ),
      roundEnded: [optional(boolean), 'With a budget: all has been covered.'],
    }),
    run: ({ history }, args) => withProgress(args, (call) => history.check(call)),
  }),
  prune: method({
    doc: 'Keeps the newest snapshots, and removes the older ones that they continue.',
    params: {
      keep: integer,
      dropUnfinished: [optional(boolean), 'Also deletes what unfinished backups have uploaded.'],
      keepDays: [
        optional(integer),
        'Also keeps the last snapshot of each of the last so many days that have one.',
      ],
      onProgress,
    },
    result: pruned,
    run: ({ history }, args) => withProgress(args, (call) => history.prune(call)),
  }),
  usage: method({
    doc: 'Adds up what the storage holds.',
    result: record('Usage', 'What a storage holds.', {
      keyId: [string, 'Names this history.'],
      bytes: integer,
      others: list(
        record('OtherHistory', 'A history under a forgotten key, or under a later one.', {
          keyId: string,
          bytes: integer,
          snapshots: integer,
        }),
      ),
    }),
    run: ({ history }, args) => history.usage(args),
  }),
  delete: method({
    doc: 'Deletes one snapshot, even the only one.',
    params: { id: string },
    result: pruned,
    run: ({ history }, args) => history.delete(args),
  }),
  deleteHistory: method({
    doc: 'Deletes this history, or those of other keys. Ask the person first: another key may be a later one.',
    params: { keyIds: [list(string), 'As `usage` names them.'] },
    result: pruned,
    run: ({ history }, { keyIds, signal }) => history.deleteHistory({ keyId: keyIds, signal }),
  }),
};
