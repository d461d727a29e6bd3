/** Moves the records of a stopped node between its folder and its database. `holdfast node move` calls it. */

import { fail } from '#protocol/base';
import type { Config } from '../../core/config/config.ts';
import { copyStore } from './copy.ts';
import { postgresTables } from './load-postgres.ts';
import { requireUnused, sqliteTables } from './sqlite.ts';

export type Destination = 'database' | 'folder';

/**
 * Copies the store, and retires the old one. No node can start from that afterwards, because it would soon be
 * out of date.
 * @returns the number of slots
 * @throws `configuration`; `store-unavailable` while a node uses one of the stores
 */
export async function moveRecords(
  { dataDir, database }: Config,
  to: Destination,
  stop: AbortSignal,
  waits: (why: string) => void,
) {
  if (database === undefined)
    return fail('configuration', 'database: name the database, also to move records out of it');
  await using closers = new AsyncDisposableStack();
  requireUnused(dataDir);
  const folder = closers.adopt(await sqliteTables(dataDir), (tables) => tables.close());
  const server = closers.adopt(await postgresTables(database, { standby: false, stop, waits }), (tables) =>
    tables.close(),
  );
  const [source, target] = to === 'database' ? [folder, server] : [server, folder];
  const slots = await copyStore(source, target);
  await source.retire();
  return slots;
}
