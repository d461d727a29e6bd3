/** The rules for the member `successions` of a fleet entry (docs/spec/transparency.md, "Replaced tokens"). */
import type { Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type * as v from '../base/schema.ts';
import type { succession as successionSchema } from './entry-fields.ts';
import type { Fleet } from './fleet.ts';

type EntrySuccession = v.Output<typeof successionSchema>;
type PublishedSuccession = v.Input<typeof successionSchema>;

/** The fields of a fleet's JSON that these rules read. */
interface Members {
  readonly state: string;
  readonly nodes: readonly { readonly id: Id }[];
  readonly absent?: readonly { readonly node: Id }[] | undefined;
  readonly readmitted?: { entry: number; nodes: Id[] } | undefined;
  readonly successions?: readonly EntrySuccession[] | undefined;
}

export function incarnationInForce({ tokens, takenOver }: EntrySuccession | PublishedSuccession): number {
  return takenOver ? tokens.length : tokens.length - 1;
}

/**
 * Returns the succession with the fields of `takenOver` moved to the top level. Earlier releases assume that
 * the last token is the spare. So while that token is active, the entry tells them that the node is absent,
 * and keeps the real state in `takenOver`.
 */
export function withTakeover<T extends EntrySuccession | PublishedSuccession>(succession: T): T {
  const { destroyed: _, absent: __, readmitted: ___, ...lasting } = succession;
  const { takenOver } = succession;
  return takenOver === undefined ? succession : ({ ...lasting, ...takenOver } as T);
}

/** The reverse of `withTakeover`. */
export function forEarlierReleases(succession: PublishedSuccession): PublishedSuccession {
  const { node, tokens, withdrawn, replaceable, takenOver, ...members } = succession;
  if (takenOver === undefined) return succession;
  return {
    node,
    tokens,
    ...(withdrawn && { withdrawn }),
    ...(replaceable && { replaceable }),
    ...(tokens.length > 1 && { absent: true }),
    takenOver: members,
  };
}

/** Returns all readmitted nodes: those in `readmitted`, and those whose replacement token was readmitted. */
export function readmissionOf({ readmitted, nodes, successions = [] }: Members): Members['readmitted'] {
  const successors = successions.filter((succession) => succession.readmitted !== undefined);
  const since = successors[0]?.readmitted;
  if (since === undefined) return readmitted;
  const named = [...(readmitted?.nodes ?? []), ...successors.map((successor) => successor.node)];
  return {
    entry: readmitted?.entry ?? since,
    nodes: nodes.map((node) => node.id).filter((nodeId) => named.includes(nodeId)),
  };
}

export function requireSuccessions(
  { nodes, state, absent = [], successions = [] }: Members,
  claimed: Id,
): void {
  const refuse = (expected: string) =>
    fail('malformed', `successions: expected ${expected}`, { fleet: claimed });
  if (
    nodes.filter((listedNode) => successions.some(({ node: other }) => other === listedNode.id)).length <
    successions.length
  )
    refuse('nodes of the fleet, each once');
  for (const succession of successions) {
    const { node: member, destroyed = [], absent: isLost } = succession;
    const inForce = incarnationInForce(succession);
    if (!destroyed.every(({ incarnation }, i) => incarnation < (destroyed[i + 1]?.incarnation ?? inForce)))
      refuse('only replaced tokens as destroyed, in ascending order');
    if (
      inForce === 0 ? isLost : state !== 'retired' && !absent.some((absentNode) => absentNode.node === member)
    )
      refuse('the first token of a replaced node in absent, and only a successor marked as absent');
  }
}

/** Makes `fleet` refuse key chains that differ from the tokens that the entry lists. */
export function pinTokens(fleet: Fleet, { successions = [] }: Pick<Members, 'successions'>): void {
  for (const succession of successions) {
    const { node, tokens, withdrawn = [] } = succession;
    for (const spare of withdrawn) fleet.successors.noteWithdrawn(node, spare);
    const keys = tokens.map(({ identityKey }) => identityKey);
    fleet.successors.pin(node, keys, incarnationInForce(succession));
  }
}

/** All HSM tokens of a node except its first: successors, the spare and withdrawn spares. */
export const laterTokens = ({ tokens, withdrawn = [] }: EntrySuccession) => [...tokens, ...withdrawn];
