/** Notices for a tenant's service, which is a real HTTP server that has its troubles. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { noticeOf, signedNotices } from '../../src/node/core/accounts/notices.ts';
import { openRecords, type StoreWithOutbox } from '../../src/node/core/store/records.ts';
import type { Tables } from '../../src/node/core/store/tables.ts';
import { deliverer, startDelivery } from '../../src/node/server/webhooks/notices.ts';
import { NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import { guessEvent } from '../../src/protocol/quorum/member/slot-events.ts';
import { UNLIMITED_GUESSES } from '../../src/protocol/registration/policy.ts';
import { RECOVERY_CODE } from '../../src/protocol/registration/slot.ts';
import { Bench } from '../protocol/quorum/bench.ts';
import { openSite, sqliteKind } from './server/store/kinds.ts';
import { anyId, anyRecord, tagOf } from './server/store/records.ts';

const kind = sqliteKind();
const never = new AbortController().signal;
let store: StoreWithOutbox;
let tables: Tables;
let now: number;
let traces: string[];
/** What the service took, and what it cannot take. */
let taken: number[];
let bad: number | undefined;
/** A load balancer answers in its place. */
let isDown = false;
const server = createServer(async (request, response) => {
  const { notices } = JSON.parse(await text(request)) as { notices: number[] };
  if (isDown) return void response.writeHead(502).end();
  if (bad === undefined || !notices.includes(bad)) taken.push(...notices);
  response.writeHead(bad !== undefined && notices.includes(bad) ? 500 : 204).end();
});
await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

beforeEach(async () => {
  tables = await openSite(await kind.site());
  store = await openRecords(tables, tagOf('token'), () => undefined);
  [now, traces, taken, bad, isDown] = [0, [], [], undefined, false];
  const { slot, record } = anyRecord();
  for (const number of [1, 2, 3, 4])
    await store.save(slot, record, undefined, { tenant: 'example', text: `${number}` });
  return () => store.close();
});
afterAll(async () => {
  server.close();
  server.closeAllConnections();
  await kind.end();
});

const parts = () => ({
  notices: signedNotices(anyId(), ['example'], store.outbox, {
    publicKey: new Uint8Array(33),
    sign: async () => new Uint8Array(64),
  }),
  clock: () => now,
  logEvent: (what: string) => traces.push(what),
});
const delivery = (to = url) => deliverer({ ...parts(), tenant: 'example', url: to });

test('notices are retried with growing delays until the service accepts them', async () => {
  const nobody = delivery('http://127.0.0.1:1');
  expect([await nobody.turn(never), await nobody.turn(never), await nobody.turn(never)]).toEqual([
    1_000, 2_000, 4_000,
  ]);
  expect([nobody.trouble, traces]).toEqual([expect.stringContaining('ECONNREFUSED'), ['notices-wait']]);
  await delivery().turn(never);
  expect(taken).toEqual([1, 2, 3, 4]);
  expect(store.outbox.counts('example')).toEqual({ waiting: 0, lost: 0 });
});

test('a test of the webhook reports a refusal, and neither sends nor delays a notice', async () => {
  const tested = delivery();
  isDown = true;
  expect([await tested.test(), tested.trouble]).toEqual(['it answers with status 502', undefined]);
  isDown = false;
  expect([await tested.test(), taken]).toEqual([undefined, []]);
  await tested.turn(never);
  expect(taken).toEqual([1, 2, 3, 4]);
});

test('a new notice wakes the delivery loop, which sleeps while there are none', async () => {
  const telling = startDelivery({ ...parts(), tenants: [{ name: 'example', eventsUrl: url }] });
  try {
    await expect.poll(() => taken, { timeout: 30_000 }).toEqual([1, 2, 3, 4]);
    const { slot, record } = anyRecord();
    await store.save(slot, record, undefined, { tenant: 'example', text: '5' });
    // It rests for a minute.
    telling.wake();
    await expect.poll(() => taken, { timeout: 30_000 }).toEqual([1, 2, 3, 4, 5]);
  } finally {
    await telling.stop();
  }
});

