/** Today's SDK continues the histories with marks that each release wrote (writers/marked-histories-program.ts). */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type BackupOptions, openHistory } from '../../src/client/history.ts';
import { folderStorage } from '../../src/client/platforms/node/history/index.ts';
import { fileStorage } from '../../src/client/platforms/node/index.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { contentsOf, type SnapshotContents, withoutDefault } from './history-contents.ts';
import { databaseOf, formatsOf, markedHistory, photo } from './marked-history.ts';
import { releasesThatStored, unpack } from './stored-fixtures.ts';

interface Kept {
  readonly marks: string[];
  readonly nowMs: number;
  readonly ids: Readonly<Record<'first' | 'rival' | 'held' | 'afterLoss' | 'last', string>>;
  readonly contents: readonly SnapshotContents[];
}

const TODAY = { openHistory, folderStorage, fileStorage };
const FIXTURES = releasesThatStored('marked-histories').flatMap(({ version }) =>
  formatsOf(version).map((format) => ({ version, format })),
);

describe.each(FIXTURES)(
  'the history with lineage markers of $version in format $format',
  ({ version, format }) => {
    let unpacked: string;
    let folder: string;
    let kept: Kept;
    beforeEach(() => {
      unpacked = unpack(version, 'marked-histories');
      folder = join(unpacked, `format-${format}`);
      kept = JSON.parse(readFileSync(join(folder, 'kept.json'), 'utf8'));
    });
    afterEach(() => rmSync(unpacked, { recursive: true }));

    const on = (device: string) => markedHistory(TODAY, { folder, device, nowMs: kept.nowMs + DAY_MS });
    const remaining = async () => (await on('new').list()).map(({ id }) => id).sort();

    function backUp(device: string, photos: readonly number[], options: Partial<BackupOptions> = {}) {
      const { marks } = kept;
      marks.push(crypto.randomUUID());
      return on(device).backup([databaseOf(marks), ...photos.map(photo)], { marks, ...options });
    }

    test('every item of every snapshot reads as it did', async () => {
      expect(await contentsOf(on('new'))).toMatchObject(withoutDefault(kept.contents));
    });

    test.each(['phone', 'new'])(
      'a backup on the %s device finds its parent snapshot, and still protects the one from before a loss',
      async (device) => {
        const backedUp = await backUp(device, [5]);
        expect(backedUp).toMatchObject({
          gone: [{ name: 'media/6.jpg', isAbsent: true }],
          held: [kept.ids.held],
        });
        expect((await on('new').list())[0]).toMatchObject({ id: backedUp.id, parent: kept.ids.last });
      },
    );

    test('a prune keeps the daily, the conflicting and the protected snapshots, until a backup replaces the last two', async () => {
      const { last, rival, held } = kept.ids;
      const { id } = await backUp('phone', [5, 6]);
      await on('phone').prune({ keep: 1, keepDays: 2 });
      expect(await remaining()).toEqual([id, last, rival, held].sort());

      const next = await backUp('phone', [5, 6], { replaces: [rival, held] });
      await on('phone').prune({ keep: 1 });
      expect(await on('new').check()).toMatchObject({ intact: [next.id], damage: [] });
    });
  },
);
