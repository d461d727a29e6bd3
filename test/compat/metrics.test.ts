/** Metrics under their old names have the values of today's. */

import { expect, test } from 'vitest';
import type { TokenHealth } from '../../src/node/server/http/ports.ts';
import { addOldNodeMetrics } from '../../src/node/server/monitoring/old-metrics.ts';
import { createMetrics } from '../../src/node/server/monitoring/request-metrics.ts';
import { Admission } from '../../src/node/server/overload/admission.ts';
import { processRegistry } from '../../src/platform/http/metrics.ts';

test('the old metric holdfast_device_failing has the value of holdfast_hsm_failing', async () => {
  const token = {
    state: 'up',
    failing: undefined as TokenHealth['failing'],
    calls: 0,
    waiting: 0,
    spentMs: 0,
  } satisfies TokenHealth;
  const { registry } = createMetrics(() => token, new Admission(60_000));
  addOldNodeMetrics(registry);
  token.failing = { call: 'C_Sign', returned: '0x30' };
  expect(await registry.metrics()).toContain('holdfast_device_failing{call="C_Sign",returned="0x30"} 1\n');
  token.failing = undefined;
  expect(await registry.metrics()).not.toContain('holdfast_device_failing{');
});

test('the event loop lag metrics show that the process was blocked', async () => {
  const registry = processRegistry();
  await registry.metrics();
  await new Promise((resolve) => setTimeout(resolve, 1_100));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
  await new Promise((resolve) => setTimeout(resolve, 10));
  const [, max] = /^nodejs_eventloop_lag_max_seconds (.*)$/m.exec(await registry.metrics()) ?? [];
  expect(Number(max)).toBeGreaterThan(0.4);
});
