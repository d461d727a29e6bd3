/**
 * What clients can ask over real TLS, and what is refused before it reaches the vault. No secret gets into
 * the trace.
 */

import { connect as connectPlain } from 'node:net';
import { connect } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { pino } from 'pino';
import { Agent, request } from 'undici';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { CoordinatorPort } from '../../../../src/node/core/member/ports.ts';
import type { Health, TokenHealth } from '../../../../src/node/server/http/ports.ts';
import { publicApp, startPublicListener } from '../../../../src/node/server/http/public-listener.ts';
import { operatorPages } from '../../../../src/node/server/monitoring/metrics.ts';
import { createMetrics } from '../../../../src/node/server/monitoring/request-metrics.ts';
import { Admission } from '../../../../src/node/server/overload/admission.ts';
import { makeTlsCertificates } from '../../../../src/operator/local/certificates.ts';
import type { Listener } from '../../../../src/platform/http/listen.ts';
import { servePages } from '../../../../src/platform/http/metrics.ts';
import { type Id, NO_ID, toBase64url } from '../../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../../src/protocol/base/errors.ts';
import {
  ACCEPTS_CHAINS,
  envelope,
  publicOperations,
  requests,
} from '../../../../src/protocol/codec/client-api.ts';
import { decodeJson, encodeJson } from '../../../../src/protocol/codec/json.ts';
import { openApi } from '../../../../src/protocol/codec/openapi.ts';
import { CHECKED_BYTES } from '../../../../src/protocol/oprf/checked.ts';
import { PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { SuccessorKeys } from '../../../../src/protocol/statements/successor-keys.ts';
import { calm } from './calm.ts';
import { newFleet, newPair, type TestNode, unpublished, vaultOf } from './fleet.ts';
import { claims, newClientKey, newIssuer, verifierWith } from './passes.ts';

const { fleet, nodes } = newFleet();
const [one, two] = nodes as [TestNode, TestNode];
const issuer = await newIssuer();
const clientKey = newClientKey();
const accessToken = await issuer.sign(claims(clientKey, Date.now()));
const statement = { bytes: Uint8Array.of(1, 2), signature: new Uint8Array(64) };
const activeRegistration = { registration: Uint8Array.of(9), votes: [statement], activation: statement };
const reply = {
  said: [{ node: one.id, signed: statement }],
  refused: [{ node: two.id, refusal: { refused: 'locked', message: 'no' } as const }],
};
const caller = { place: { tenant: 'example', method: PASSCODE }, clientKey };

const tls = newPair();
const certificates = await makeTlsCertificates(
  [{ name: 'one', tlsKey: tls.publicKey }],
  Date.now() - 60_000,
  Date.now() + 3_600_000,
);
const credentials = {
  current: () => ({
    cert: certificates.servers.get('one')!,
    key: tls.privateKey.export({ format: 'pem', type: 'pkcs8' }),
  }),
  onRenewal: () => undefined,
};
const agent = new Agent({ connect: { ca: certificates.authority } });

const calls: { operation: string; asked: unknown }[] = [];
const record =
  <T>(operation: string, outcome: T) =>
  (asked: unknown) => {
    calls.push({ operation, asked });
    return Promise.resolve(outcome);
  };
const clients = {
  status: record('status', { ...reply, activeRegistration }),
  register: record('register', reply),
  activate: record('activate', reply),
  attempt: record('attempt', { ...reply, votes: [statement] }),
  confirm: (asked: unknown) => {
    calls.push({ operation: 'confirm', asked });
    return Promise.reject(new HoldfastError('not-signed', 'the signature does not verify', { got: 1 }));
  },
  cancel: (place: unknown) => record('cancel', { storedBy: [one.id], refused: reply.refused })(place),
  events: () => Promise.reject(new Error(`a bug that would print ${accessToken}`)),
} as unknown as CoordinatorPort;

const trace: string[] = [];
const logger = pino({ level: 'trace' }, { write: (line: string) => void trace.push(line) });
const accessTokens = verifierWith(issuer.jwks, fleet.namespace);
let health: Health = {
  membership: 'voting',
  sequence: 7n,
  hasRoom: true,
  measurement: NO_ID,
  peers: [{ node: two.id, heardMs: Date.now() }],
  store: true,
  isFull: false,
  waiting: 0,
  happened: new Map([['guess', 2]]),
  slots: 3,
  due: 0,
};
let token: TokenHealth = { state: 'up', failing: undefined, calls: 0, waiting: 0, spentMs: 0 };
let stopping = false;
let trouble: string | undefined;
const aheadMs = new Map<Id, number>();
const limited: string[] = [];
const digest = 'ab'.repeat(32) as Id;
const publication = {
  ...unpublished,
  served: { text: '{"type":"holdfast/bundle/v1"}', digest, freshUntilMs: 4e12 },
};
const vault = vaultOf(fleet, one, {}, { clients, health: async () => health });
const certificate = { ...calm.surroundings.certificate };
let deaf: string | undefined;
const parts = {
  ...calm,
  surroundings: { ...calm.surroundings, certificate },
  vault,
  accessTokens,
  limitTenant: async (name: string) => void limited.push(name),
  admission: new Admission(60_000),
  tenants: {
    accountServices: () => [{ issuer: 'https://accounts.example.org', trouble, fetchedMs: 5000 }],
    notices: () => [{ tenant: 'example', waiting: 4, lost: 1, trouble }],
  },
  entryLine: '{"type":"holdfast/fleet-bundle/v1"}',
  publication,
  get token() {
    return token;
  },
  stopping: () => stopping,
  deaf: () => deaf,
  clocks: { aheadMs },
};
const options = {
  address: { host: '127.0.0.1', port: 0 },
  credentials,
  origins: ['https://app.example.org'],
  proxies: [],
  requestsPerMinute: 60,
  connectionsMax: 20,
  connectionsPerAddressMax: 20,
  requestLimitMs: 60_000,
  logger,
};

const open: { close(deadlineMs: number): Promise<unknown> }[] = [];
afterAll(async () => {
  await agent.close();
  await Promise.all(open.map((it) => it.close(100)));
});
const serve = async (change: Partial<typeof options> = {}): Promise<Listener> => {
  const listener = await startPublicListener(parts, {
    ...options,
    ...change,
    meter: createMetrics(() => token, new Admission(60_000)),
  });
  open.push(listener);
  return listener;
};

let base = '';
beforeAll(async () => {
  base = `https://127.0.0.1:${(await serve({ requestsPerMinute: 1000 })).address.port}`;
});

const element = new Uint8Array(CHECKED_BYTES).fill(3);
const bodies = {
  status: { request: statement },
  register: { request: statement, registration: Uint8Array.of(1) },
  activate: { activeRegistration },
  attempt: { request: statement, element },
  confirm: { confirmed: { confirm: statement, votes: [statement] } },
  cancel: { cancelled: { by: { tenant: 'example', account: one.id, method: PASSCODE }, cancel: statement } },
  events: { request: statement },
};
const spell = (operation: keyof typeof bodies) =>
  JSON.stringify(
    encodeJson<unknown>(requests[operation], { method: PASSCODE, clientKey, ...bodies[operation] }),
  );

const attemptOn = (element: Uint8Array) =>
  JSON.stringify({ ...JSON.parse(spell('attempt')), element: toBase64url(element) });

async function post(path: string, body: string | Buffer, headers: Record<string, string> = {}, at = base) {
  const sent = { 'content-type': 'application/json', authorization: `Bearer ${accessToken}`, ...headers };
  const response = await request(`${at}${path}`, { method: 'POST', body, headers: sent, dispatcher: agent });
  return {
    status: response.statusCode,
    headers: response.headers,
    body: (await response.body.json()) as {
      error?: { code: string; message: string; next: string; evidence: object };
    },
  };
}
const get = async (path: string, headers = {}, at = base) => {
  const response = await request(`${at}${path}`, { headers, dispatcher: agent });
  return { status: response.statusCode, headers: response.headers, text: await response.body.text() };
};

test('an overloaded listener refuses a guess before it reaches the vault, but still passes on a confirmation', async () => {
  const admission = new Admission(2);
  const done = Promise.withResolvers<void>();
  const busy = Array.from({ length: 2 * admission.limit }, (_, i) =>
    admission.run(
      { tenant: 'example', account: `${i}` as Id, stage: 'continuing' },
      () => undefined,
      () => done.promise,
      () => false,
    ),
  );
  const meter = createMetrics(() => token, admission);
  const listener = await startPublicListener({ ...parts, admission }, { ...options, meter });
  open.push(listener);
  const at = `https://127.0.0.1:${listener.address.port}`;
  const before = calls.length;
  expect(await post('/v1/attempt', spell('attempt'), {}, at)).toMatchObject({
    status: 503,
    headers: { 'retry-after': '2' },
    body: { error: { code: 'overloaded' } },
  });
  await post('/v1/confirm', spell('confirm'), {}, at);
  expect(calls.splice(before).map(({ operation }) => operation)).toEqual(['confirm']);
  expect(await meter.registry.metrics()).toContain('holdfast_requests_shed_total{stage="continuing"} 1');
  done.resolve();
  await Promise.all(busy);
  expect(await post('/v1/attempt', spell('attempt'), {}, at)).toMatchObject({ status: 200 });
  calls.splice(before);
  expect(limited.splice(0)).toEqual(['example', 'example', 'example']);
});

test('the listener sheds a status request before checking its access token, and logs no more than for any request', async () => {
  const admission = new Admission(60_000);
  const check = vi.fn(accessTokens.check);
  const meter = createMetrics(() => token, admission);
  const listener = await startPublicListener(
    { ...parts, admission, accessTokens: { check } },
    { ...options, meter },
  );
  open.push(listener);
  const send = (operation: 'status' | 'attempt') =>
    post(`/v1/${operation}`, spell(operation), {}, `https://127.0.0.1:${listener.address.port}`);
  await send('status');
  admission.requireRoom = () => {
    throw new HoldfastError('overloaded', 'full', { secondsLeft: 2 });
  };
  const logged = trace.length;
  expect(await send('status')).toMatchObject({ status: 503, headers: { 'retry-after': '2' } });
  expect(check).toHaveBeenCalledTimes(1);
  expect(await send('attempt')).toMatchObject({ status: 200 });
  expect(new Set(trace.slice(logged).map((line) => JSON.parse(line).level))).toEqual(new Set([20]));
  calls.length = limited.length = 0;
});

describe('the public listener', () => {
  test('passes on a status request, and returns the active registration', async () => {
    const { status, body } = await post('/v1/status', spell('status'));
    expect([status, decodeJson(envelope, body, 'the answer')]).toEqual([
      200,
      { ...reply, activeRegistration },
    ]);
    expect(calls.at(-1)).toMatchObject({ operation: 'status', asked: { request: statement, caller } });
  });

  test('passes on a guess, and returns its votes', async () => {
    const { body } = await post('/v1/attempt', spell('attempt'));
    expect(decodeJson(envelope, body, 'the answer')).toEqual({ ...reply, votes: [statement] });
    expect(calls.at(-1)).toMatchObject({ operation: 'attempt', asked: { element, caller } });
  });

  test('adds the bundle to a status only if the client’s holdfast-bundle header names another one or none', async () => {
    const bundleFor = async (headers: Record<string, string>) => {
      const { status, body } = await post('/v1/status', spell('status'), headers);
      return status === 200 ? decodeJson(envelope, body, 'the answer').bundle : body.error?.code;
    };
    const { text } = publication.served;
    expect(await bundleFor({ 'holdfast-bundle': NO_ID })).toBe(text);
    expect(await bundleFor({ 'holdfast-bundle': 'cd'.repeat(32) })).toBe(text);
    expect(await bundleFor({ 'holdfast-bundle': digest })).toBeUndefined();
    expect(await bundleFor({})).toBeUndefined();
    const before = calls.length;
    expect(await bundleFor({ 'holdfast-bundle': digest.toUpperCase() })).toBe('malformed');
    expect(calls).toHaveLength(before);
  });

  test('passes on activate and cancel requests', async () => {
    expect(decodeJson(envelope, (await post('/v1/activate', spell('activate'))).body, 'the answer')).toEqual(
      reply,
    );
    const { body } = await post('/v1/cancel', spell('cancel'));
    expect(decodeJson(envelope, body, 'the answer')).toEqual({
      said: [],
      refused: reply.refused,
      stands: [one.id],
    });
    expect(calls.at(-1)).toMatchObject({ operation: 'cancel', asked: caller.place });
  });

  test('refuses a malformed registration with status 400', async () => {
    const { status, body } = await post('/v1/register', spell('register'));
    expect([status, body.error?.code]).toEqual([400, 'malformed']);
  });

  test('returns an error’s code, message and evidence, with advice on what to do next', async () => {
    const { status, body } = await post('/v1/confirm', spell('confirm'));
    expect(status).toBe(401);
    expect(body.error).toEqual({
      code: 'not-signed',
      message: 'the signature does not verify',
      evidence: { got: 1 },
      next: expect.stringMatching(/Sign/),
    });
  });

  test('answers an unexpected exception with status 500, without leaking the access token', async () => {
    const { status, body } = await post('/v1/events', spell('events'));
    expect([status, body.error?.code, JSON.stringify(body).includes(accessToken)]).toEqual([
      500,
      'alarm',
      false,
    ]);
  });
});

describe('the listener refuses, before the vault is asked,', () => {
  const refused = async (
    expected: readonly [number, string],
    path: string,
    body: string | Buffer,
    headers = {},
  ) => {
    const before = calls.length;
    const { status, body: answer } = await post(path, body, headers);
    expect([status, answer.error?.code]).toEqual(expected);
    expect(calls.length).toBe(before);
  };

  test('a request without an access token, with a forged one, or with one for another client key', async () => {
    await refused([401, 'pass-refused'], '/v1/status', spell('status'), { authorization: '' });
    await refused([401, 'pass-refused'], '/v1/status', spell('status'), {
      authorization: `Basic ${accessToken}`,
    });
    await refused([401, 'pass-refused'], '/v1/status', spell('status'), {
      authorization: `Bearer ${'x'.repeat(5000)}`,
    });
    const forged = await (await newIssuer()).sign(claims(clientKey, Date.now()));
    await refused([401, 'pass-refused'], '/v1/status', spell('status'), {
      authorization: `Bearer ${forged}`,
    });
    const others = await issuer.sign(claims(newClientKey(), Date.now()));
    await refused([401, 'pass-refused'], '/v1/status', spell('status'), {
      authorization: `Bearer ${others}`,
    });
  });

  test('a body that is not JSON in the documented format', async () => {
    await refused([400, 'malformed'], '/v1/status', '{');
    await refused([400, 'malformed'], '/v1/status', '{}');
    await refused([400, 'malformed'], '/v1/status', spell('status'), { 'content-type': 'text/plain' });
    await refused(
      [400, 'malformed'],
      '/v1/attempt',
      spell('attempt').replaceAll(toBase64url(clientKey), 'AA'),
    );
    for (const bytes of [clientKey, element.subarray(1)])
      await refused([400, 'malformed'], '/v1/attempt', attemptOn(bytes));
    await refused([400, 'malformed'], '/v1/status', gzipSync(spell('status')), {
      'content-encoding': 'gzip',
    });
    await refused([413, 'too-large'], '/v1/status', JSON.stringify({ x: 'x'.repeat(70_000) }));
    await refused([404, 'not-found'], '/v1/nothing', '{}');
    await refused([404, 'not-found'], '/peer/v1/ask', '{}');
  });

  test('more requests than one address may send in a minute', async () => {
    const slow = `https://127.0.0.1:${(await serve({ requestsPerMinute: 2 })).address.port}`;
    const forwarded = (i: number) => ({ 'x-forwarded-for': `192.0.2.${i}` });
    const statuses: number[] = [];
    for (const i of [1, 2, 3])
      statuses.push((await post('/v1/status', spell('status'), forwarded(i), slow)).status);
    expect(statuses).toEqual([200, 200, 429]);
    expect((await get('/health', {}, slow)).status).toBe(200);
  });

  test('a request that never ends, and plain HTTP', async () => {
    // The TLS handshake has the same limit.
    const { port } = (await serve({ requestLimitMs: 3_000 })).address;
    const socket = connect({ host: '127.0.0.1', port, ca: certificates.authority });
    socket.write(
      'POST /v1/status HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 10\r\n\r\n{',
    );
    let answer = '';
    socket.on('data', (chunk) => {
      answer += chunk;
    });
    await new Promise((resolve) => socket.once('close', resolve));
    expect(answer).toMatch(/^HTTP\/1.1 (401|408)/);
    const plain = connectPlain(port, '127.0.0.1', () => plain.write('GET /health HTTP/1.1\r\n\r\n'));
    let spoken = '';
    plain.on('data', (chunk) => {
      spoken += chunk;
    });
    await new Promise((resolve) => plain.once('close', resolve));
    expect(spoken).not.toMatch(/200/);
  });
});

describe('anybody may read', () => {
  test('the fleet entry, as its exact line of JSON', async () => {
    expect((await get('/v1/fleet')).text).toBe(parts.entryLine);
  });

  test('whether the node runs and is ready', async () => {
    health = { ...health, peers: [{ node: two.id, heardMs: Date.now() }] };
    expect(await get('/health')).toMatchObject({
      status: 200,
      text: '{"alive":true}',
      headers: { 'cache-control': 'no-store' },
    });
    expect(await get('/ready')).toMatchObject({ status: 200, text: expect.stringContaining('"ready":true') });
    stopping = true;
    expect(await get('/ready')).toMatchObject({
      status: 503,
      text: expect.stringContaining('"stopping":true'),
    });
    stopping = false;
    for (const id of [two.id, NO_ID]) aheadMs.set(id, -190_000);
    expect(await get('/ready')).toMatchObject({
      status: 200,
      text: expect.stringContaining('"clock-differs"'),
    });
    aheadMs.set(NO_ID, 0);
    expect((await get('/ready')).text).not.toContain('clock-differs');
    publication.served.freshUntilMs = Date.now() + 86_400_000;
    expect(await get('/ready')).toMatchObject({ status: 200, text: expect.stringContaining('"bundle-old"') });
    publication.served.freshUntilMs = 4e12;
    deaf = 'the TLS handshake was broken off';
    expect(await get('/ready')).toMatchObject({ status: 503, text: expect.stringContaining('"deaf"') });
    deaf = undefined;
    const { endsMs, lifeMs } = certificate;
    Object.assign(certificate, { endsMs: Date.now() + 9_000, lifeMs: 100_000 });
    expect(await get('/ready')).toMatchObject({
      status: 200,
      text: expect.stringContaining('"certificate-ends"'),
    });
    certificate.endsMs = Date.now() - 1;
    expect(await get('/ready')).toMatchObject({
      status: 503,
      text: expect.stringContaining('"certificate-expired"'),
    });
    // A proxy in front shows people its own.
    certificate.isShown = false;
    expect((await get('/ready')).status).toBe(200);
    Object.assign(certificate, { endsMs, lifeMs, isShown: true });
    const day = 86_400_000;
    health = { ...health, startLostMs: Date.now() - day / 2 };
    expect(await get('/ready')).toMatchObject({ status: 200, text: expect.stringContaining('"start-lost"') });
    health = { ...health, startLostMs: Date.now() - day - 1 };
    expect((await get('/ready')).text).not.toContain('start-lost');
    health = { ...health, peers: [{ node: two.id, heardMs: Date.now() - 60_000 }] };
    expect(await get('/ready')).toMatchObject({ status: 503, text: expect.stringContaining('"inReach":1') });
    health = { ...health, peers: [{ node: two.id, heardMs: Date.now() }], membership: 'quarantined' };
    expect(await get('/ready')).toMatchObject({ status: 503, text: expect.stringContaining('quarantined') });
    health = { ...health, membership: 'voting', forked: [two.id] };
    expect(await get('/ready')).toMatchObject({
      status: 200,
      text: expect.stringContaining('"chain-forked"'),
    });
    health = { ...health, forked: [], lostShares: 1 };
    expect(await get('/ready')).toMatchObject({
      status: 503,
      text: expect.stringContaining('"shares-lost"'),
    });
    health = { ...health, lostKeys: 1, lostRecords: 1 };
    expect(await get('/ready')).toMatchObject({
      status: 200,
      text: expect.stringContaining('"shares-lost"'),
    });
    health = { ...health, lostShares: 0, lostKeys: 0, recordsToFetch: 1 };
    expect(await get('/ready')).toMatchObject({ status: 503, text: expect.stringContaining('"healing"') });
    health = { ...health, lostRecords: 0, recordsToFetch: 0 };
    token = { ...token, state: 'dead' };
    expect([(await get('/health')).status, (await get('/ready')).status]).toEqual([503, 503]);
    const failing = { call: 'C_Sign', returned: '0x30' };
    token = { ...token, state: 'up', failing };
    expect(JSON.parse((await get('/ready')).text)).toMatchObject({ ready: false, token: false, failing });
    token = { ...token, failing: undefined };
  });

  test('which services of its tenants are unavailable, while the node keeps serving users', async () => {
    trouble = 'it answers with status 500';
    expect(JSON.parse((await get('/ready')).text)).toMatchObject({
      ready: true,
      // Strangers learn neither names nor numbers.
      troubles: ['account-service-away', 'notices-wait', 'notice-lost'],
    });
    trouble = undefined;
  });

  test('from pages of configured origins only', async () => {
    const allowed = (origin: string) =>
      get('/health', { origin }).then(({ headers }) => headers['access-control-allow-origin']);
    expect(await allowed('https://app.example.org')).toBe('https://app.example.org');
    expect(await allowed('https://elsewhere.example.org')).toBeUndefined();
  });

  test('the metrics, on a listener of their own', async () => {
    const metrics = await servePages(
      operatorPages(
        createMetrics(() => token, new Admission(60_000)),
        parts,
      ),
      {
        host: '127.0.0.1',
        port: 0,
      },
    );
    open.push(metrics);
    const at = `http://127.0.0.1:${metrics.address.port}`;
    expect((await get('/ready', {}, at)).text).toContain('notice-lost: 1 for example');
    const { text } = await get('/metrics', {}, at);
    expect(text).toMatch(/holdfast_membership{membership="voting"} 1/);
    expect(text).toMatch(/holdfast_slots 3/);
    expect(text).toMatch(/holdfast_issuer_keys_timestamp_seconds{issuer="https:..accounts.example.org"} 5/);
    expect(text).toMatch(/holdfast_account_service_up{issuer="https:..accounts.example.org"} 1/);
    expect(text).toMatch(/holdfast_notices_waiting{tenant="example"} 4/);
    expect(text).toMatch(/holdfast_notices_lost_total{tenant="example"} 1/);
    expect(text).toMatch(/holdfast_events_total{kind="guess"} 2/);
    expect(JSON.parse((await get('/ready', {}, at)).text)).toMatchObject({ ready: true });
    health = { ...health, peers: [{ node: two.id, heardMs: Date.now(), behind: 7 }] };
    expect(JSON.parse((await get('/behind', {}, at)).text)).toEqual([
      { name: parts.names.get(two.id) ?? two.id, changes: 7 },
    ]);
    expect((await get('/', {}, at)).status).toBe(404);
    expect((await get('/metrics')).status).toBe(404);
  });
});

test('once an HSM token was replaced, a client too old to verify replacement tokens is told to update', async () => {
  const fleet = { ...vault.fleet, successors: new SuccessorKeys() };
  const listener = await startPublicListener(
    { ...parts, vault: { ...vault, fleet } },
    { ...options, meter: createMetrics(() => token, new Admission(60_000)) },
  );
  open.push(listener);
  const ask = (operation: 'status' | 'attempt', accept: string) =>
    post(`/v1/${operation}`, spell(operation), { accept }, `https://127.0.0.1:${listener.address.port}`);
  expect((await ask('status', '*/*')).status).toBe(200);

  fleet.successors.noteInForce(one.id, 1);
  for (const operation of ['status', 'attempt'] as const) {
    expect((await ask(operation, ACCEPTS_CHAINS)).status).toBe(200);
    expect((await ask(operation, '*/*')).body).toMatchObject({
      error: { code: 'malformed', message: expect.stringContaining('update Holdfast') },
    });
  }
});

describe('the description of the API', () => {
  const document = openApi() as { paths: Record<string, Record<string, unknown>> };

  test('is the published one', async () => {
    expect((await get('/openapi.json')).text).toBe(JSON.stringify(document));
    await expect(`${JSON.stringify(document, undefined, 2)}\n`).toMatchFileSnapshot(
      '../../../../docs/openapi.json',
    );
  });

  test('names exactly the routes that exist', () => {
    const app = publicApp(parts, { ...options, meter: createMetrics(() => token, new Admission(60_000)) });
    const layers = app.router.stack.flatMap(({ route }) => (route === undefined ? [] : [route]));
    const real = layers.flatMap((route) => route.stack.map(({ method }) => `${method} ${route.path}`));
    const described = Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method} ${path}`),
    );
    expect([...new Set(real)].sort()).toEqual(described.sort());
    expect(publicOperations.every((operation) => described.includes(`post /v1/${operation}`))).toBe(true);
  });
});

test('the log contains nothing of a request but its path and outcome', () => {
  const lines = trace.join('');
  expect(lines).toContain('/v1/status');
  expect(lines).toContain('not-signed');
  for (const secret of [
    accessToken,
    accessToken.split('.')[1]!.slice(0, 30),
    toBase64url(clientKey),
    'AQI',
    'authorization',
  ])
    expect(lines).not.toContain(secret);
});
