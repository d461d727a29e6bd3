/** What a node of a small world (test/protocol/trust/world.ts) answers to an auditor. */
import { idToBytes, toId } from '../../../src/protocol/base/bytes.ts';
import { nodeStatement } from '../../../src/protocol/codec/bundle-api.ts';
import { encodeText } from '../../../src/protocol/codec/json.ts';
import { encodeMessage } from '../../../src/protocol/statements/message.ts';
import type { Bundle } from '../../../src/protocol/trust/bundle.ts';
import { parseSignedEntry } from '../../../src/protocol/trust/signed-entry.ts';
import { goodFleet, signAsNode } from '../../protocol/trust/world.ts';

/**
 * Answers a request for `/v1/bundle` or `/v1/live`.
 * @param served by each node, or by all. Its token signs for that entry, and runs its release.
 */
export function liveAnswer(url: string, served: readonly Bundle[]): string {
  const at = goodFleet().nodes.findIndex((node) => url.startsWith(node.url));
  const bundle = served[at] ?? served[0]!;
  const nonce = new URL(url).searchParams.get('nonce');
  if (nonce === null) return bundle.line;
  const { digest, fleets } = parseSignedEntry(bundle.entry).entry;
  const { fleet, nodes, measurements } = fleets[0]!;
  const bytes = encodeMessage('node/live', {
    fleet: fleet.id,
    signer: nodes[at]!.id,
    nonce: idToBytes(toId(nonce)),
    measurement: measurements[0]!.digest,
    entry: digest,
    sequence: 0n,
  });
  return encodeText(nodeStatement, {
    node: nodes[at]!.id,
    signed: { bytes, signature: signAsNode(nodes[at]!, bytes) },
  });
}