test('a notice that the service keeps refusing does not block later ones for ever', async () => {
  bad = 2;
  const { turn } = delivery();
  for (let i = 0; i < 8; i += 1) await turn(never);
  expect(taken).toEqual([1]);
  now = 3_600_000;
  for (let i = 0; i < 3; i += 1) await turn(never);
  expect(taken).toEqual([1, 3, 4]);
  expect(traces).toContain('notice-lost');
  expect(store.outbox.counts('example')).toEqual({ waiting: 0, lost: 1 });
});

test('no notice is lost while a load balancer answers for a service that is down', async () => {
  isDown = true;
  const { turn } = delivery();
  for (; now < 5 * 3_600_000; now += 1_800_000) await turn(never);
  isDown = false;
  for (let i = 0; i < 2; i += 1) await turn(never);
  expect(taken).toEqual([1, 2, 3, 4]);
});

test('notices that are damaged on disk count as lost, and do not block later ones', async () => {
  const queue = (await tables.rings())[0]?.queue ?? expect.fail('nothing waits');
  const damaged = [1, 2, 3, 4].map(
    (number) => ({ kind: 'notice', queue, place: number, number, notice: new Uint8Array(60) }) as const,
  );
  await tables.write(damaged);
  await store.outbox.tell({ tenant: 'example', text: '5' });
  expect(await store.outbox.next('example', 1)).toMatchObject([{ text: '5' }]);
  expect(store.outbox.counts('example')).toEqual({ waiting: 1, lost: 4 });
});

test('notices give one guess the same id at every node, and another guess a different id', () => {
  const { slot, record } = anyRecord();
  const counters = (cleared: number) => ({
    voted: 1,
    active: 1,
    tried: 2,
    cleared,
    locked: false,
    guess: 0n,
  });
  const digest = anyId();
  const idOf = (cleared: number, attempt: number, time: number) =>
    JSON.parse(noticeOf(slot, record, guessEvent(1, digest, counters(cleared), attempt), time)).id;
  // The second node has not heard of the success of guess 1 yet.
  expect(idOf(1, 3, 5)).toBe(idOf(0, 3, 8));
  expect(idOf(1, 3, 5)).not.toBe(idOf(1, 4, 5));
});

test('the notice of a guess after a readmission says how many attempt numbers were skipped', () => {
  const { slot, record: plain } = anyRecord();
  const record = { ...plain, raised: { entry: 4, generation: 1, tried: 7, skipped: 6 } };
  const noticeAt = (cleared: number, attempt: number) => {
    const event = guessEvent(1, anyId(), { ...NEW_COUNTERS, active: 1, cleared }, attempt, record);
    return JSON.parse(noticeOf(slot, record, event, 0));
  };
  expect(noticeAt(0, 9)).toMatchObject({ attempt: 9, skipped: 6 });
  expect(noticeAt(9, 10)).not.toHaveProperty('skipped');
});

test('after a webhook request that was not full, delivery pauses to batch the next notices', async () => {
  expect(await delivery().turn(never)).toBe(500);
  expect(taken).toEqual([1, 2, 3, 4]);
});

test('notices distinguish guesses at a recovery code that have the same attempt number', () => {
  const bench = new Bench();
  const [passcode, code] = [
    bench.deal(1),
    bench.deal(1, false, { method: RECOVERY_CODE, guesses: UNLIMITED_GUESSES }),
  ];
  bench.activateEverywhere(passcode);
  bench.activateEverywhere(code, bench.replacing(code, passcode));
  const { slot, digest } = code.registration;
  const ids = [1, 2].flatMap((byte) => {
    bench.votes(code, 1, new Uint8Array(33).fill(byte), bench.members);
    return bench.members.map(
      ({ records, counters }) =>
        JSON.parse(noticeOf(slot, records.get(slot)!, guessEvent(1, digest, counters.get(slot)!, 1), 0)).id,
    );
  });
  expect(new Set(ids).size).toBe(2);
});
