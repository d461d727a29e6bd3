/**
 * Checks the stored objects that have changed since this device last listed them. No client overwrites one, but whoever
 * has the login can, and the bucket keeps the old version only for some weeks.
 */
import { propertiesOf } from '#protocol/base';
import { union } from '../../history/device-state.ts';
import { baseNameOf } from '../../history/format/manifest.ts';
import type { StoredObject } from '../../history/storage/storage.ts';
import type { BackupsContext } from '../context.ts';
import { readJsonLines, writeJsonLines } from '../local/text-files.ts';
import {
  changedSince,
  type Versions,
  versionsOf,
  writtenAfterTheirRecord,
} from '../remote/object-versions.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { snapshotsIn } from './maintenance.ts';

/** How much is checked before the progress is saved. A background task may have only half a minute. */
const BATCH_BYTES = 32e6;

function batchesOf(objects: readonly StoredObject[]): StoredObject[][] {
  const batches: StoredObject[][] = [];
  let bytes = BATCH_BYTES;
  for (const object of objects) {
    if (bytes >= BATCH_BYTES) {
      batches.push([]);
      bytes = 0;
    }
    batches[batches.length - 1]?.push(object);
    bytes += object.bytes;
  }
  return batches;
}

/**
 * Call it after a backup, whose last listings it uses.
 * @returns the snapshots that it found damaged
 */
export async function checkOverwritten(
  context: BackupsContext,
  remote: RemoteHistory,
): Promise<readonly string[]> {
  const { files, layout, control } = context;
  const objects = [...remote.lastListing('packs/'), ...remote.lastListing('manifests/')];
  const versions = versionsOf(objects);
  if (Object.keys(versions).length === 0) return [];
  const path = `${layout.own}/listing`;
  const [saved] = await readJsonLines(files, path);
  const changed =
    saved === undefined
      ? writtenAfterTheirRecord(objects, remote.lastListing('snapshots/'))
      : changedSince(propertiesOf(saved) as Versions, objects);
  const unchecked = new Set(changed.map(({ name }) => name));
  // An object that is saved without its version still counts as changed. After a failure, the older file serves.
  const saveProgress = (): Promise<void> => {
    const pending = Object.fromEntries([...unchecked].map((name) => [name, '']));
    return writeJsonLines(files, path, [{ ...versions, ...pending }]).catch(() => undefined);
  };
  await saveProgress();

  let found: readonly string[] = [];
  for (const batch of batchesOf(changed)) {
    const ids = new Set(batch.map(({ name }) => baseNameOf(name)));
    found = union(found, snapshotsIn((await remote.history.check({ objects: ids, ...control })).damage));
    await context.update(({ damaged }) => ({ damaged: union(damaged, found) }));
    for (const { name } of batch) unchecked.delete(name);
    await saveProgress();
  }
  return found;
}
