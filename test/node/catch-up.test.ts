/**
 * How a node reads a peer's feed. A feed that never ends, a feed with nothing good in it, and a busy slot
 * hold up nothing else.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import type { MemberPort } from '../../src/node/core/member/ports.ts';
import { openRecords } from '../../src/node/core/store/records.ts';
import type { Store } from '../../src/node/core/store/store.ts';
import { systemTimer } from '../../src/node/core/timers.ts';
import type { MemberAccess } from '../../src/node/server/coordinator/conversation.ts';
import type { ServerDependencies } from '../../src/node/server/coordinator/members.ts';
import { type CatchUpOptions, catchUpTask } from '../../src/node/server/replication/catch-up.ts';
import { healing } from '../../src/node/server/replication/healing.ts';
import { sqliteTables } from '../../src/node/server/store/sqlite.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { type Code, HoldfastError } from '../../src/protocol/base/errors.ts';
import type { ChangePage, Proof } from '../../src/protocol/quorum/record.ts';
import { anyRecord, tagOf } from './server/store/records.ts';

const [self, peer] = ['1', '2'].map((digit) => digit.repeat(64) as Id) as [Id, Id];
const slotOf = (n: number) => n.toString(16).padStart(64, '0') as Id;
const proof: Proof = {};
const never = new AbortController().signal;
const INTERVAL_MS = 1000;

let folder: string;
let store: Store;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'holdfast-catch-up-'));
  store = await openRecords(await sqliteTables(folder), tagOf('token'), () => undefined);
});
afterEach(async () => {
  await store.close();
  await rm(folder, { recursive: true });
});

type Taught = Code | 'known' | undefined;

/** @param teach the outcome of each slot's proof at this node: undefined when it learns nothing */
function reading(
  feed: (after: number) => ChangePage,
  teach: (slot: Id) => Taught | Promise<Taught>,
  more: Partial<CatchUpOptions> = {},
) {
  const traces: object[] = [];
  const taught: Id[] = [];
  const peerPort = {
    changes: async (after: number) => {
      const page = feed(after);
      return {
        ...page,
        changes: page.changes.map((change) => ({
          ...change,
          proof: { ...change.proof, slot: change.slot } as Proof,
        })),
      };
    },
    proofOf: async (slot: Id) => ({ ...proof, slot }) as Proof,
  };
  const learn = async (told: Proof) => {
    const current = (told as unknown as { slot: Id }).slot;
    const code = await teach(current);
    if (code !== undefined && code !== 'known') throw new HoldfastError(code, 'as the test says');
    taught.push(current);
    return code === undefined;
  };
  const floor = {
    timer: systemTimer,
    at: () => peerPort as unknown as MemberPort,
    heard: () => undefined,
    unreachable: () => undefined,
  } as unknown as MemberAccess;
  let nowMs = 0;
  const logEvent = (_: string, fields: object) => traces.push(fields);
  const core = {
    member: {
      learn,
      lacking: async (all: Map<Id, unknown>) => [...all.keys()].filter((slot) => !taught.includes(slot)),
    },
    requests: 0,
    cursor: store.cursor.bind(store),
    keepCursor: store.keepCursor.bind(store),
  };
  const body = { core, self, logEvent, monotonicMs: () => nowMs } as unknown as ServerDependencies;
  let behind: number | undefined;
  const note = (_: Id, count: number) => {
    behind = count;
  };
  const dropped = vi.fn();
  const how = { intervalMs: INTERVAL_MS, limitMs: 5000, vary: (ms: number) => ms, behind: note };
  const turn = catchUpTask(body, floor, peer, {
    ...how,
    dropped,
    isUrgent: () => false,
    backlog: {},
    ...more,
  });
  const later = (ms: number) => {
    nowMs += ms;
  };
  return { turn: () => turn(never), traces, taught, later, dropped, behind: () => behind };
}

const changesFrom = (after: number, count: number) =>
  Array.from({ length: count }, (_, i) => ({ cursor: after + i + 1, slot: slotOf(after + i + 1), proof }));

