/** A thief with somebody's login, who repeats that account's requests at every node, from several loopback addresses. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { Agent } from 'undici';
import type { Web } from '../../src/client/platforms/node/fetch.ts';

/** What the default configuration allows one address at one node. */
const PER_SECOND = 10;
const CONNECTIONS = 128;

export interface Recorded {
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: string;
}

/** @returns a `fetch` that adds each request to `into` */
export const recording =
  (fetch: Web['fetch'], into: Recorded[]): Web['fetch'] =>
  (url, init) => {
    const headers = Object.fromEntries(new Headers(init.headers));
    into.push({ path: new URL(url).pathname, headers, body: String(init.body) });
    return fetch(url, init);
  };

export interface Flood {
  readonly requests: readonly Recorded[];
  /** Of the nodes. */
  readonly urls: readonly string[];
  /** PEM */
  readonly authority: string;
  readonly addresses: number;
  readonly stop: AbortSignal;
}

/** Hangs up when it is stopped. @returns how many requests were answered with status 200 */
export async function flood({ requests, urls, authority, addresses, stop }: Flood): Promise<number> {
  const connect = { secureContext: createSecureContext({ ca: authority }) };
  const agents = Array.from(
    { length: addresses },
    (_, i) => new Agent({ connect, connections: CONNECTIONS, localAddress: `127.0.2.${i + 1}` }),
  );
  let served = 0;
  const send = async (agent: Agent, origin: string, request: Recorded): Promise<void> => {
    const { statusCode, body } = await agent.request({ origin, method: 'POST', ...request });
    await body.dump();
    if (statusCode === 200) served += 1;
  };
  const repeat = async (agent: Agent, url: string): Promise<void> => {
    for (let sent = 0; !stop.aborted; sent += 1) {
      // Nodes close connections of a flood.
      send(agent, new URL(url).origin, requests[sent % requests.length] as Recorded).catch(() => undefined);
      await sleep(1000 / PER_SECOND);
    }
  };
  await Promise.all(agents.flatMap((agent) => urls.map((url) => repeat(agent, url))));
  await Promise.all(agents.map((agent) => agent.destroy()));
  return served;
}
