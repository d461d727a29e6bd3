/**
 * Writes a history with marks, in a folder for each format. It has the `storage`, the state of the `phone` and of a
 * `tablet`, and in `kept.json` the phone's marks, the snapshots' ids and what the release itself read back.
 */
import assert from 'node:assert/strict';
import type { BackupOptions } from '../../../src/client/history.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { contentsOf } from '../history-contents.ts';
import { databaseOf, formatsOf, markedHistory, photo } from '../marked-history.ts';
import { folderStorage, openHistory, sdk, VERSION, writeJson } from './release-sdk.ts';

const release = { openHistory, folderStorage, fileStorage: sdk.fileStorage };

async function write(format: 1 | 2): Promise<void> {
  const folder = `format-${format}`;
  const marks: string[] = [];
  let nowMs = Date.UTC(2027, 0, 1, 12);
  const on = (device: string) => markedHistory(release, { folder, format, device, nowMs });

  function backUp(photos: readonly number[], options: Partial<BackupOptions> = {}) {
    marks.push(crypto.randomUUID());
    return on('phone').backup([databaseOf(marks), ...photos.map(photo)], { marks, ...options });
  }

  const first = await backUp([1, 2, 3, 4]);
  // Its data has not grown from the phone's.
  const own = [crypto.randomUUID()];
  const rival = await on('tablet').backup([databaseOf(own)], { marks: own });

  nowMs += DAY_MS;
  const held = await backUp([1, 2, 3, 4, 5]);
  nowMs += DAY_MS;
  const afterLoss = await backUp([5]);
  assert.deepEqual(afterLoss.held, [held.id]);

  nowMs += DAY_MS;
  const morning = await backUp([5, 6], { repack: true });
  const evening = await backUp([5, 6]);
  const { removed } = await on('phone').prune({ keep: 1, keepDays: 30 });
  assert.deepEqual(removed, [morning.id]);

  const ids = { first: first.id, rival: rival.id, held: held.id, afterLoss: afterLoss.id, last: evening.id };
  writeJson(`${folder}/kept.json`, { marks, nowMs, ids, contents: await contentsOf(on('reader')) });
}

for (const format of formatsOf(VERSION)) await write(format);
