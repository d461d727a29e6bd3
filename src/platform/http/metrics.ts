/** The metrics code that nodes and witnesses share: process metrics, and the listener for Prometheus. */
import { createServer } from 'node:http';
import { type Histogram, monitorEventLoopDelay } from 'node:perf_hooks';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import { type Address, type Listener, listen } from './listen.ts';
import type { SignedHttpMessage } from './message-signatures.ts';
import { readBody } from './read-body.ts';

/** @returns a registry with the metrics of the process */
export function processRegistry(): Registry {
  const registry = new Registry();
  // The default measures delays of the event loop a hundred times a second, which keeps an idle process busy.
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: 3_600_000 });
  // At this sampling rate these metrics show the interval instead of the delay, so replace them.
  for (const part of ['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'])
    registry.removeSingleMetric(`nodejs_eventloop_lag_${part}_seconds`);
  addEventLoopLag(registry);
  return registry;
}

const SAMPLE_MS = 1_000;
const lagSeconds = (intervalNs: number): number => Math.max(0, intervalNs / 1e9 - SAMPLE_MS / 1e3);

const LAG_STATISTICS: Readonly<Record<string, (intervals: Histogram) => number>> = {
  min: ({ min }) => lagSeconds(min),
  max: ({ max }) => lagSeconds(max),
  mean: ({ mean }) => lagSeconds(mean),
  stddev: ({ stddev }) => stddev / 1e9,
  p50: (intervals) => lagSeconds(intervals.percentile(50)),
  p90: (intervals) => lagSeconds(intervals.percentile(90)),
  p99: (intervals) => lagSeconds(intervals.percentile(99)),
};

/**
 * Adds the statistics of the event loop's lag since the last scrape. prom-client's built-in lag metrics keep an
 * idle process busy. These take one sample a second, and only after the first scrape.
 */
function addEventLoopLag(registry: Registry): void {
  const intervals = monitorEventLoopDelay({ resolution: SAMPLE_MS });
  // A scrape collects in the order of registration, so the first gauge sets all of them.
  const collect = (): void => {
    if (intervals.enable() || intervals.count === 0) return;
    for (const { gauge, read } of gauges) gauge.set(read(intervals));
    intervals.reset();
  };
  const gauges = Object.entries(LAG_STATISTICS).map(([name, read], index) => {
    const about = {
      name: `nodejs_eventloop_lag_${name}_seconds`,
      help: `Lag of the event loop since the last scrape: ${name}`,
    };
    return { read, gauge: new Gauge({ ...about, registers: [registry], ...(index === 0 && { collect }) }) };
  });
}

export interface Page {
  readonly type: string;
  readonly method?: 'POST';
  /** Size limit of the request's body. */
  readonly bytesMax?: number;
  readonly text: (received: SignedHttpMessage) => Promise<Answer>;
}

/** A plain string is sent with status 200. */
export type Answer = string | { readonly status: number; readonly text: string };

const BODY_BYTES_MAX = 4_096;

/**
 * The page for liveness probes. It depends on neither TLS nor the token, because a restart would not end a
 * token's outage.
 */
export const HEALTH_PAGE: Page = { type: 'application/json', text: async () => '{"alive":true}' };

/** @param refresh updates the metrics before they are read */
export function metricsPage(registry: Registry, refresh: () => Promise<void>): Page {
  const text = async (): Promise<string> => {
    await refresh();
    return registry.metrics();
  };
  return { type: registry.contentType, text };
}

/** Serves pages over HTTP for the operator of the program. By default only this machine can reach them. */
export function servePages(pages: Readonly<Record<string, Page>>, address: Address): Promise<Listener> {
  const server = createServer((request, response) => {
    const route = pages[request.url ?? ''];
    if (route === undefined || request.method !== (route.method ?? 'GET'))
      return void response.writeHead(404).end();
    const answer = async () =>
      route.text({
        headers: request.headers,
        body: await readBody(request, route.bytesMax ?? BODY_BYTES_MAX),
      });
    answer().then(
      (answer) => {
        const { status, text } = typeof answer === 'string' ? { status: 200, text: answer } : answer;
        response.writeHead(status, { 'content-type': route.type }).end(text);
      },
      () => response.writeHead(503).end(),
    );
  });
  return listen(server, address);
}
