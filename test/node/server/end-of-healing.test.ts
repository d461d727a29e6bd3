/** Healing ends only when n-q+1 feeds are read to their heads (src/node/server/service.ts). */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NodeService, type ServiceDependencies } from '../../../src/node/server/service.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import type { ChangePage } from '../../../src/protocol/quorum/record.ts';
import { Bench } from '../../protocol/quorum/bench.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const atHead = async (): Promise<ChangePage> => ({ changes: [], next: 0, head: 0 });

test.each([
  ['does not answer', () => Promise.reject(new Error('nothing listens'))],
  ['has one more change', async () => ({ changes: [], next: 0, head: 1 })],
])('a node of three goes on healing while one peer %s', async (_, unread) => {
  const { fleet } = new Bench();
  const [self, , last] = fleet.nodes.map(({ id }) => id);
  let lastFeed: () => Promise<ChangePage> = unread;
  const steps: string[] = [];
  const service = new NodeService({
    fleet,
    self,
    clock: () => 0,
    logEvent: () => undefined,
    timer: (ms: number, then: () => void) => {
      const timeout = setTimeout(then, ms);
      return () => clearTimeout(timeout);
    },
    peers: { at: (node: Id) => ({ changes: node === last ? lastFeed : atHead }) },
    core: { requests: 0, start: vi.fn(), cursor: async () => 0, healed: () => steps.push('votes') },
    healing: { done: () => steps.push('done') },
  } as unknown as ServiceDependencies);
  await service.start();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(steps).toEqual([]);
  lastFeed = atHead;
  await vi.advanceTimersByTimeAsync(600_000);
  expect(steps).toEqual(['done', 'votes']);
  await service.close();
});
