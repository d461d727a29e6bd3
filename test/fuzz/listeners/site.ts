/** The node of test/node/one-node.ts behind both of its listeners, with real TLS and real passes. */

import { pino } from 'pino';
import { Agent, request } from 'undici';
import { Coordinator } from '../../../src/node/server/coordinator/coordinator.ts';
import { startPublicListener } from '../../../src/node/server/http/public-listener.ts';
import { createMetrics } from '../../../src/node/server/monitoring/request-metrics.ts';
import { Admission } from '../../../src/node/server/overload/admission.ts';
import { startPeerListener } from '../../../src/node/server/peers/listener.ts';
import { OneNode } from '../../node/one-node.ts';
import { calm } from '../../node/server/http/calm.ts';
import {
  credentialsOf,
  forwardTo,
  newFleet,
  type TestNode,
  unpublished,
  vaultOf,
} from '../../node/server/http/fleet.ts';
import { claims, newIssuer, verifierWith } from '../../node/server/http/passes.ts';

export type Site = Awaited<ReturnType<typeof openSite>>;

/** So long that no limit ends a conversation, however busy the machine is. */
const LONG_MS = 600_000;

export async function openSite() {
  const node = await OneNode.make();
  const { bench } = node;
  // TLS cannot use the identity keys of the bench, so the listeners know the same nodes by real ones.
  const nodes = newFleet().nodes.map((keys, i) => ({ ...keys, id: bench.fleet.nodes[i]!.id }));
  const [peer, , self] = nodes as [TestNode, TestNode, TestNode];
  const fleet = {
    ...bench.fleet,
    nodes: bench.fleet.nodes.map((one, i) => ({ ...one, identityKey: nodes[i]!.identityKey })),
  };
  const limits = { limitMs: LONG_MS, answerLingerMs: LONG_MS, recordLingerMs: LONG_MS };
  const clients = new Coordinator(node.serverParts, node.floor, limits, new AbortController().signal);
  const vault = vaultOf(fleet, self, {}, { member: node.member, clients });
  const issuer = await newIssuer();
  const accessTokens = verifierWith(issuer.jwks, fleet.namespace, () => bench.began.wallMs);
  const errors: string[] = [];
  const logger = pino({ level: 'error' }, { write: (line: string) => void errors.push(line) });
  const token = { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 } as const;
  const address = { host: '127.0.0.1', port: 0 };
  const both = {
    address,
    credentials: await credentialsOf(self),
    logger,
    connectionsMax: 100,
    requestLimitMs: LONG_MS,
  };
  const forClients = await startPublicListener(
    {
      ...calm,
      vault,
      accessTokens,
      token,
      publication: unpublished,
      entryLine: '{}',
      limitTenant: async () => undefined,
      admission: new Admission(60_000),
    },
    {
      ...both,
      origins: [],
      proxies: [],
      requestsPerMinute: 1e9,
      connectionsPerAddressMax: 100,
      meter: createMetrics(() => token, new Admission(60_000)),
    },
  );
  const forPeers = await startPeerListener(vault, {
    ...both,
    accessTokens,
    forward: forwardTo(vault, accessTokens),
    publication: unpublished,
    strangersPerAddressMax: 100,
    handshakeLimitMs: LONG_MS,
  });
  const dispatcher = new Agent({
    connect: { ...(await credentialsOf(peer)).current(), rejectUnauthorized: false, timeout: LONG_MS },
  });
  return {
    node,
    accessTokens,
    /** What the listeners traced as errors. */
    errors,
    accessTokenFor: (subject: string, clientKey: Uint8Array) =>
      issuer.sign(claims(clientKey, bench.began.wallMs, subject)),
    async post(
      path: string,
      accessToken: string,
      body: Uint8Array,
    ): Promise<{ status: number; text: string }> {
      const { port } = (path.startsWith('/peer/') ? forPeers : forClients).address;
      const headers = { 'content-type': 'application/json', authorization: `Bearer ${accessToken}` };
      const response = await request(`https://127.0.0.1:${port}${path}`, {
        method: 'POST',
        headers,
        body,
        dispatcher,
      });
      return { status: response.statusCode, text: await response.body.text() };
    },
    async close(): Promise<void> {
      await dispatcher.close();
      await Promise.all([forClients.close(100), forPeers.close(100)]);
      await node.close();
    },
  };
}
