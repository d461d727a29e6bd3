/** Every route of the public listener has a rate limit, and a load balancer's health checks pass it. */
import { pino } from 'pino';
import { Agent, request } from 'undici';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startPublicListener } from '../../../../src/node/server/http/public-listener.ts';
import { createMetrics } from '../../../../src/node/server/monitoring/request-metrics.ts';
import { Admission } from '../../../../src/node/server/overload/admission.ts';
import { calm } from './calm.ts';
import { credentialsOf, newFleet, unpublished, vaultOf } from './fleet.ts';
import { newIssuer, verifierWith } from './passes.ts';

const agent = new Agent({ connect: { rejectUnauthorized: false } });
afterAll(() => agent.close());

/** @returns its URL */
async function serveBehindProxy(): Promise<string> {
  const { fleet, nodes } = newFleet();
  const token = { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 } as const;
  const admission = new Admission(60_000);
  const listener = await startPublicListener(
    {
      ...calm,
      vault: vaultOf(fleet, nodes[0]!, {}),
      accessTokens: verifierWith((await newIssuer()).jwks, fleet.namespace),
      token,
      publication: unpublished,
      entryLine: '{}',
      limitTenant: async () => undefined,
      admission,
    },
    {
      address: { host: '127.0.0.1', port: 0 },
      credentials: await credentialsOf(nodes[0]!),
      logger: pino({ level: 'silent' }),
      origins: [],
      proxies: ['127.0.0.1'],
      requestsPerMinute: 60,
      connectionsMax: 20,
      connectionsPerAddressMax: 20,
      requestLimitMs: 60_000,
      meter: createMetrics(() => token, admission),
    },
  );
  onTestFinished(() => listener.close(100));
  return `https://127.0.0.1:${listener.address.port}`;
}

test.each([
  ['GET', '/openapi.json'],
  ['GET', '/unknown'],
  ['OPTIONS', '/v1/status'],
  ['GET', '/ready'],
  ['GET', '/health'],
] as const)(
  "an address's 601st %s %s is refused, but a proxy's health check never is",
  async (method, path) => {
    const at = await serveBehindProxy();
    const statusOf = async (headers: Record<string, string>, asked: string = path, how: string = method) => {
      const { statusCode, body } = await request(`${at}${asked}`, {
        method: how,
        headers,
        dispatcher: agent,
      });
      await body.dump();
      return statusCode;
    };
    const isCheck = ['/ready', '/health'].includes(path);
    for (const headers of [{ 'x-forwarded-for': '192.0.2.1' }, ...(isCheck ? [{}] : [])]) {
      for (let i = 0; i < 600; i += 1) expect(await statusOf(headers)).not.toBe(429);
      expect((await statusOf(headers)) === 429).toBe('x-forwarded-for' in headers);
    }
    expect(await statusOf({ 'x-forwarded-for': '192.0.2.1' }, '/v1/fleet', 'GET')).toBe(200);
  },
);
