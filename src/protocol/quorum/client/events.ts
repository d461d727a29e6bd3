/**
 * Reads what the nodes recorded about an account, so that the owner sees guesses and announcements by others.
 * Each node signs its text with the nonce of this request. The coordinator can leave out
 * nodes, but cannot change a line, replay an old text or speak for a node. An event that only a minority
 * reports may be invented.
 */

import { type Id, utf8 } from '../../base/bytes.ts';
import { hash } from '../../statements/signed.ts';
import { maxFaulty } from '../certificate.ts';
import type { AccountEvent } from '../record.ts';
import { send, signQuery, verifiedStatements } from './calls.ts';
import { type CallResult, type Client, type ClientMachine, type Feed, switchCoordinator } from './effects.ts';
import { medianTimeMs } from './median-time.ts';
import { explainRefusals, failWithCause } from './refusals.ts';

/** One event, with all nodes that report it. */
export interface SeenEvent extends Omit<AccountEvent, 'count' | 'firstTime' | 'time'> {
  /** How often it happened. Guesses are counted together until the next success. */
  readonly count: number;
  /**
   * The nodes that report it, and when it happened first and last by their own clocks, in milliseconds since
   * 1970. A time is 0 if the node does not know it, because it learned of the event later.
   */
  readonly seen: readonly {
    readonly node: Id;
    readonly firstTimeMs: number;
    readonly timeMs: number;
    /** The announcement has expired at this node. If it is sent again, its wait begins anew there. */
    readonly isExpired?: true;
  }[];
  /**
   * True if more nodes report it than may lie. Events with false can be true as well: only the nodes that
   * took part in a guess record it.
   */
  readonly certain: boolean;
}

/** What happened to an account, as its nodes recorded it. */
export interface AccountEvents {
  /** The nodes that answered, at least a quorum. */
  readonly nodes: readonly Id[];
  /** Newest first, by the median of the known times. Events without one come last. */
  readonly events: readonly SeenEvent[];
}

/** @throws `no-quorum` if too few nodes answer */
export function* fetchEvents(client: Client): ClientMachine<AccountEvents> {
  const { account } = client.place;
  let refusals: CallResult['refused'] = [];
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    const { said, refused, nonce, feeds = [] } = yield* send(yield* signQuery(client, 'events'));
    refusals = [...refused, ...refusals];
    const statements = verifiedStatements(client, 'node/events', said, { account, nonce });
    const signed = new Map(statements.map((statement) => [statement.signer, statement.events]));
    const byNode = new Map(
      feeds
        .filter(({ node, text }) => signed.get(node) === hash(utf8(text)))
        .map((feed) => [feed.node, feed]),
    );
    if (byNode.size >= client.fleet.quorum)
      return { nodes: [...byNode.keys()], events: merge(client, [...byNode.values()]) };
    yield* switchCoordinator();
  }
  return failWithCause(
    explainRefusals(client, refusals),
    `fewer than ${client.fleet.quorum} nodes report the events of this account`,
  );
}

function merge({ fleet }: Client, feeds: readonly Feed[]): SeenEvent[] {
  const merged = new Map<string, Map<Id, AccountEvent>>();
  for (const { node, events } of feeds) {
    for (const event of events) {
      const { slot, kind, generation, digest, attempt } = event;
      const key = [slot, kind, generation, digest, attempt].join(' ');
      const byNode = merged.get(key) ?? new Map<Id, AccountEvent>();
      merged.set(key, byNode.set(node, event));
    }
  }
  return [...merged.values()]
    .map((byNode) => seenBy(byNode, maxFaulty(fleet)))
    .sort((a, b) => timeOf(b) - timeOf(a) || b.generation - a.generation || b.attempt - a.attempt);
}

/**
 * Returns a count that is at most what an honest node counted, if more nodes report the event than may lie.
 */
function countOf(byNode: readonly AccountEvent[], faultyMax: number): number {
  const counts = byNode.map(({ count }) => count).sort((a, b) => b - a);
  return counts[Math.min(faultyMax, counts.length - 1)] ?? 1;
}

function seenBy(byNode: ReadonlyMap<Id, AccountEvent>, faultyMax: number): SeenEvent {
  const [first] = byNode.values();
  const { count: _, firstTime: __, time: ___, ...event } = first as AccountEvent;
  return {
    ...event,
    count: countOf([...byNode.values()], faultyMax),
    seen: [...byNode].map(([node, { firstTime, time }]) => ({ node, firstTimeMs: firstTime, timeMs: time })),
    certain: byNode.size > faultyMax,
  };
}

const timeOf = ({ seen }: SeenEvent): number => medianTimeMs(seen.map(({ timeMs }) => timeMs));
