/** Announcements expire and then wait anew, at a member with a real driver and store. */
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { noticeOf } from '../../src/node/core/accounts/notices.ts';
import { dueTask } from '../../src/node/core/tasks/due.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { parseEvents } from '../../src/protocol/codec/events.ts';
import { type AccountEvent, DETAILED_FEED } from '../../src/protocol/quorum/record.ts';
import { RECOVERY_CODE } from '../../src/protocol/registration/slot.ts';
import { codeOf } from '../refusal.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { runs } from '../sweep.ts';
import { OneNode } from './one-node.ts';

const HOUR_MS = 3_600_000;
const [WAIT_MS, EXPIRY_MS] = [4 * HOUR_MS, 6 * HOUR_MS];

const open: OneNode[] = [];
afterEach(() => Promise.all(open.splice(0).map((node) => node.close())));

/** An account whose wait is the tenant's longest, and a stranger's deletion that is not announced yet. */
async function account() {
  const node = await OneNode.make({
    coolingOff: { maxSeconds: WAIT_MS / 1000, expirySeconds: EXPIRY_MS / 1000 },
  });
  open.push(node);
  const { bench, member } = node;
  const owner = bench.deal(1, false, { waits: WAIT_MS / 1000 });
  await member.ask({ op: 'activate', activeRegistration: bench.activateEverywhere(owner) });
  const deletion = bench.deal(2, true, { by: 'thief' });
  const feed = async (generation = DETAILED_FEED): Promise<readonly AccountEvent[]> => {
    const request = bench.request('events', { ...owner.registration, generation }, 0, NO_ID);
    return parseEvents((await member.events(request)).events);
  };
  return {
    node,
    bench,
    owner,
    deletion,
    feed,
    send: async (deal = deletion) => codeOf(await member.ask(bench.register(deal))),
    cancel: (deal = deletion) => member.cancel(deal.registration.core.place, bench.cancelling(deal, owner)),
    line: async ({ registration }: Deal = deletion) =>
      (await feed()).find(({ kind, digest }) => kind === 'announced' && digest === registration.digest),
    /** Lets hours pass while the node runs its background task. */
    async run(hours: number): Promise<void> {
      const how = { intervalMs: 60_000, retryMs: 30_000, vary: (ms: number) => ms };
      const turn = () => dueTask(node.body, node.driver, node.server, how)(new AbortController().signal);
      await turn();
      for (let hour = 0; hour < hours; hour += 1) {
        bench.pass(HOUR_MS);
        await turn();
      }
    },
    restart(offMs: number): void {
      bench.now = { wallMs: bench.now.wallMs + offMs, run: `${bench.now.run}'`, steadyMs: 0 };
    },
  };
}

const step = fc.oneof(
  fc.record({ does: fc.constant('run'), hours: fc.integer({ min: 1, max: 7 }) }),
  fc.record({ does: fc.constantFrom('restart', 'set clock'), hours: fc.integer({ min: 0, max: 12 }) }),
  fc.record({ does: fc.constant('send'), hours: fc.constant(0) }),
);

it('a member votes for an announced change only after its wait and before its expiry, and the feed shows its state', () =>
  fc.assert(
    fc.property(fc.array(step, { minLength: 4, maxLength: 10 }), async (steps) => {
      const { bench, send, line, run, restart } = await account();
      await send();
      let [announcedMs, ranMs, count] = [bench.now.wallMs, 0, 1];
      for (const { does, hours } of steps) {
        if (does === 'run') await run(hours);
        if (does === 'restart') restart(hours * HOUR_MS);
        if (does === 'set clock') bench.setClock(hours * HOUR_MS);
        ranMs += does === 'run' ? hours * HOUR_MS : 0;
        const isOver = ranMs >= WAIT_MS;
        const isExpired = isOver && bench.now.wallMs - announcedMs >= WAIT_MS + EXPIRY_MS;
        const told = await line();
        expect(told).toMatchObject({ change: 'deletion', time: announcedMs, count });
        expect(told?.expired === true).toBe(isExpired);
        if (!isExpired) expect(told?.readyTime).toBe(bench.now.wallMs + WAIT_MS - ranMs);
        if (does !== 'send') continue;
        expect(await send()).toBe(isOver && !isExpired ? 'accepted' : 'cooling-off');
        if (isOver && !isExpired) return;
        if (isExpired) [announcedMs, ranMs, count] = [bench.now.wallMs, 0, count + 1];
      }
    }),
    { numRuns: runs(40, 400) },
  ));

it('a restart with a clock that was set back does not revive an expired announcement', async () => {
  const { send, run, restart } = await account();
  await send();
  await run(10);
  restart(-5 * HOUR_MS);
  expect(await send()).toBe('cooling-off');
});

