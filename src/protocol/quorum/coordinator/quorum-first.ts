/**
 * Sends routine status requests, which are most of a fleet's load, to only a quorum of the members at first.
 *
 * A coordinator stops early only if a quorum signs the same state. A client believes the (n-q+1)-th largest report
 * of a counter, and q equal reports decide that value whatever the other n-q members would say. The answering
 * quorum also overlaps any quorum that committed a change, so it reports an outdated state only if all members in
 * the overlap lie. Even then the account's events show the change, because they are always requested from all
 * members.
 */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed } from '../../statements/signed.ts';
import type { FirstChoice, GatherOptions, Timeouts } from './gather.ts';

/**
 * Chooses this node and those that follow it in the fleet's order. Clients choose their coordinator at random, so
 * all members get the same load.
 */
export function quorumFirst(
  fleet: Fleet,
  self: Id,
  isAnswer: GatherOptions['counts'],
  { startMs, lingerMs, limitMs }: Timeouts,
): FirstChoice {
  const members = fleet.nodes.map(({ id }) => id);
  const position = members.indexOf(self);
  const fromSelf = [...members.slice(position), ...members.slice(0, position)];
  return {
    members: fromSelf.slice(0, fleet.quorum),
    // Wait at most `lingerMs` for the first members. A member that hangs costs that much even if all are
    // asked at once.
    lateMs: startMs + Math.min(lingerMs, limitMs / 2),
    isConclusive: (statements) => statements.size >= fleet.quorum && agree(fleet, statements, isAnswer),
  };
}

function agree(
  fleet: Fleet,
  statements: ReadonlyMap<Id, Signed>,
  isAnswer: GatherOptions['counts'],
): boolean {
  const states = [...statements]
    .filter(([from, signed]) => isAnswer(signed, from))
    .flatMap(([, signed]) => stateIn(signed) ?? []);
  return states.some((state) => states.filter((other) => other === state).length >= fleet.quorum);
}

/**
 * Returns the slot's state from a status, as a string for comparison.
 * @returns undefined for a member that does not vote, or is a successor. A rollback or a restore may have made it
 *   forget a change.
 */
function stateIn({ bytes, chain }: Signed): string | undefined {
  const { generation, digest, voted, tried, cleared, locked, voting } = decodeMessage('node/status', bytes);
  if (!voting || chain !== undefined) return undefined;
  return [generation, digest, voted, tried, cleared, locked].join(' ');
}
