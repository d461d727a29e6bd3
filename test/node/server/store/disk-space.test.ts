/** A node notices by itself that its disk takes writes again. */
import { expect, test, vi } from 'vitest';
import { watchDiskSpace } from '../../../../src/node/server/store/sqlite.ts';
import { HoldfastError } from '../../../../src/protocol/base/errors.ts';

test('a store retries a full disk until a write succeeds, and then stops retrying', async () => {
  vi.useFakeTimers();
  try {
    let left = 3;
    const commit = async () => {
      if (left-- > 0) throw new HoldfastError('overloaded', 'the disk of the store is full');
    };
    const room = watchDiskSpace(commit, () => room.commit([]));
    expect(vi.getTimerCount(), 'nothing to do while there is room').toBe(0);
    await expect(room.commit([])).rejects.toMatchObject({ code: 'overloaded' });
    expect(room.isFull).toBe(true);
    await vi.advanceTimersByTimeAsync(10_000);
    expect([room.isFull, left, vi.getTimerCount()]).toEqual([false, -1, 0]);
  } finally {
    vi.useRealTimers();
  }
});
