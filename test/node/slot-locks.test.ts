import { describe, expect, test } from 'vitest';
import { SlotLocks, WAITING_MAX } from '../../src/node/core/member/slot-locks.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';

const [a, b] = ['a'.repeat(64) as Id, 'b'.repeat(64) as Id];

/** Work that ends when the test says so. */
function held() {
  let end = () => {};
  let begun = false;
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  const work = async () => {
    begun = true;
    await ended;
  };
  return { work, end: () => end(), begun: () => begun };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe("a slot's lock", () => {
  test('makes a second operation on that slot wait for the first, and does not delay another slot', async () => {
    const locks = new SlotLocks();
    const [first, second, other] = [held(), held(), held()];
    const all = [locks.hold([a], first.work), locks.hold([a], second.work), locks.hold([b], other.work)];
    await settled();
    expect([first.begun(), second.begun(), other.begun(), locks.waiting]).toEqual([true, false, true, 1]);
    first.end();
    await settled();
    expect([second.begun(), locks.waiting]).toEqual([true, 0]);
    second.end();
    other.end();
    await Promise.all(all);
    await locks.free();
  });

  test('is released after an error', async () => {
    const locks = new SlotLocks();
    await expect(locks.hold([a], () => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
    expect(await locks.hold([a], async () => 'free')).toBe('free');
  });

  test('does not deadlock when two operations want the same two slots in opposite order', async () => {
    const locks = new SlotLocks();
    const turns: number[] = [];
    void locks.hold([a, b], async () => turns.push(1));
    void locks.hold([b, a], async () => turns.push(2));
    void locks.hold([b, b], async () => turns.push(3));
    await settled();
    expect(turns.toSorted()).toEqual([1, 2, 3]);
    await locks.free();
  });

  test('refuses operations as overloaded when too many wait, and leaves nothing locked', async () => {
    const locks = new SlotLocks();
    const first = held();
    const outcomes = [
      locks.hold([a], first.work),
      ...Array.from({ length: 2 * WAITING_MAX + 8 }, () => locks.hold([b, a], async () => undefined)),
    ];
    const settledAll = Promise.allSettled(outcomes);
    await settled();
    expect(locks.waiting).toBeLessThanOrEqual(2 * WAITING_MAX);
    first.end();
    const refused = (await settledAll).filter((one) => one.status === 'rejected');
    expect(refused.length).toBeGreaterThan(0);
    for (const one of refused) expect(one.reason).toMatchObject({ code: 'overloaded' });
    await locks.free();
    expect(await locks.hold([a, b], async () => 'free')).toBe('free');
  });
});