describe('a lying peer’s change feed', () => {
  const endless = (after: number) => ({
    changes: changesFrom(after, 100),
    next: after + 100,
    head: Number.MAX_SAFE_INTEGER,
  });
  const pausesOf = async (turn: () => Promise<number>) => {
    const pauses: number[] = [];
    for (let i = 0; i < 8; i += 1) pauses.push(await turn());
    return pauses;
  };

  test('is polled with growing delays if it has nothing valid, with one log line a minute for each cause', async () => {
    const { turn, traces, later } = reading(endless, () => 'not-certified');
    expect(await pausesOf(turn)).toEqual([2, 4, 8, 16, 32, 64, 64, 64].map((times) => times * INTERVAL_MS));
    expect(traces).toHaveLength(1);
    later(60_000);
    await turn();
    expect(traces).toHaveLength(2);
    expect(traces[1]).toMatchObject({ more: 799 });
  });

  test('is still polled with growing delays if every page has one known record among invalid ones', async () => {
    const { turn } = reading(endless, (slot) =>
      Number.parseInt(slot.slice(-8), 16) % 100 === 1 ? 'known' : 'not-certified',
    );
    expect(await pausesOf(turn)).toEqual([2, 4, 8, 16, 32, 64, 64, 64].map((times) => times * INTERVAL_MS));
  });

  test('is read with a pause between pages if it has only known records', async () => {
    const { turn, traces } = reading(endless, () => 'known');
    expect(Math.min(...(await pausesOf(turn)))).toBeGreaterThanOrEqual(250);
    expect(traces).toEqual([]);
  });

  test('is read with growing pauses if the peer claims each time that its disk was rolled back', async () => {
    await store.keepCursor(peer, 50);
    const { turn } = reading(
      () => ({ changes: [], next: 0, head: 0 }),
      () => undefined,
    );
    expect(await turn()).toBeGreaterThanOrEqual(INTERVAL_MS);
    await store.keepCursor(peer, 50);
    expect(await turn()).toBeGreaterThanOrEqual(2 * INTERVAL_MS);
  });
});

test('a page of a peer’s change feed counts as read only after the node has applied it', async () => {
  const seen: (number | undefined)[] = [];
  const feed = (after: number) => ({ changes: changesFrom(after, after === 0 ? 3 : 0), next: 3, head: 3 });
  const { turn, behind } = reading(feed, () => void seen.push(behind()));
  await turn();
  expect(seen).toEqual([undefined, undefined, undefined]);
  expect(behind()).toBe(0);
});

test('a node reads a peer’s long, valid change feed page by page to its end', async () => {
  const total = 250;
  const feed = (after: number) => {
    const changes = changesFrom(after, Math.min(100, total - after));
    return { changes, next: after + changes.length, head: total };
  };
  const { turn, taught, behind } = reading(feed, () => undefined);
  const pauses = [await turn(), await turn(), await turn()];
  expect(Math.max(...pauses.slice(0, 2))).toBeLessThan(100);
  expect(pauses[2]).toBe(INTERVAL_MS);
  expect(taught).toHaveLength(total);
  expect([await store.cursor(peer), behind()]).toEqual([total, 0]);
});

describe('a node that finds a change for a busy slot in a peer’s feed', () => {
  test('defers that slot, continues reading, keeps its cursor before the slot, and applies it when it is free', async () => {
    let busy = true;
    const feed = (after: number) => {
      const changes = changesFrom(after, Math.max(0, Math.min(100, 150 - after)));
      return { changes, next: after + changes.length, head: 150 };
    };
    const { turn, taught, behind } = reading(feed, (slot) =>
      busy && slot === slotOf(7) ? 'overloaded' : undefined,
    );
    await turn();
    await turn();
    expect(taught).toHaveLength(149);
    expect(await store.cursor(peer)).toBe(6);
    expect(behind()).toBe(1);
    busy = false;
    await turn();
    expect(taught).toContain(slotOf(7));
    expect(await store.cursor(peer)).toBe(150);
    await turn();
    expect(behind()).toBe(0);
  });

  test('keeps its cursor before the first change to that slot that it has not applied', async () => {
    const feed = (after: number) => ({
      changes: [{ cursor: after + 5, slot: slotOf(7), proof }],
      next: after + 5,
      head: 100,
    });
    const { turn } = reading(feed, () => 'overloaded');
    await turn();
    await turn();
    expect(await store.cursor(peer)).toBe(4);
  });
});

