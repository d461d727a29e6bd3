/**
 * The task that locks slots and erases shares. What it cannot do now holds up nothing else
 * (src/node/core/tasks/due.ts).
 */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { dueTask } from '../../src/node/core/tasks/due.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { refuse } from '../../src/protocol/quorum/requests.ts';
import { codeOf } from '../refusal.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { OneNode } from './one-node.ts';

const RETRY_MS = 30_000;
const how = { intervalMs: 60_000, retryMs: RETRY_MS, vary: (ms: number) => ms };
const never = new AbortController().signal;
let node: OneNode;
let deal: Deal;

beforeEach(async () => {
  node = await OneNode.make();
  deal = node.bench.deal(1);
  await node.member.ask({ op: 'activate', activeRegistration: node.bench.activateEverywhere(deal) });
  for (const attempt of [1, 2, 3]) {
    const votes = node.bench.guess(deal, attempt, node.element(), node.others);
    await node.member.learn({ attempt: { votes } });
  }
});
afterEach(() => node.close());

const turn = () => dueTask(node.body, node.driver, node.server, how)(never);
const due = () => node.store.due(node.bench.now.wallMs, 9);

it('the background task locks a slot without guesses left, tells the others, and erases the share after the grace time', async () => {
  const { slot } = deal.registration;
  expect(await due()).toEqual([slot]);
  await turn();
  for (const other of node.others) expect(other.records.get(slot)?.lock).toBeDefined();
  await turn();
  expect(await node.store.load(slot)).toMatchObject({ erased: true });
  expect(node.traces).toEqual(['locked', 'erased']);
  expect(await turn()).toBe(how.intervalMs);
});

it('a node that has a lock certificate signs a new lock statement after a restart', async () => {
  await turn();
  const lock = { op: 'lock', place: deal.registration.core.place } as const;
  const before = await node.member.ask(lock);
  await node.body.token.counters.restart(node.body.token.counters.sequence);
  const after = await node.member.ask(lock);
  expect([before, after].map(codeOf)).toEqual(['accepted', 'accepted']);
  expect(after).not.toEqual(before);
});

it('the background task postpones a lock while its peers are overloaded, and retries after RETRY_MS', async () => {
  for (const other of node.others) other.handle = () => refuse('overloaded', 'not now');
  expect(await turn()).toBe(RETRY_MS);
  expect(node.traces).toEqual(['lock-postponed']);
  expect(await due()).toEqual([]);
  node.bench.pass(RETRY_MS);
  expect(await due()).toEqual([deal.registration.slot]);
});

it('the history of a deletion is kept for the longest waiting time, even if somebody sets the clock forward', async () => {
  const { bench, driver, member, store } = node;
  const gone = bench.deal(2, true);
  await member.ask({
    op: 'activate',
    activeRegistration: bench.activateEverywhere(gone, bench.replacing(gone, deal)),
  });
  const { slot } = gone.registration;
  const kinds = async () => {
    await turn();
    return (await store.load(slot))?.history?.map(({ kind }) => kind);
  };
  const waitMs = bench.coolingOff.maxSeconds * 1000;
  bench.setClock(10 * waitMs);
  expect(await kinds(), 'somebody set the clock forward').toContain('deleted');
  bench.pass(waitMs - 1);
  expect(await kinds()).toContain('deleted');
  bench.pass(1);
  expect(await kinds()).toBeUndefined();
  expect(await driver.dueAction(slot)).toBeUndefined();
});

it('the background task continues at once when more slots are due than fit into one run', async () => {
  const lost = Array.from({ length: 16 }, (_, n) => n.toString(16).padStart(64, '0') as Id);
  const store = Object.assign(Object.create(node.store), {
    due: async () => lost,
    postpone: async () => undefined,
  });
  expect(await dueTask({ ...node.body, store }, node.driver, node.server, how)(never)).toBe(0);
});
