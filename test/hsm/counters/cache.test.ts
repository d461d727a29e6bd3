/** When a process may rely on the counters that it remembers of its token. */
import { describe, expect, it } from 'vitest';
import { CounterCache } from '../../../src/hsm/counters/cache.ts';
import { toId } from '../../../src/protocol/base/bytes.ts';
import { type Counters, NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';

const slot = toId('5'.repeat(64));
const tried = (attempt: number): Counters => ({ ...NEW_COUNTERS, tried: attempt });
const later = <T>() => Promise.withResolvers<T>();

describe('a process uses its cached counters', () => {
  it('after it read or committed them', async () => {
    const known = new CounterCache();
    expect(known.get(slot)).toBeUndefined();
    expect(await known.reading(slot, async () => tried(1))).toEqual(tried(1));
    expect(known.get(slot)).toEqual(tried(1));
    expect(await known.writing(slot, tried(2), async () => 7n)).toBe(7n);
    expect(known.get(slot)).toEqual(tried(2));
  });

  it('except while a commit is in progress, and after one that failed', async () => {
    const known = new CounterCache();
    await known.reading(slot, async () => tried(1));
    const { promise, reject } = later<bigint>();
    const commit = known.writing(slot, tried(2), () => promise);
    expect(known.get(slot)).toBeUndefined();
    reject(new Error('late'));
    await expect(commit).rejects.toThrow('late');
    expect(known.get(slot)).toBeUndefined();
  });

  it('unless they come from a read that began before a commit and ended after it', async () => {
    const known = new CounterCache();
    const { promise, resolve } = later<Counters>();
    const read = known.reading(slot, () => promise);
    await known.writing(slot, tried(2), async () => 1n);
    resolve(tried(1));
    await read;
    expect(known.get(slot)).toEqual(tried(2));
  });

  it('of recently used slots only, so that its memory is bounded', async () => {
    const known = new CounterCache();
    for (let n = 0; n < 20_000; n += 1)
      await known.reading(toId(n.toString(16).padStart(64, '0')), async () => NEW_COUNTERS);
    expect(known.get(toId('0'.repeat(64)))).toBeUndefined();
    expect(known.get(toId((19_999).toString(16).padStart(64, '0')))).toEqual(NEW_COUNTERS);
  });
});
