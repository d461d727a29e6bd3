/**
 * Asks every node of an entry for a signed statement over a fresh nonce (`GET /v1/live`). The statement must
 * be signed with the node's identity key from the entry, name this entry, and name code that the entry
 * permits. The nonce prevents the replay of an old answer.
 */

import { nodeStatement } from '#protocol/api';
import { equalBytes, HoldfastError, type Id, NO_ID, type Random, toHex } from '#protocol/base';
import {
  type EntryFleet,
  type EntryNode,
  type FleetEntry,
  type FleetNode,
  nodeOf,
  reviveEntry,
} from '#protocol/fleet';
import * as v from '#protocol/schema';
import { isAbsent, replacementsOf, tokensOf } from '#protocol/spares';
import { followChain, type Message, type Verify } from '#protocol/statements';
import { signingFleets } from '#protocol/trust';
import { verifyNodeStatement } from '#protocol/votes';
import { auditImage } from './attestation.ts';
import { type Finding, finding } from './report.ts';

/** Options of `auditLive`. */
export interface LiveOptions {
  /** Returns the body of an answer. @throws if there is none, or it is too long */
  readonly fetchText: (url: string) => Promise<string>;
  /** As `fetchText`, for the agent of an appliance, whose certificate is self-signed. */
  readonly fetchFromAgent?: (url: string) => Promise<string>;
  readonly random: Random;
  readonly verify: Verify;
  /** Accepts nodes that run unmeasured code. Set it only for development fleets. */
  readonly allowSimulated: boolean;
  /**
   * Digests of entries before this one. A node that still serves one of them gets the result `noted`, not `bad`.
   */
  readonly earlier?: readonly Id[];
}

type Live = Message<'node/live'>;

/**
 * Asks every node of an entry what code it runs and which entry it serves.
 * @param entry a verified fleet entry
 * @param options how to fetch, make nonces and verify, and whether unmeasured code is accepted
 * @returns one finding for each node, also for those that do not answer, and a second one for an appliance
 * @throws nothing: an unreachable node or a wrong answer gives a finding
 * @example
 * const findings = await auditLive(entry, { fetchText, random, verify: verifyP256, allowSimulated: false });
 */
export async function auditLive(entry: FleetEntry, options: LiveOptions): Promise<readonly Finding[]> {
  const targets = signingFleets(reviveEntry(entry)).flatMap((fleet) =>
    fleet.nodes.map((node) => ({ fleet, node })),
  );
  const asked = targets.flatMap(({ fleet, node }) => [
    auditNode(entry, fleet, node, options),
    auditImage(fleet, node, options),
  ]);
  return (await Promise.all(asked)).flat();
}

async function auditNode(
  entry: FleetEntry,
  fleet: EntryFleet,
  node: EntryNode,
  options: LiveOptions,
): Promise<readonly Finding[]> {
  const name = `live ${node.name}`;
  const nonce = options.random(32);
  let text: string;
  try {
    text = await options.fetchText(`${node.url.replace(/\/$/, '')}/v1/live?nonce=${toHex(nonce)}`);
  } catch (error) {
    const evidence = { url: node.url, why: error instanceof Error ? error.message : 'unknown' };
    return !isAbsent(fleet, node)
      ? [finding(name, 'unknown', 'The node could not be asked.', evidence)]
      : [finding(name, 'noted', 'The node does not answer, and the entry says that it is absent.', evidence)];
  }
  try {
    const { live, incarnation } = verifyLive(text, fleet, node, nonce, options.verify);
    const found = assess(name, live, entry, fleet, options);
    // An answer signed by the spare is only `noted`: the entry names that spare, and the node's own token certified
    // it.
    if (incarnation === replacementsOf(fleet, node) || !['good', 'noted'].includes(found.result))
      return [found];
    const message = `${found.message} Its spare has taken over, which the next entry should record.`;
    return [finding(name, 'noted', message, found.evidence)];
  } catch (error) {
    if (!(error instanceof HoldfastError) && !(error instanceof SyntaxError)) throw error;
    const why = error instanceof HoldfastError ? error.message : 'it is not as documented';
    return [
      finding(
        name,
        'bad',
        `The node's answer does not verify under the identity key that the entry gives it: ${why}.`,
        { url: node.url },
      ),
    ];
  }
}

/** @throws `malformed`, `wrong-fleet`, `not-signed` */
export function verifyLive(
  text: string,
  listed: EntryFleet,
  node: EntryNode,
  nonce: Uint8Array,
  verify: Verify,
): { live: Live; incarnation: number } {
  const { fleet } = listed;
  const { signed } = v.parse(nodeStatement, JSON.parse(text));
  const live = verifyNodeStatement('node/live', signed, fleet, verify);
  if (live.signer !== node.id) throw new HoldfastError('not-signed', 'another node of the fleet signed it');
  if (!equalBytes(live.nonce, nonce))
    throw new HoldfastError('not-signed', 'it signs a different nonce, so it is a replay of an old answer');
  const key = followChain(fleet, nodeOf(fleet, node.id) as FleetNode, signed.chain, verify);
  const incarnation = tokensOf(listed, node).findIndex(({ identityKey }) => equalBytes(identityKey, key));
  if (incarnation < replacementsOf(listed, node))
    throw new HoldfastError(
      'not-signed',
      'a token signed it that was replaced, or that the entry does not name',
    );
  return { live, incarnation };
}

function assess(
  name: string,
  live: Live,
  entry: FleetEntry,
  { measurements }: EntryFleet,
  { allowSimulated, earlier = [] }: LiveOptions,
): Finding {
  const evidence = { measurement: live.measurement, entry: live.entry };
  const lags = live.entry !== entry.digest;
  if (lags && !earlier.includes(live.entry))
    return finding(name, 'bad', 'The node serves a different entry.', {
      ...evidence,
      expected: entry.digest,
    });
  const permitted: readonly Id[] = measurements.map(({ digest }) => digest);
  const serves = `Just now its token signed that it ${lags ? 'still serves an earlier' : 'serves this'} entry`;
  if (permitted.includes(live.measurement)) {
    const message = `${serves}, and it says that it runs code which the entry permits.`;
    return finding(name, lags ? 'noted' : 'good', message, evidence);
  }
  if (live.measurement === NO_ID && allowSimulated)
    return finding(name, 'noted', `${serves}. It runs code that nobody measured: for development.`, evidence);
  if (permitted.length === 0)
    return finding(
      name,
      'unknown',
      'The entry names no code that this node may run: there is nothing to compare.',
      evidence,
    );
  return finding(name, 'bad', 'The node says that it runs code which the entry does not permit.', evidence);
}

/** The thing that the answers of nodes do not prove. Show it with the findings. */
export const LIVE_PROVES_NOT =
  'that a node reports its own code truthfully: the report reveals drift, and is no attestation.';
