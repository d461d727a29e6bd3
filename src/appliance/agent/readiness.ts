/** Tells the agent when its node is ready. */
import { setTimeout as pause } from 'node:timers/promises';
import { HttpClient } from '#platform/http';
import type { NodeEvent } from './agent.ts';

/**
 * Polls the node, and repeats `ready` once a minute, so that the agent retries if it failed to commit an upgrade or
 * to invalidate old seals.
 */
export async function watchReadiness(
  port: number,
  report: (event: NodeEvent) => void,
  signal: AbortSignal,
): Promise<void> {
  const client = new HttpClient({ timeoutMs: 30_000 });
  while (!signal.aborted) {
    const answer = await client.read(`http://127.0.0.1:${port}/ready`).catch(() => undefined);
    const isReady = answer?.status === 200;
    if (isReady) report('ready');
    await pause(isReady ? 60_000 : 2_000, undefined, { signal }).catch(() => undefined);
  }
  await client.close();
}
