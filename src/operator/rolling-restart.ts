/**
 * Changes the nodes of a fleet one at a time. If two nodes are unavailable at once, the fleet can lose the records
 * with which it detects a rollback of a third (docs/spec/protocol.md, "Rollback"). So a node is changed only while
 * all others vote, and the next one only when this one votes again.
 * Nothing is stored between runs: after an interruption, the nodes' own answers show how far it got.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HttpClient } from '#platform/http';
import { fail } from '#protocol/base';
import type { EntryFleet, EntryNode } from '#protocol/fleet';
import { answersToRejoin } from '#protocol/member';
import { isAbsent } from '#protocol/spares';
import { fetchReadiness } from './clients/readiness.ts';

const POLL_MS = 500;

export interface RollingRestartOptions {
  /** The names of the nodes to change, in order. By default all. */
  readonly only: readonly string[] | undefined;
  readonly client: HttpClient;
  /** How long to wait for a node to vote. */
  readonly waitMs: number;
  /** Changes one node, and resolves when that is done. */
  readonly change: (name: string) => Promise<void>;
  readonly say: (line: string) => void;
}

/**
 * Changes the nodes one at a time.
 * @returns the names of the changed nodes
 * @throws `unreachable` naming the node that does not vote
 */
export async function rollingRestart(
  listed: EntryFleet,
  options: RollingRestartOptions,
): Promise<readonly string[]> {
  const { only, client, change, say } = options;
  const { fleet, nodes } = listed;
  const present = nodes.filter((node) => !isAbsent(listed, node));
  const needed = listed.rejoinAnswers ?? answersToRejoin(fleet);
  // A restarted node votes again only after `needed` other nodes have reported the last known state of its token.
  if (present.length - 1 < needed)
    fail(
      'not-allowed',
      'too few other nodes are left to vouch for one that restarts: leave this fleet for a new one first',
      {
        others: present.length - 1,
        needed,
      },
    );
  const wanted = only?.map(
    (name) =>
      present.find((node) => node.name === name) ??
      fail('missing', 'the entry names no such node, or lists it as absent', { name }),
  );
  for (const node of await nonVotingFirst(wanted ?? present, client)) {
    for (const other of present)
      if (other !== node) await waitUntilVoting(other, options, `${node.name} is left alone until then`);
    say(`${node.name}: all others vote. Changing it`);
    await change(node.name);
    const runs = await waitUntilVoting(node, options, 'the other nodes are left alone until then');
    say(`${node.name}: votes again, and says that it runs ${runs}`);
  }
  return (wanted ?? present).map(({ name }) => name);
}

/**
 * Moves the nodes that do not vote to the front. An interrupted run may have left one, and no other node may
 * be changed before it is back.
 */
async function nonVotingFirst(
  nodes: readonly EntryNode[],
  client: HttpClient,
): Promise<readonly EntryNode[]> {
  const states = await Promise.all(
    nodes.map(async (node) => ({ node, votes: 'runs' in (await stateOf(node, client)) })),
  );
  return states.toSorted((a, b) => Number(a.votes) - Number(b.votes)).map(({ node }) => node);
}

type State = { readonly runs: string } | { readonly why: string };

async function stateOf({ url }: EntryNode, client: HttpClient): Promise<State> {
  try {
    const {
      ready,
      membership = 'not a node',
      measurement = 'nothing known',
    } = await fetchReadiness(new URL('/ready', url).href, client);
    return ready
      ? { runs: measurement }
      : { why: membership === 'voting' ? 'it does not reach enough others, or its token' : membership };
  } catch (error) {
    return { why: `it does not answer: ${(error as Error).message}` };
  }
}

/**
 * Waits until the node votes again.
 * @returns the measurement that the node reports
 */
async function waitUntilVoting(
  node: EntryNode,
  { client, waitMs, say }: RollingRestartOptions,
  meanwhile: string,
): Promise<string> {
  const beganMs = performance.now();
  let isReported = false;
  for (;;) {
    const state = await stateOf(node, client);
    if ('runs' in state) return state.runs;
    if (performance.now() - beganMs > waitMs)
      fail('unreachable', `${node.name} does not vote: ${state.why}. ${meanwhile}`, { url: node.url });
    if (!isReported) say(`waiting for ${node.name} to vote (${state.why}): ${meanwhile}`);
    isReported = true;
    await sleep(POLL_MS);
  }
}
