/** Asks a node for the progress of its repair. */
import { type Repair, repairs } from '#node/config';
import * as v from '#protocol/schema';
import { probeClient } from './readiness.ts';

const behind = v.array(v.object({ name: v.string(), changes: v.optional(v.int(0)) }));

/** Fetches the steps of a node's repair that are under way. */
export function fetchRepairs(metricsUrl: string): Promise<readonly Repair[]> {
  return fetchList(new URL('/repairs', metricsUrl), repairs);
}

/** Fetches how many of this peer's changes the node has yet to replicate, if it reports that. */
export async function fetchBehind(metricsUrl: string, peer: string): Promise<number | undefined> {
  return (await fetchList(new URL('/behind', metricsUrl), behind)).find(({ name }) => name === peer)?.changes;
}

/** Fetches a list from a node. It is empty if the node does not answer. */
async function fetchList<T>({ href }: URL, schema: v.Schema<readonly T[]>): Promise<readonly T[]> {
  await using client = probeClient(undefined);
  try {
    const { body } = await client.read(href);
    return v.parse(schema, JSON.parse(body.toString()));
  } catch {
    return [];
  }
}
