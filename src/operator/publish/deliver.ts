/**
 * Delivers a bundle to the nodes. One node of a fleet is enough, because the other nodes fetch it from that one
 * (src/node/server/replication/bundle.ts). Unreachable nodes are reported. If no node of a fleet accepts the
 * bundle, that is an error.
 */
import { fail, HoldfastError } from '#protocol/base';
import { isAbsent } from '#protocol/spares';
import { type Bundle, parseSignedEntry, signingFleets } from '#protocol/trust';
import type { OperatorContext } from './context.ts';

export interface DeliveryResult {
  /** Names of the nodes that serve it now. */
  readonly serving: readonly string[];
  readonly unreachable: readonly { readonly node: string; readonly why: string }[];
}

/**
 * Offers the bundle to all nodes.
 * @throws the refusal of a node, if no node of a fleet serves the bundle
 */
export async function deliver(
  { nodes, report }: OperatorContext,
  { entry, line }: Bundle,
): Promise<DeliveryResult> {
  const serving: string[] = [];
  const unreachable: { node: string; why: string }[] = [];
  for (const listed of signingFleets(parseSignedEntry(entry).entry)) {
    const { fleet, nodes: fleetNodes } = listed;
    const results = await Promise.allSettled(fleetNodes.map(({ url }) => nodes.offer(url, line)));
    const refused: unknown[] = [];
    for (const [i, end] of results.entries()) {
      const node = fleetNodes[i]?.name ?? '';
      if (end.status === 'fulfilled') serving.push(node);
      else {
        refused.push(end.reason);
        unreachable.push({ node, why: end.reason instanceof Error ? end.reason.message : 'unknown' });
      }
    }
    const [first] = refused;
    if (refused.length < fleetNodes.length || fleetNodes.every((node) => isAbsent(listed, node))) continue;
    if (!(first instanceof HoldfastError)) throw first;
    fail(
      first.code,
      `no node of the fleet takes the bundle: ${first.message}`,
      { ...first.evidence, fleet: fleet.id },
      first,
    );
  }
  report({
    step: 'deliver',
    message: `${serving.length} of ${serving.length + unreachable.length} nodes serve the bundle`,
  });
  return { serving, unreachable };
}
