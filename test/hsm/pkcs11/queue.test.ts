import { beforeEach, describe, expect, it, vi } from 'vitest';
import { type Outcome, Queue } from '../../../src/hsm/pkcs11/pool/queue.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';

// Deadlines and rests end when a test says so.
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  return () => void vi.useRealTimers();
});

/** A queue hands on its work at the end of a tick. */
const tick = () => new Promise<void>((resolve) => setImmediate(resolve));
const limits = { queueMax: 3, deadlineMs: 10_000 };

/** A server that answers each batch when the test says so, and remembers the batches. */
function slowServer() {
  const batches: (readonly number[])[] = [];
  const release: (() => void)[] = [];
  const serve = (batch: readonly number[]): Promise<readonly Outcome<number>[]> =>
    new Promise((resolve) => {
      batches.push(batch);
      release.push(() =>
        resolve(
          batch.map((n) => (n < 0 ? { error: new HoldfastError('share-refused', 'no') } : { value: n * 2 })),
        ),
      );
    });
  return { batches, release: () => release.shift()?.(), serve };
}

function queueWith(
  serve: (batch: readonly number[]) => Promise<readonly Outcome<number>[]>,
  batchMax = 1,
  some = limits,
) {
  const queue = new Queue<'lane', number, number>(some);
  queue.addLane('lane', [serve], { batchMax });
  return queue;
}

describe('the queue of a token', () => {
  it('hands all waiting calls to a free worker as one batch, in order, each with its own result', async () => {
    const server = slowServer();
    const queue = queueWith(server.serve, 10);
    const first = queue.submit('lane', 1);
    await tick();
    const second = queue.submit('lane', 2);
    const refused = queue.submit('lane', -1);
    await tick();
    server.release();
    expect(await first).toBe(2);
    await tick();
    server.release();
    expect(await second).toBe(4);
    await expect(refused).rejects.toMatchObject({ code: 'share-refused' });
    expect(server.batches).toEqual([[1], [2, -1]]);
  });

  it('is bounded, including the running calls', async () => {
    const server = slowServer();
    const queue = queueWith(server.serve);
    const accepted = [1, 2, 3].map((n) => queue.submit('lane', n));
    await expect(queue.submit('lane', 4)).rejects.toMatchObject({ code: 'overloaded' });
    await tick();
    server.release();
    await accepted[0];
    const again = queue.submit('lane', 5);
    for (const promise of [...accepted.slice(1), again]) {
      await tick();
      server.release();
      await promise;
    }
  });

  it('abandons calls that time out, and never runs those that timed out in the queue', async () => {
    const server = slowServer();
    const queue = queueWith(server.serve, 1, { queueMax: 3, deadlineMs: 20 });
    const running = queue.submit('lane', 1);
    const waiting = queue.submit('lane', 2);
    await tick();
    vi.advanceTimersByTime(20);
    await expect(running).rejects.toMatchObject({ code: 'timeout' });
    await expect(waiting).rejects.toMatchObject({ code: 'timeout' });
    await tick();
    server.release();
    await queue.idle();
    expect(server.batches).toEqual([[1]]);
  });

  it('fails all calls while it is paused, and serves again afterwards', async () => {
    const server = slowServer();
    const queue = queueWith(server.serve);
    const running = queue.submit('lane', 1);
    await tick();
    const waiting = queue.submit('lane', 2);
    queue.pause(new HoldfastError('token-unavailable', 'away'));
    await expect(waiting).rejects.toMatchObject({ code: 'token-unavailable' });
    await expect(queue.submit('lane', 3)).rejects.toMatchObject({ code: 'token-unavailable' });
    await tick();
    server.release();
    expect(await running).toBe(2);
    queue.resume();
    const after = queue.submit('lane', 4);
    await tick();
    server.release();
    expect(await after).toBe(8);
  });

  it('distributes waiting calls among the free workers', async () => {
    const [one, other] = [slowServer(), slowServer()];
    const queue = new Queue<'lane', number, number>({ queueMax: 10, deadlineMs: 10_000 });
    queue.addLane('lane', [one.serve, other.serve], { batchMax: 2 });
    const all = [1, 2, 3, 4, 5].map((n) => queue.submit('lane', n));
    await tick();
    expect([other.batches, one.batches]).toEqual([[[1, 2]], [[3, 4]]]);
    for (const server of [one, other, other, one]) {
      await tick();
      server.release();
    }
    expect(await Promise.all(all)).toEqual([2, 4, 6, 8, 10]);
  });

  it('pauses a worker after its batch, so that more calls accumulate', async () => {
    const server = slowServer();
    const rested: number[] = [];
    const queue = new Queue<'lane', number, number>({ queueMax: 10, deadlineMs: 10_000 });
    const restMs = (calls: number) => {
      rested.push(calls);
      return calls > 1 ? 30 : 0;
    };
    queue.addLane('lane', [server.serve], { batchMax: 10, restMs });
    const pair = [queue.submit('lane', 1), queue.submit('lane', 2)];
    await tick();
    server.release();
    await Promise.all(pair);
    await queue.idle();
    const later = [queue.submit('lane', 3)];
    await tick();
    later.push(queue.submit('lane', 4));
    expect(server.batches).toEqual([[1, 2]]);
    vi.advanceTimersByTime(30);
    await tick();
    expect(server.batches).toEqual([
      [1, 2],
      [3, 4],
    ]);
    server.release();
    await Promise.all(later);
    expect(rested).toEqual([2, 2]);
  });

  it('fails a whole batch if its worker fails', async () => {
    const queue = queueWith(() => Promise.reject(new HoldfastError('token-unavailable', 'gone')));
    await expect(queue.submit('lane', 1)).rejects.toMatchObject({ code: 'token-unavailable' });
    await expect(queue.submit('lane', 2)).rejects.toMatchObject({ code: 'token-unavailable' });
  });
});

it("a queue estimates a new call's wait from the calls ahead of it and their elapsed time", async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const server = slowServer();
  const queue = queueWith(server.serve, 1, { ...limits, queueMax: 100 });
  for (let i = 0; i < 71; i += 1) void queue.submit('lane', i);
  await tick();
  expect(queue.waitMs('lane')).toBe(0);
  for (let i = 1; i <= 60; i += 1) {
    now.mockReturnValue(100 * i);
    server.release();
    await tick();
  }
  now.mockRestore();
  expect(queue.waitMs('lane')).toBeGreaterThan(950);
  expect(queue.waitMs('lane')).toBeLessThanOrEqual(1000);
});
