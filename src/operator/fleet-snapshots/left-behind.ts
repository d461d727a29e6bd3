/** Tells whether a restore has brought back every key of its snapshot. */
import { HoldfastError } from '#protocol/base';
import type { FleetSnapshot } from '#protocol/fleet-snapshots';
import { fetchCounts } from '../clients/shares.ts';
import { parseListener } from './client.ts';

/**
 * Has the nodes count the keys that a restore has left with too few shares. The snapshot says only how many keys at
 * least one spare cannot decrypt. Whether those are lost depends on the sites that took part.
 * @param metrics the listeners of the restored nodes, as in `--metrics`
 * @returns a message, unless every key has enough shares
 */
export async function keysLeftBehind(
  { parts }: FleetSnapshot,
  metrics: readonly string[],
): Promise<string | undefined> {
  const incomplete = Math.max(...parts.map((part) => part.incomplete));
  if (incomplete === 0) return undefined;
  try {
    const { slots, threshold, unreachable } = await fetchCounts(
      metrics.map((text) => parseListener(text).url),
    );
    const count = slots.slice(0, threshold).reduce((sum, keys) => sum + keys, 0);
    if (count === 0) return undefined;
    const without =
      unreachable.length > 0 ? ` Nodes that did not answer the count: ${unreachable.length}.` : '';
    return `Keys that too few of the restored nodes can open: ${count}.${without}`;
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return `Keys that some spare cannot open, and that may be lost: ${incomplete}. No node has counted them: run "holdfast operator shares".`;
  }
}
