/** How accounts, and the addresses and devices of one account, share a node and a tenant's budget. In virtual time. */
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { WAITING_MAX } from '../../../src/node/core/member/slot-locks.ts';
import { AccountQueues, type Sender } from '../../../src/node/server/overload/account-queues.ts';
import { tenantBudget } from '../../../src/node/server/overload/tenant-budget.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';

beforeEach(() => void vi.useFakeTimers({ loopLimit: 1e6 }));
afterEach(() => void vi.useRealTimers());

const WORK_MS = 50;
const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
const stays = () => undefined;
const from = (account: string, address: string, device = 'phone'): Sender => ({
  account: account as Id,
  address,
  device: device as Id,
});

function newNode(waitingMax = 512, requestsPerMinute = 1e9) {
  const queues = new AccountQueues(waitingMax, Date.now);
  const budget = tenantBudget([{ name: 'a', requestsPerMinute }], Date.now);
  const seen = { running: 0, mostRunning: 0, served: 0 };
  const send = (sender: Sender, onLeft: (giveUp: () => void) => void = stays) =>
    queues.run(sender, onLeft, async () => {
      await budget('a');
      seen.running += 1;
      seen.mostRunning = Math.max(seen.mostRunning, seen.running);
      await sleep(WORK_MS);
      seen.running -= 1;
      seen.served += 1;
    });
  /** Each sender sends 20 requests a second. */
  const flood = (senders: readonly Sender[]): (() => void) => {
    const timer = setInterval(() => {
      for (const sender of senders) send(sender).catch(String);
    }, 50);
    return () => clearInterval(timer);
  };
  /** @returns how long it takes until so many requests, sent at once, are served */
  const timeOf = async (sender: Sender, count: number): Promise<number> => {
    const beganMs = Date.now();
    const all = Promise.all(Array.from({ length: count }, () => send(sender))).then(
      () => Date.now() - beganMs,
    );
    all.catch(String);
    await vi.advanceTimersByTimeAsync(20_000);
    return Promise.race([all, Number.POSITIVE_INFINITY]);
  };
  return { send, flood, timeOf, seen };
}

const thieves = (count: number, isNeighbour = false): Sender[] =>
  Array.from({ length: count }, (_, i) =>
    isNeighbour ? from('alice', 'home', `${i}`) : from('alice', `${i}`),
  );
const FEW = { numRuns: 8 };

test('the account queue lets a device read all slots of its account at once', async () => {
  expect(await newNode().timeOf(from('alice', 'home'), 13)).toBe(WORK_MS);
});

test('the owner waits for only one request from each other address or device, however many those send', () =>
  fc.assert(
    fc.property(
      fc.integer({ min: 3, max: 16 }),
      fc.boolean(),
      fc.integer({ min: 1, max: 13 }),
      async (count, isNeighbour, own) => {
        const node = newNode();
        const stop = node.flood(thieves(count, isNeighbour));
        await vi.advanceTimersByTimeAsync(30_000);
        // Two run at a time.
        expect(await node.timeOf(from('alice', 'home'), own)).toBeLessThanOrEqual(
          WORK_MS * (2 + (own * (count + 1)) / 2),
        );
        stop();
      },
    ),
    FEW,
  ));

test("a flood of requests for one account settles at two running at a time, and never overflows a slot's lock, even from seven nodes", async () => {
  const node = newNode();
  node.flood(thieves(20));
  await vi.advanceTimersByTimeAsync(1000);
  expect(7 * node.seen.mostRunning).toBeLessThanOrEqual(WAITING_MAX);
  node.seen.mostRunning = 0;
  await vi.advanceTimersByTimeAsync(30_000);
  expect(node.seen.mostRunning).toBe(2);
  expect(await node.timeOf(from('bob', '0'), 13)).toBe(WORK_MS);
});

test("a request flood stays within the tenant's budget, and leaves the owner and others their share of it", () =>
  fc.assert(
    fc.property(
      fc.integer({ min: 600, max: 1800 }),
      fc.integer({ min: 2, max: 8 }),
      async (perMinute, count) => {
        const node = newNode(512, perMinute);
        const stop = node.flood(thieves(count));
        await vi.advanceTimersByTimeAsync(240_000);
        const before = node.seen.served;
        expect(await node.timeOf(from('bob', 'work'), 13)).toBeLessThan(2000);
        expect(await node.timeOf(from('alice', 'home'), 13)).toBeLessThan(13_000);
        await vi.advanceTimersByTimeAsync(20_000);
        expect(Math.abs(node.seen.served - before - perMinute)).toBeLessThan(5);
        stop();
      },
    ),
    { numRuns: 3 },
  ));

test('a tenant that exceeds its request budget is refused, and other tenants are not', async () => {
  const budget = tenantBudget(
    ['a', 'b'].map((name) => ({ name, requestsPerMinute: 6 })),
    Date.now,
  );
  for (let i = 0; i < 6; i += 1) await budget('a');
  await expect(budget('a')).rejects.toMatchObject({ code: 'rate-limited' });
  await budget('b');
  await vi.advanceTimersByTimeAsync(10_000);
  await budget('a');
});

test('the account queue serves every request that is not aborted or refused, and leaks no capacity', () =>
  fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(1), fc.nat(2), fc.nat(200), fc.option(fc.nat(200))), {
        minLength: 60,
        maxLength: 120,
      }),
      fc.integer({ min: 1, max: 20 }),
      async (requests, waitingMax) => {
        const node = newNode(waitingMax);
        const ends = Promise.allSettled(
          requests.map(async ([account, address, atMs, leavesMs]) => {
            await sleep(atMs);
            await node.send(
              from(`${account}`, `${address}`),
              (giveUp) => leavesMs !== null && setTimeout(giveUp, leavesMs),
            );
          }),
        );
        await vi.runAllTimersAsync();
        expect((await ends).filter(({ status }) => status === 'fulfilled')).toHaveLength(node.seen.served);
        expect(await node.timeOf(from('0', 'home'), 16 + waitingMax)).toBeLessThan(20_000);
      },
    ),
    FEW,
  ));

test('beyond the limit of queued requests, the sender with the most requests is refused', async () => {
  const node = newNode(4);
  const senders = [...Array<Sender>(20).fill(from('alice', 'thief')), from('alice', 'home')];
  const ends = Promise.allSettled(senders.map((sender) => node.send(sender)));
  await vi.runAllTimersAsync();
  expect((await ends).flatMap(({ status }, i) => (status === 'rejected' ? i : []))).toEqual([19]);
});
