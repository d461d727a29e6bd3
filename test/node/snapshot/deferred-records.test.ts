/** What a new successor has left out is not forgotten, whether it restarts or its peers are down. */
import { expect, test, vi } from 'vitest';
import { DeferredRecords } from '../../../src/node/core/fleet-snapshots/deferred-records.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';

test('a feed cursor is not saved past a deferred record until all peers that are present were asked for it again', async () => {
  let saved = 0;
  const store = {
    cursor: async () => saved,
    keepCursor: async (_: unknown, cursor: number) => {
      saved = cursor;
    },
  };
  const token = { counters: { read: async () => ({ active: 1 }) } };
  const fleet = { nodes: ['self', 'spare', 'survivor', 'absent'].map((id) => ({ id })) };
  const isAbsent = (id: string) => id === 'absent';
  const deferred = new DeferredRecords({ fleet, self: 'self', isAbsent, store, token } as never);
  const pull = vi.fn().mockResolvedValueOnce(0).mockResolvedValueOnce(1).mockResolvedValueOnce(2);
  const fetchAndMoveTo = async (cursor: number): Promise<number[]> => {
    await deferred.fetch({ pull }, new AbortController().signal);
    await deferred.keepCursor(NO_ID, cursor);
    return [await deferred.cursor(NO_ID), saved];
  };
  deferred.add(NO_ID, 2);
  expect(await fetchAndMoveTo(5)).toEqual([5, 0]);
  expect(await fetchAndMoveTo(6)).toEqual([6, 0]);
  expect(await fetchAndMoveTo(7)).toEqual([7, 7]);
});
