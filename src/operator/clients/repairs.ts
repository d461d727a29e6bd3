/** Asks a node how far its repair is. */
import { type Repair, repairs } from '#node/config';
import * as v from '#protocol/schema';
import { probeClient } from './readiness.ts';

/** @returns the steps that are under way; none if the node does not answer, or is of an earlier release */
export async function fetchRepairs(metricsUrl: string): Promise<readonly Repair[]> {
  const client = probeClient(undefined);
  try {
    const { body } = await client.read(new URL('/repairs', metricsUrl).href);
    return v.parse(repairs, JSON.parse(body.toString()));
  } catch {
    return [];
  } finally {
    await client.close();
  }
}
