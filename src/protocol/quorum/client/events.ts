/**
 * Reads what the nodes recorded about an account, so that the owner sees guesses and announcements by others.
 * Each node signs its text with the nonce of this request. The coordinator can leave out
 * nodes, but cannot change a line, replay an old text or speak for a node. An event that only a minority
 * reports may be invented.
 */

import { type Id, utf8 } from '../../base/bytes.ts';
import { hash } from '../../statements/signed.ts';
import { maxFaulty } from '../certificate.ts';
import { type AccountEvent, type ChangeKind, DETAILED_FEED } from '../record.ts';
import { send, signQuery, verifiedStatements } from './calls.ts';
import { type CallResult, type Client, type ClientMachine, type Feed, switchCoordinator } from './effects.ts';
import { medianTimeMs } from './median-time.ts';
import { explainRefusals, failWithCause } from './refusals.ts';

/** One event, with all nodes that report it. */
export interface SeenEvent extends Pick<AccountEvent, 'slot' | 'kind' | 'generation' | 'digest' | 'attempt'> {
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
    /** The kind of change that was announced, if this node reports it. */
    readonly change?: ChangeKind;
    /** When the announcement's wait ends at the earliest, or has ended, if this node reports it. */
    readonly readyTimeMs?: number;
    /** The announcement has expired at this node. If it is sent again, its wait begins anew there. */
    readonly isExpired?: true;
  }[];
  /**
   * True if so many nodes report the event that at least one of them is honest. If false, the event can still be
   * real: only the nodes that took part in a guess record it.
   */
  readonly certain: boolean;
  /** For an announcement: the kind of change, if so many nodes agree on it that at least one is honest. */
  readonly change?: ChangeKind;
  /**
   * For an announcement: it has expired, and cannot get a quorum without a new wait, even if lying nodes vote
   * for it.
   */
  readonly isExpired?: true;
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
    const {
      said,
      refused,
      nonce,
      feeds = [],
    } = yield* send(yield* signQuery(client, 'events', DETAILED_FEED));
    refusals = [...refused, ...refusals];
    const statements = verifiedStatements(client, 'node/events', said, { account, nonce });
    const signed = new Map(statements.map((statement) => [statement.signer, statement.events]));
    const byNode = new Map(
      feeds
        .filter(({ node, text }) => signed.get(node) === hash(utf8(text)))
        .map((feed) => [feed.node, feed]),
    );
    if (byNode.size >= client.fleet.quorum)
      return { nodes: [...byNode.keys()], events: mergeFeeds(client.fleet, [...byNode.values()]) };
    yield* switchCoordinator();
  }
  return failWithCause(
    explainRefusals(client, refusals),
    `fewer than ${client.fleet.quorum} nodes report the events of this account`,
  );
}

/** Merges the feeds of distinct nodes. */
export function mergeFeeds(fleet: Client['fleet'], feeds: readonly Feed[]): SeenEvent[] {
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
    .map((byNode) => ({
      ...seenBy(byNode, maxFaulty(fleet)),
      ...agreedOn(fleet, [...byNode.values()], feeds.length),
    }))
    .sort((a, b) => timeOf(b) - timeOf(a) || b.generation - a.generation || b.attempt - a.attempt);
}

/** Returns the event's count. If more than `faultyMax` nodes report it, liars cannot inflate the result. */
function countOf(byNode: readonly AccountEvent[], faultyMax: number): number {
  const counts = byNode.map(({ count }) => count).sort((a, b) => b - a);
  return counts[Math.min(faultyMax, counts.length - 1)] ?? 1;
}

function seenBy(byNode: ReadonlyMap<Id, AccountEvent>, faultyMax: number): SeenEvent {
  const [first] = byNode.values();
  const { slot, kind, generation, digest, attempt } = first as AccountEvent;
  return {
    ...{ slot, kind, generation, digest, attempt },
    count: countOf([...byNode.values()], faultyMax),
    seen: [...byNode].map(([node, { firstTime, time, change, readyTime, expired }]) => ({
      node,
      firstTimeMs: firstTime,
      timeMs: time,
      ...(change && { change }),
      ...(readyTime !== undefined && { readyTimeMs: readyTime }),
      ...(expired && { isExpired: expired }),
    })),
    certain: byNode.size > faultyMax,
  };
}

/**
 * Returns an announcement's kind of change and whether it has expired, as far as lying nodes cannot have invented
 * them. It assumes that unreachable nodes still hold the announcement, and that liars vote for it. (Attack: a node
 * calls a deletion a recovery, or calls it expired and then votes.)
 */
function agreedOn(
  fleet: Client['fleet'],
  lines: readonly AccountEvent[],
  answered: number,
): Pick<SeenEvent, 'change' | 'isExpired'> {
  const faultyMax = maxFaulty(fleet);
  const change = lines
    .map((line) => line.change)
    .find((told, _, all) => told && all.filter((other) => other === told).length > faultyMax);
  const unexpired = lines.filter(({ expired }) => !expired).length;
  const votesMax = unexpired + (fleet.nodes.length - answered) + faultyMax;
  const isExpired = unexpired < lines.length && votesMax < fleet.quorum;
  return { ...(change && { change }), ...(isExpired && { isExpired }) };
}

const timeOf = ({ seen }: SeenEvent): number => medianTimeMs(seen.map(({ timeMs }) => timeMs));
