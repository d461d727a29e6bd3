/** The metrics of requests and of the token's calls. metrics.ts adds those of health, and serves all. */
import type { RequestHandler } from 'express';
import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import { processRegistry } from '#platform/server';
import { publicOperations } from '#protocol/api';
import type { TokenHealth } from '../http/ports.ts';
import type { Admission } from '../overload/admission.ts';
import { catchUpReadBytes, storeWrittenBytes } from './traffic.ts';

export interface RequestMetrics {
  readonly registry: Registry;
  /** Measures every public request. */
  readonly requests: RequestHandler;
}

const KNOWN = new Set<string>([
  '/v1/fleet',
  '/health',
  '/ready',
  '/openapi.json',
  ...publicOperations.map((operation) => `/v1/${operation}`),
]);

export function createMetrics(token: () => TokenHealth, admission: Admission): RequestMetrics {
  const registry = processRegistry();
  for (const counter of [storeWrittenBytes, catchUpReadBytes]) registry.registerMetric(counter);
  const duration = new Histogram({
    name: 'holdfast_request_seconds',
    help: 'Public requests by path and status',
    labelNames: ['path', 'status'],
    buckets: [0.005, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    registers: [registry],
  });
  new Counter({
    name: 'holdfast_token_calls_total',
    help: 'Calls to the token since this node started',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(token().calls);
    },
  });
  new Gauge({
    name: 'holdfast_token_waiting_calls',
    help: 'Calls to the token that are queued or running',
    registers: [registry],
    collect() {
      this.set(token().waiting);
    },
  });
  new Counter({
    name: 'holdfast_token_seconds_total',
    help: 'Total time of all calls to the token, including waiting',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(token().spentMs / 1000);
    },
  });
  new Gauge({
    name: 'holdfast_hsm_failing',
    help: '1 for an HSM function that fails on every call',
    labelNames: ['call', 'returned'],
    registers: [registry],
    collect() {
      this.reset();
      const { failing } = token();
      if (failing !== undefined) this.set({ ...failing }, 1);
    },
  });
  new Counter({
    name: 'holdfast_requests_shed_total',
    help: 'Requests that were refused because the fleet is overloaded',
    labelNames: ['stage'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [stage, count] of admission.refused) this.inc({ stage }, count);
    },
  });
  new Gauge({
    name: 'holdfast_admission_limit',
    help: 'How many accounts this node serves concurrently before it sheds load',
    registers: [registry],
    collect() {
      this.set(admission.limit);
    },
  });
  return {
    registry,
    requests: ({ path }, response, next) => {
      const done = duration.startTimer();
      // All unknown paths share one label. Otherwise a stranger could create any number of labels.
      response.once('finish', () =>
        done({ path: KNOWN.has(path) ? path : 'other', status: response.statusCode }),
      );
      next();
    },
  };
}