it('an announced change that has got its vote never expires, and the event feed does not mark it as expired', async () => {
  const { bench, send, line } = await account();
  await send();
  bench.pass(WAIT_MS);
  expect(await send()).toBe('accepted');
  bench.pass(100 * EXPIRY_MS);
  expect(await line()).not.toHaveProperty('expired');
  expect(await send()).toBe('accepted');
});

it('the owner can cancel an expired announcement, and the cancellation never expires', async () => {
  const { bench, send, cancel } = await account();
  await send();
  bench.pass(WAIT_MS + EXPIRY_MS);
  expect(await cancel()).toBe(true);
  bench.pass(100 * EXPIRY_MS);
  expect(await send()).toBe('cancelled');
});

it('expired announcements make room in a full slot, and stay expired when they are dropped', async () => {
  const { bench, send, line } = await account();
  const [ninth, ...eight] = Array.from({ length: 9 }, (_, i) => bench.deal(2, false, { by: `thief ${i}` }));
  for (const deal of eight) await send(deal);
  bench.pass(WAIT_MS + EXPIRY_MS - 1);
  expect(await send(ninth)).toBe('overloaded');
  bench.pass(1);
  expect(await send(ninth)).toBe('cooling-off');
  expect(await line(eight[0])).toMatchObject({ expired: true });
  expect(await send(eight[0])).toBe('cooling-off');
  expect(await line(eight[0])).toMatchObject({ count: 2, readyTime: bench.now.wallMs + WAIT_MS });
});

it('a change that is announced again gets a notice with a new id', async () => {
  const { node, bench, deletion, send, line } = await account();
  const { slot } = deletion.registration;
  const ids = new Set<string>();
  for (const _ of [1, 2, 3]) {
    await send();
    ids.add(JSON.parse(noticeOf(slot, (await node.store.load(slot))!, (await line())!, 0)).id);
    bench.pass(WAIT_MS + EXPIRY_MS);
  }
  expect([ids.size, node.driver.happened.get('announced')]).toEqual([3, 3]);
});

/** An account as above, in which a stranger has announced a recovery code where the owner had deleted one. */
async function announcedInDeletedSlot() {
  const made = await account();
  const { node, bench, owner, send } = made;
  const gone = bench.deal(1, true, { method: RECOVERY_CODE });
  const activeRegistration = bench.activateEverywhere(gone, bench.replacing(gone, owner));
  await node.member.ask({ op: 'activate', activeRegistration });
  const code = bench.deal(2, false, { by: 'thief', method: RECOVERY_CODE });
  await send(code);
  return { ...made, code };
}

it('a deleted slot lists an announced change in its events for as long as the change can take effect', async () => {
  const { code, send, line, run } = await announcedInDeletedSlot();
  await run(9);
  expect(await line(code)).toMatchObject({ change: 'replacement' });
  await run(2);
  expect([await line(code), await send(code)]).toEqual([undefined, 'cooling-off']);
});

it('a deleted slot keeps listing an announced change once the node has voted for it', async () => {
  const { code, send, line, run } = await announcedInDeletedSlot();
  await run(4);
  expect(await send(code)).toBe('accepted');
  await run(20);
  expect(await line(code)).toMatchObject({ change: 'replacement' });
});

it('an announced change whose event history was dropped by an earlier release gets no vote, and is announced again', async () => {
  const { node, bench, code, send, line } = await announcedInDeletedSlot();
  bench.pass(WAIT_MS);
  const { slot } = code.registration;
  const { history: _, grace: __, ...forgotten } = (await node.store.load(slot))!;
  await node.store.save(slot, forgotten);
  expect(await send(code)).toBe('cooling-off');
  expect(await line(code)).toMatchObject({ readyTime: bench.now.wallMs + WAIT_MS });
});

it('a client that does not ask for details gets only the JSON members that released clients know', async () => {
  const { bench, send, feed } = await account();
  await send();
  bench.pass(WAIT_MS + EXPIRY_MS);
  const members = new Set((await feed(0)).flatMap(Object.keys));
  expect([...members].sort().join(' ')).toBe('attempt count digest firstTime generation kind slot time');
});

it('an announced change that an earlier release stored has a date, and expires', async () => {
  const { node, bench, deletion, send, line } = await account();
  await send();
  const { slot } = deletion.registration;
  const record = (await node.store.load(slot))!;
  const history = record.history!.map(({ change: _, ...plain }) => plain);
  await node.store.save(slot, { ...record, history });
  expect(await line()).toMatchObject({ readyTime: bench.now.wallMs + WAIT_MS });
  expect(await line()).not.toHaveProperty('change');
  bench.pass(WAIT_MS + EXPIRY_MS);
  expect(await send()).toBe('cooling-off');
});
