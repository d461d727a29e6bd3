/** What a node answers to the other nodes of its fleet, whether they ask by a request or in a stream. */

import { type Diagnostics, errorResponse } from '#platform/server';
import { decodeText, encodeText } from '#protocol/api';
import { fail, type Id, propertiesOf } from '#protocol/base';
import { type PeerOperation, peerOperations } from '#protocol/peers';
import { type Output, unknown } from '#protocol/schema';
import { decodeMessage } from '#protocol/statements';
import type { AccessTokenVerifier } from '../../core/login/access-token.ts';
import { authenticateCaller } from '../../core/login/request-codec.ts';
import type { PublicationPort, ServicePort } from '../http/ports.ts';
import { bundleFor } from '../http/publication-routes.ts';
import { tokenBucket } from '../overload/token-bucket.ts';
import type { Answer } from './stream/client.ts';

/**
 * The operations that are passed to the core as raw JSON: the frequent calls and the large replies. Decoding
 * and encoding them here would add nothing.
 */
type Forwarded = 'ask' | 'changes';

export interface PeerDependencies {
  readonly accessTokens: AccessTokenVerifier;
  /**
   * Passes the JSON of a call on to the core, and returns that of the reply. The core checks the format and
   * the access token in any case, so the server does not.
   */
  readonly forward: (operation: Forwarded, json: string) => Promise<unknown>;
  readonly publication: Pick<PublicationPort, 'served'>;
  readonly logger: Diagnostics & { readonly debug: Diagnostics['info'] };
}

/** Handles one call of a peer. Errors are returned as answers. */
export type PeerRoutes = (
  peer: Id,
  operation: PeerOperation,
  json: string | Promise<string>,
) => Promise<Answer>;

type Handlers = {
  readonly [Op in Exclude<PeerOperation, Forwarded>]: (
    request: Output<(typeof peerOperations)[Op]['request']>,
    peer: Id,
  ) => Promise<Output<(typeof peerOperations)[Op]['reply']>>;
};

function handlers(
  { member, spares }: ServicePort,
  { accessTokens, publication }: PeerDependencies,
): Handlers {
  return {
    cancel: ({ place, cancelled }) => member.cancel(place, cancelled),
    teach: async ({ proof }) => {
      await member.teach(proof);
      return {};
    },
    proof: async ({ slot }) => {
      const proof = await member.proofOf(slot);
      return proof === undefined ? {} : { proof };
    },
    inventory: async ({ after, limit }) => {
      const { holdings, ...rest } = await member.inventory(after, limit);
      return { holdings: [...holdings], ...rest };
    },
    counters: async ({ hello, page }, peer) =>
      // A peer may send only its own hello. (Attack: a node repeats another's earlier request, so that the
      // other's list is never ready.)
      decodeMessage('node/hello', hello.bytes).signer === peer
        ? member.counters(hello, page)
        : fail('not-allowed', 'a node asks for counters only with its own hello'),
    bundle: async ({ have }) => bundleFor(have, publication),
    spares: async (sent) => {
      spares?.learn(sent.spares, sent.withdrawals);
      return {};
    },
    events: async (body) => member.events(await authenticateCaller(body, accessTokens)),
  };
}

const ANY_JSON = unknown();

export function peerRoutes(port: ServicePort, dependencies: PeerDependencies): PeerRoutes {
  const handle = handlers(port, dependencies) as Record<
    PeerOperation,
    (request: unknown, peer: Id) => Promise<unknown>
  >;
  const checkHelloRate = limitHellos();
  const answerTo = async (peer: Id, operation: PeerOperation, json: string): Promise<string> => {
    if (operation === 'ask' || operation === 'changes') {
      if (propertiesOf(decodeText(ANY_JSON, json, 'the body'))['op'] === 'hello') checkHelloRate(peer);
      return JSON.stringify(await dependencies.forward(operation, json));
    }
    const { request, reply } = peerOperations[operation];
    const body = decodeText<unknown>(request, json, 'the body');
    return encodeText<unknown>(reply, await handle[operation](body, peer));
  };
  return async (peer, operation, json) => {
    const startMs = performance.now();
    try {
      const answer = await answerTo(peer, operation, await json);
      dependencies.logger.debug(
        { operation, ms: Math.round(performance.now() - startMs) },
        'answered a peer',
      );
      return { status: 200, json: answer };
    } catch (thrown) {
      return refusalOf(thrown, dependencies.logger, 'POST', `/peer/v1/${operation}`);
    }
  };
}

export function refusalOf(...error: Parameters<typeof errorResponse>): Answer {
  const { http, body } = errorResponse(...error);
  return { status: http, json: JSON.stringify(body) };
}

// Limits how often one node may say hello, because each answer costs a signature of the token and a write.
// (Attack: a compromised node says hello without end, and no signatures are left for votes.) A node that
// starts says hello a few times only.

const BURST = 8;
const PER_SECOND = 2;

/**
 * @param clock a monotonic clock, in milliseconds
 * @returns a function to call for each hello; it throws `rate-limited` if the node says hello too often
 */
export function limitHellos(clock?: () => number): (node: Id) => void {
  const take = tokenBucket(BURST, PER_SECOND, clock);
  return (node) => {
    if (!take(node))
      fail('rate-limited', `a node says hello at most ${PER_SECOND} times a second`, { secondsLeft: 1 });
  };
}
