/** Healing ends only when n-q+1 feeds are read to their heads (src/node/server/service.ts). */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { snapshotRoutes } from '../../../src/node/server/fleet-snapshots/routes.ts';
import { type NodeHealth, readinessOf, troublesIn } from '../../../src/node/server/http/readiness.ts';
import { NodeService, type ServiceDependencies } from '../../../src/node/server/service.ts';
import { type Id, NO_ID, utf8 } from '../../../src/protocol/base/bytes.ts';
import { type Code, fail } from '../../../src/protocol/base/errors.ts';
import { stateProblem } from '../../../src/protocol/codec/node-state.ts';
import type { ChangePage } from '../../../src/protocol/quorum/record.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { Bench } from '../../protocol/quorum/bench.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const atHead = async (): Promise<ChangePage> => ({ changes: [], next: 0, head: 0 });

/** @param refusal what the core says to each record */
async function startHealing(lastFeed: (after: number) => Promise<ChangePage>, refusal: Code = 'malformed') {
  const { fleet } = new Bench();
  const [self, , last] = fleet.nodes.map(({ id }) => id);
  const steps: string[] = [];
  const proofOf = vi.fn(async () => ({}));
  const refuse = async () => fail(refusal, 'as the test says');
  const service = new NodeService({
    fleet,
    self,
    clock: () => 0,
    logEvent: () => undefined,
    timer: (ms: number, then: () => void) => {
      const timeout = setTimeout(then, ms);
      return () => clearTimeout(timeout);
    },
    peers: { at: (node: Id) => ({ changes: node === last ? lastFeed : atHead, proofOf }) },
    core: {
      requests: 0,
      start: vi.fn(),
      cursor: async () => 0,
      keepCursor: vi.fn(),
      member: { learn: refuse, teach: refuse },
      health: async () => ({ peerMeasurements: new Map(), store: true, membership: 'voting' }),
      healed: () => steps.push('votes'),
    },
    healing: { done: () => steps.push('done') },
  } as unknown as ServiceDependencies);
  await service.start();
  onTestFinished(() => service.close());
  return { service, steps, proofOf };
}

test.each([
  ['does not answer', () => Promise.reject(new Error('nothing listens'))],
  ['has one more change', async () => ({ changes: [], next: 0, head: 1 })],
])('a node in a fleet of three keeps rebuilding its store while one peer %s', async (_, unread) => {
  let lastFeed: () => Promise<ChangePage> = unread;
  const { steps } = await startHealing(() => lastFeed());
  await vi.advanceTimersByTimeAsync(60_000);
  expect(steps).toEqual([]);
  lastFeed = atHead;
  await vi.advanceTimersByTimeAsync(600_000);
  expect(steps).toEqual(['done', 'votes']);
});

/** What `/ready` and doctor say, if nothing else is wrong with the node. */
async function shownBy(vault: NodeService) {
  const state = await readinessOf({
    vault,
    token: { state: 'up' },
    tenants: { accountServices: () => [], notices: () => [] },
    clock: () => 0,
    stopping: () => false,
    clocks: { aheadMs: new Map() },
    deaf: () => undefined,
    surroundings: { certificate: { endsMs: 1, lifeMs: 1 }, descriptorsUsed: 0 },
    publication: {},
  } as unknown as NodeHealth);
  return { ready: state.ready, troubles: troublesIn(state), otherProblem: stateProblem(state) };
}

/** Whether the node begins a part of a snapshot, and whether its count of shares passes for complete. */
async function offeredBy(vault: NodeService) {
  const secret = 'a'.repeat(32);
  const call = vi.fn(() => fail('not-allowed', 'this core knows no spares'));
  const routes = snapshotRoutes({ call, vault, spares: {}, secretDigest: hash(utf8(secret)) } as never);
  const request = { headers: { authorization: `Bearer ${secret}` }, body: '{}' };
  await routes['/snapshot/beginSnapshot']!.text(request as never);
  return { part: call.mock.calls.length > 0, count: !(await vault.shares()).isPartlyHealed };
}

const oneRecord = async (after: number): Promise<ChangePage> => ({
  changes: after === 0 ? [{ cursor: 1, slot: NO_ID, proof: {} }] : [],
  next: 1,
  head: 1,
});

test.each([
  ['token-full', ['votes'], { ready: false, troubles: ['records-dropped'] }],
  ['not-certified', ['done', 'votes'], { ready: true, troubles: [] }],
] as const)(
  'when a record is refused with %s, rebuilding the database goes through the steps %j',
  async (code, expected, shown) => {
    const { service, steps } = await startHealing(oneRecord, code);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(steps).toEqual(expected);
    expect(await shownBy(service)).toEqual(shown);
    expect(await offeredBy(service)).toEqual({ part: shown.ready, count: shown.ready });
  },
);

test('a node that has rebuilt its database stays ready if its HSM token fills up later', async () => {
  let feed: typeof oneRecord = atHead;
  const { service } = await startHealing((after) => feed(after), 'token-full');
  await vi.advanceTimersByTimeAsync(60_000);
  feed = oneRecord;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await shownBy(service)).toEqual({ ready: true, troubles: ['records-dropped'] });
  expect(await offeredBy(service)).toEqual({ part: true, count: true });
});

test("a node reports a deferred record that does not fit into its token, but not a peer's own token-full error", async () => {
  const { service, proofOf } = await startHealing(atHead, 'token-full');
  await vi.advanceTimersByTimeAsync(60_000);
  proofOf.mockImplementation(async () => fail('token-full', 'says the peer'));
  await service.pull(NO_ID);
  expect(await shownBy(service)).toEqual({ ready: true, troubles: [] });
  proofOf.mockReset();
  expect(await service.pull(NO_ID)).toBe(0);
  expect(await shownBy(service)).toEqual({ ready: true, troubles: ['records-dropped'] });
});