test('a node polls an idle feed less often, and at the usual rate again after a change or a failure', async () => {
  let peerIs: 'quiet' | 'busy' | 'away' = 'quiet';
  const feed = (after: number): ChangePage => {
    if (peerIs === 'away') throw new Error('nothing listens');
    const count = peerIs === 'busy' ? 1 : 0;
    return { changes: changesFrom(after, count), next: after + count, head: after + count };
  };
  const { turn } = reading(feed, () => undefined);
  for (const next of ['busy', 'away', 'busy'] as const) {
    peerIs = 'quiet';
    for (let i = 0; i < 20; i += 1) expect(await turn()).toBe(INTERVAL_MS);
    expect(await turn()).toBe(6 * INTERVAL_MS);
    peerIs = next;
    expect(await turn()).toBe(INTERVAL_MS);
  }
});

describe('a node that rebuilds its database from its peers (healing)', () => {
  const long = (after: number): ChangePage => ({
    changes: changesFrom(after, 100),
    next: after + 100,
    head: 1000,
  });

  test('pauses under 50 ms after a page of known records, even if the page is not full', async () => {
    const short = (after: number) => ({ ...long(after), changes: changesFrom(after, 99) });
    expect(await reading(short, () => 'known', { isUrgent: () => true }).turn()).toBeLessThan(50);
  });

  test('numbers its own change feed from above the cursors that its peers have saved', async () => {
    for (const first of [5000, 9000]) {
      const { slot, record } = anyRecord();
      store.beginFeedAt(first);
      await store.save(slot, record);
    }
    expect((await store.changesAfter(2, 10)).changes.map(({ cursor }) => cursor)).toEqual([5001, 5002]);
  });

  test('resumes after a restart with the page that it had not finished', async () => {
    const first = reading(long, (slot) =>
      slot === slotOf(150) ? Promise.reject(new Error('killed')) : undefined,
    );
    await first.turn();
    await expect(first.turn()).rejects.toThrow('killed');
    const second = reading(long, () => undefined);
    await second.turn();
    expect(second.taught).toEqual(long(100).changes.map(({ slot }) => slot));
  });

  test('applies many slots in parallel, but a cancellation only after all earlier changes and before all later ones', async () => {
    const cancellation = { cursor: 50, slot: slotOf(50), proof: { cancels: [{}] } as unknown as Proof };
    const feed = () => ({ ...long(0), changes: long(0).changes.with(49, cancellation) });
    const running = new Set<Id>();
    const together: Id[][] = [];
    const { turn, taught } = reading(feed, async (slot) => {
      together.push([...running.add(slot)]);
      await setImmediate();
      return void running.delete(slot);
    });
    await turn();
    expect(Math.max(...together.map(({ length }) => length))).toBeGreaterThan(10);
    expect(together.filter((slots) => slots.includes(cancellation.slot))).toEqual([[cancellation.slot]]);
    expect(taught.indexOf(cancellation.slot)).toBe(49);
  });
});

