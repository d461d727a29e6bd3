/** Has a node count the shares and spares of its fleet (monitoring/share-counts.ts). */

import { fail } from '#protocol/base';
import * as v from '#protocol/schema';
import { type Endpoint, pageUrl, readPage } from './node-pages.ts';

/** Maximum time to count: a million slots take a few minutes. */
const COUNT_MS = 15 * 60_000;

const number = v.int(0);
const countsJson = v.object({
  nodes: number,
  threshold: number,
  slots: v.array(number),
  erased: number,
  deleted: number,
  moved: number,
  silent: v.array(v.string()),
  lostRecords: v.optional(number),
  isPartlyHealed: v.optional(v.boolean()),
  spares: v.optional(
    v.array(
      v.object({
        node: v.string(),
        name: v.text(255),
        incarnation: number,
        hasSpare: v.boolean(),
        lacking: number,
      }),
    ),
  ),
});
const counts = v.renamed({ silent: 'unreachable' }, countsJson);
export type Counts = v.Output<typeof counts>;

/** Asks the nodes in turn until one answers. One answer is enough, because each node counts for the whole fleet. */
export async function fetchCounts(endpoints: readonly Endpoint[]): Promise<Counts> {
  const causes: string[] = [];
  for (const endpoint of endpoints) {
    const url = pageUrl(endpoint, '/shares');
    try {
      const { status, text } = await readPage(endpoint, '/shares', COUNT_MS);
      if (status === 200) return v.parse(counts, JSON.parse(text));
      causes.push(`${url}: status ${status}`);
    } catch (error) {
      causes.push(`${url}: ${error instanceof Error ? error.message : 'unreachable'}`);
    }
  }
  return fail('no-quorum', `no node counts the shares (${causes.join('; ')})`);
}
