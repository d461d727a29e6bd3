/**
 * The records of a node move between a folder and a database, with everything that peers and restarts rely
 * on.
 */

import { afterAll, expect, test } from 'vitest';
import { openRecords } from '../../../../src/node/core/store/records.ts';
import { copyStore } from '../../../../src/node/server/store/copy.ts';
import { toHex } from '../../../../src/protocol/base/bytes.ts';
import { openSite, postgresKind, sqliteKind } from './kinds.ts';
import { anyId, anyRecord, anySigned, seenVote, tagOf } from './records.ts';

const [sqlite, postgres] = [sqliteKind(), postgresKind()];
afterAll(() => Promise.all([sqlite.end(), postgres.end()]));
const believed = (_: unknown, why: string) => expect.fail(why);

test.each([
  [sqlite, postgres],
  [postgres, sqlite],
])('a store can be moved from $name to the other database', async (from, to) => {
  const [source, target] = [await from.site(), await to.site()];
  const store = await openRecords(await openSite(source), tagOf('token'), believed);
  const all = Array.from({ length: 5 }, () => anyRecord());
  for (const { slot, record } of all) await store.save(slot, record, 100);
  await store.save(all[0]!.slot, { ...all[0]!.record, attemptVote: anySigned() }, undefined, {
    tenant: 'tenant',
    text: 'told',
  });
  const { node, by } = seenVote(anyId(), 9n);
  await store.saw([{ node, sequence: 9n, by }]);
  await store.keepCursor(node, 4);
  await store.keepBundle('bundle');
  const told = await store.changesAfter(0, 10);
  await store.close();

  const [old, fresh] = [await openSite(source), await openSite(target)];
  expect(await copyStore(old, fresh)).toBe(5);
  expect(await copyStore(old, fresh), 'a move that is repeated').toBe(5);
  await old.retire();
  await fresh.close();

  const moved = await openRecords(await openSite(target), tagOf('token'), believed);
  expect(await moved.changesAfter(0, 10), 'peers read on where they were').toEqual(told);
  expect([await moved.seen(node), await moved.cursor(node), await moved.bundle()]).toEqual([9n, 4, 'bundle']);
  expect((await moved.memory()).map(({ bytes }) => toHex(bytes))).toEqual([toHex(by.bytes)]);
  expect(await moved.counts()).toEqual({ slots: 5, due: 4 });
  expect(await moved.outbox.next('tenant', 9), "what the tenant's service has not taken").toEqual([
    { number: 1, text: 'told' },
  ]);
  await moved.close();
  const left = await openSite(source);
  expect([await left.count(), await left.mark()], 'no node starts from the old rows').toEqual([0, undefined]);
  await left.close();
});

test('a node that starts from an unfinished copy heals, and the copy can continue', async () => {
  const [source, target] = [await sqlite.site(), await postgres.site()];
  const store = await openRecords(await openSite(source), tagOf('token'), believed);
  const { slot, record } = anyRecord();
  await store.save(slot, record);
  await store.close();
  const [old, fresh] = [await openSite(source), await openSite(target)];
  const cut = { ...fresh, write: () => Promise.reject(new Error('killed')) };
  await expect(copyStore(old, cut)).rejects.toThrow('killed');
  expect(await fresh.isHealing()).toBe(true);
  expect(await copyStore(old, fresh)).toBe(1);
  expect(await fresh.isHealing()).toBe(false);
  const [row] = await old.changes(0, 1);
  await fresh.write([{ kind: 'slot', ...row!, proof: new Uint8Array(9), changed: row!.changed + 1 }]);
  await expect(copyStore(old, fresh), 'over a newer store').rejects.toMatchObject({ code: 'configuration' });
  await Promise.all([old.close(), fresh.close()]);
});
