/** The snapshots and the progress of `Backups`, as native apps see them. */
import type { SnapshotInfo } from '../../../history/types.ts';
import {
  boolean,
  callback,
  enumOf,
  integer,
  nothing,
  openEnumOf,
  optional,
  record,
  string,
  type ValueOf,
} from './describe.ts';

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
  isThisDevice: [optional(boolean), 'In `devices`: it is the last backup of this device.'],
  isProposed: [optional(boolean), 'In `devices`: the last question of `restore` has proposed it.'],
  isEmpty: [optional(boolean), 'Its device has had no row and no file since its first backup.'],
});

export const describeSnapshot = (info: SnapshotInfo): ValueOf<typeof snapshotInfo> => ({
  ...info,
  isDefault: info.isDefault ?? false,
  isRival: info.isRival ?? false,
  mayBeReplaced: info.mayBeReplaced ?? false,
});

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
    'In all phases together, `bytes` of `totalBytes` only rise.',
  ],
});
export const onProgress = [
  optional(callback(progress, nothing)),
  'Called up to ten times a second.',
] as const;

export const itemInfo = record('ItemInfo', 'An item in a snapshot.', { name: string, bytes: integer });
