/** A node notices by itself that its disk takes writes again. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { watchDiskSpace } from '../../../../src/node/server/store/sqlite.ts';
import { startWriter } from '../../../../src/node/server/store/thread.ts';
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

test('a write that changes nothing is also refused while the disk is full', async ({ skip }) => {
  const disk = mkdtempSync(join(tmpdir(), 'holdfast-disk-'));
  onTestFinished(() => rmSync(disk, { recursive: true }));
  skip(
    spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', disk]).status !== 0,
    'this user may not mount',
  );
  onTestFinished(() => void execFileSync('umount', [disk]));
  const writer = await startWriter(disk);
  onTestFinished(writer.close);
  const mark = (value: number) => writer.commit([{ kind: 'mark', mark: Uint8Array.of(value) }]);
  await mark(1);
  const fill = join(disk, 'fill');
  expect(() => writeFileSync(fill, new Uint8Array(2 ** 21))).toThrow(/ENOSPC/);
  await expect(mark(2)).rejects.toMatchObject({ code: 'overloaded' });
  await expect(mark(1)).rejects.toMatchObject({ code: 'overloaded' });
  rmSync(fill);
  await mark(1);
});
