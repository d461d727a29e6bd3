/** The app of the fixture `marked-histories`, for its writer and its test. Frozen data depends on these items. */
import { join } from 'node:path';
import type { History, Item, openHistory } from '../../src/client/history.ts';
import type { folderStorage } from '../../src/client/platforms/node/history/index.ts';
import type { fileStorage } from '../../src/client/platforms/node/index.ts';
import { isSince } from './releases.ts';
import { keyOf } from './stored-secrets.ts';

interface Sdk {
  readonly openHistory: typeof openHistory;
  readonly folderStorage: typeof folderStorage;
  readonly fileStorage: typeof fileStorage;
}

interface Place {
  readonly folder: string;
  /** Releases up to 0.8 also wrote format 1. */
  readonly format?: 1 | 2;
  readonly device: string;
  readonly nowMs: number;
}

/** The formats of snapshots that a release could write. */
export const formatsOf = (version: string): readonly (1 | 2)[] => (isSince(version, '0.9') ? [2] : [1, 2]);

export const markedHistory = (sdk: Sdk, { folder, format, device, nowMs }: Place): History =>
  sdk.openHistory({
    key: keyOf('history'),
    storage: sdk.folderStorage(join(folder, 'storage')),
    state: sdk.fileStorage(join(folder, device)),
    device,
    ...(format && { format: format as 2 }),
    clock: () => nowMs,
  });

export const databaseOf = (marks: readonly string[]): Item => ({
  name: 'messages.db',
  data: Buffer.from(marks.join()),
});

export const photo = (number: number): Item => ({
  name: `media/${number}.jpg`,
  data: Buffer.alloc(3000, `photo ${number} `),
});