test("a page that another peer's feed has delivered is not fetched again while it is still being applied", async () => {
  const [backlog, token] = [{} as CatchUpOptions['backlog'], Promise.withResolvers<undefined>()];
  const summary = { attempt: 0, confirmed: 0, acks: false, rest: new Uint8Array(16) };
  const page = { changes: changesFrom(0, 100), next: 100, head: 1000 };
  backlog.from = peer;
  const leading = reading(
    () => page,
    () => token.promise,
    { backlog },
  ).turn();
  await expect.poll(() => backlog.learning !== undefined).toBe(true);
  const brief = vi.fn(() => ({ ...page, changes: page.changes.map((change) => ({ ...change, summary })) }));
  const follower = reading(brief, () => undefined, { backlog: { ...backlog, from: self } });
  await follower.turn();
  const following = follower.turn();
  await setImmediate();
  expect(brief).toHaveBeenCalledOnce();
  token.resolve(undefined);
  await Promise.all([leading, following]);
});

test.each([
  'overloaded',
  'timeout',
  'token-unavailable',
  'store-unavailable',
  'rate-limited',
  'alarm',
] as const)(
  'a feed change does not count as read if the node itself failed to apply it: %s',
  async (code) => {
    const feed = (after: number) => ({ changes: changesFrom(after, 3 - after), next: 3, head: 3 });
    const { turn, behind } = reading(feed, () => code);
    await turn();
    expect([await store.cursor(peer), behind()]).toEqual([0, 3]);
  },
);

// A token without room for a slot has never voted on it, and waiting would keep the node out for good.
test.each([
  ['token-unsuitable', true, 1],
  ['token-unsuitable', false, 1],
  ['token-full', true, 0],
] as const)(
  'after the error %s for one feed change (healing: %s), %i changes remain unread',
  async (code, isHealing, left) => {
    const feed = (after: number) => ({ changes: changesFrom(after, 3 - after), next: 3, head: 3 });
    const { turn, behind } = reading(feed, (slot) => (slot === slotOf(2) ? code : undefined), {
      isUrgent: () => isHealing,
    });
    await turn();
    expect(behind()).toBe(left);
  },
);

test.each(['token-full', 'timeout'] as const)(
  'a record that did not fit into the HSM token is read again at the next start (first error: %s)',
  async (first) => {
    const feed = (after: number) => ({ changes: changesFrom(after, 3 - after), next: 3, head: 3 });
    const answers: Code[] = [first];
    const full = reading(feed, (slot) => (slot === slotOf(2) ? (answers.pop() ?? 'token-full') : undefined));
    for (const _ of [1, 2, 3]) await full.turn();
    expect(full.taught).toEqual([slotOf(1), slotOf(3)]);
    expect(full.dropped).toHaveBeenCalledOnce();
    const withRoom = reading(feed, () => undefined);
    await withRoom.turn();
    expect(withRoom.taught).toContain(slotOf(2));
    expect(await store.cursor(peer)).toBe(3);
  },
);

test('a node whose token is still full keeps reading the feed without backing off', async () => {
  const long = (after: number) => ({ changes: changesFrom(after, 3), next: after + 3, head: 300 });
  const { turn } = reading(long, () => 'token-full');
  for (const _ of [1, 2, 3]) expect(await turn()).toBeLessThanOrEqual(INTERVAL_MS);
});

test('a node defers only a limited number of busy slots, and then reads the page again', async () => {
  const endless = (after: number) => ({ changes: changesFrom(after, 100), next: after + 100, head: 1e9 });
  const { turn } = reading(endless, () => 'alarm');
  await turn();
  await turn();
  await expect(turn()).rejects.toMatchObject({ code: 'overloaded' });
  expect(await store.cursor(peer)).toBe(0);
});

test('rebuilding the database does not finish while a record is still refused with token-unsuitable', async () => {
  const feed = (after: number) => ({ changes: changesFrom(after, 3 - after), next: 3, head: 3 });
  const teach = (slot: Id) => (slot === slotOf(2) ? 'token-unsuitable' : undefined);
  await reading(feed, teach).turn();
  await store.close();
  const tables = await sqliteTables(folder, true);
  await healing({ slots: 3, quarantined: false }, tables, true);
  store = await openRecords(tables, tagOf('token'), () => undefined);
  const { turn, behind } = reading(feed, teach, { isUrgent: () => true });
  await turn();
  expect(behind()).toBe(1);
});
