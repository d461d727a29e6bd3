/**
 * The account service for development. It gives an access token to anybody, under any name. A real deployment has its
 * own login instead, and the nodes only need its public keys. It refuses to run in production.
 *
 *   POST /login {"user", "clientKey": public JWK}    -> {"pass": JWT}
 *   POST /login {"user", "nonce"}                    the same
 *   GET  /login?user=USER&nonce=NONCE                -> the JWT as text, for an app without a JSON library
 *   histories.ts                                      storage for histories
 *   GET  /.well-known/jwks.json                       the public key
 *   openid.ts                                         the same for web pages, by OpenID Connect
 *   notices.ts                                        the nodes' notices about accounts
 *
 * An access token (RFC 7519) is signed with ES256, is valid for 15 minutes, and names the client key by its thumbprint
 * (`cnf.jkt`, RFC 9449, section 6.1).
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import {
  calculateJwkThumbprint,
  exportJWK,
  generateKeyPair,
  importJWK,
  type JWK,
  jwtVerify,
  SignJWT,
} from 'jose';
import { readBody } from '#platform/http';
import { writeAtomically } from '#platform/system';
import { codes, fail, HoldfastError } from '#protocol/base';
import * as v from '#protocol/schema';
import { isForHistories, serveHistories } from './histories.ts';
import { Notices } from './notices.ts';
import { OpenId, type OpenIdOptions, type Reply } from './openid.ts';

export interface AccountsConfig {
  readonly host: string;
  /** A second address to listen on. */
  readonly publicHost?: string;
  /** 0 picks any free port. */
  readonly port: number;
  readonly issuer: string;
  readonly audience: string;
  /** The folder of the signing key, which is created at the first start. */
  readonly dataDir: string;
  /** The fleet entry that verifies the nodes' notices. */
  readonly entryFile: string;
  /** Web origins whose pages may log in. Browsers hide access tokens from other origins. */
  readonly origins: readonly string[];
}

export interface RunningAccounts {
  readonly url: string;
  close(): Promise<void>;
}

const ACCESS_TOKEN_LIFETIME = '15 minutes';
const BODY_BYTES_MAX = 4096;
const NOTICES_BYTES_MAX = 131_072;
/** The request timeout. It is long enough for a phone to upload a pack. */
const REQUEST_TIMEOUT_MS = 120_000;
const KEY_FILE = 'signing-key.json';

const login = v.strictObject({
  user: v.nonEmptyText(64),
  clientKey: v.exactOptional(
    v.strictObject({
      kty: v.literal('EC'),
      crv: v.literal('P-256'),
      x: v.pipe(v.string(), v.length(43)),
      y: v.pipe(v.string(), v.length(43)),
    }),
  ),
  nonce: v.exactOptional(v.pipe(v.string(), v.length(43))),
});

/**
 * Returns the public keys with which nodes verify access tokens, as a JWK set. Makes the signing key if there
 * is none.
 */
export async function publicKeys(dataDir: string): Promise<{ keys: JWK[] }> {
  const { kty, crv, x, y, kid, alg } = await signingKey(dataDir);
  return { keys: [{ kty, crv, x, y, kid, alg, use: 'sig' } as JWK] };
}

/**
 * Starts the account service.
 * @throws `configuration` in production
 */
export async function startAccounts(config: AccountsConfig): Promise<RunningAccounts> {
  if (process.env['NODE_ENV'] === 'production') {
    fail(
      'configuration',
      'the development account service gives passes to anyone, and does not run with NODE_ENV=production',
    );
  }
  const key = await signingKey(config.dataDir);
  const notices = new Notices(config.entryFile, config.issuer);
  const tokens = tokensOf(config, key, notices);
  const openId = new OpenId({ ...config, ...tokens });
  const serve: RequestListener = (request, response) => {
    allowOrigin(request, response, config.origins);
    if (request.method === 'OPTIONS') return void response.writeHead(204).end();
    handle(request, { config, tokens, openId, notices })
      .then((reply) => (reply instanceof Response ? relay(response, reply) : send(response, reply)))
      .catch((error: unknown) => sendError(response, error));
  };
  const first = await listenOn(config.host, config.port, serve);
  const { port } = first.address() as AddressInfo;
  const servers = [first];
  const close = async () => void (await Promise.all(servers.map(closeAtOnce)));
  try {
    if (config.publicHost !== undefined) servers.push(await listenOn(config.publicHost, port, serve));
  } catch (error) {
    await close();
    throw error;
  }
  return { url: `http://${config.host}:${port}`, close };
}

async function listenOn(host: string, port: number, serve: RequestListener): Promise<Server> {
  const server = createServer({ requestTimeout: REQUEST_TIMEOUT_MS }, serve);
  await once(server.listen(port, host), 'listening');
  return server;
}

const closeAtOnce = (server: Server): Promise<unknown> =>
  new Promise((done) => server.close(done).closeAllConnections());

interface Dependencies {
  readonly config: AccountsConfig;
  readonly tokens: Tokens;
  readonly openId: OpenId;
  readonly notices: Notices;
}

async function handle(
  request: IncomingMessage,
  { config, tokens, openId, notices }: Dependencies,
): Promise<Reply | Response> {
  const { localAddress, localPort } = request.socket;
  const origin = localAddress === config.publicHost ? `http://${localAddress}:${localPort}` : config.issuer;
  const url = new URL(request.url ?? '/', origin);
  const { pathname, searchParams } = url;
  if (isForHistories(pathname)) return serveHistories(request, url, join(config.dataDir, 'histories'));
  switch (`${request.method} ${pathname}`) {
    case 'GET /.well-known/jwks.json':
      return { json: await publicKeys(config.dataDir) };
    case 'GET /health':
      return { json: { alive: true } };
    case 'GET /.well-known/openid-configuration':
      return openId.metadata();
    case 'GET /authorize':
      return openId.authorize(searchParams);
    case 'GET /logout':
      return openId.logout(searchParams);
    case 'POST /token':
      return openId.token(
        new URLSearchParams(await readBody(request, BODY_BYTES_MAX)),
        String(request.headers['dpop'] ?? ''),
      );
    case 'GET /events':
      return { json: notices.events };
    case 'POST /events': {
      notices.receive({ headers: request.headers, body: await readBody(request, NOTICES_BYTES_MAX) });
      return { json: {} };
    }
    case 'GET /login':
      return new Response(await logIn(Object.fromEntries(searchParams), config, tokens));
    case 'POST /login': {
      const given = v.parseJson(await readBody(request, BODY_BYTES_MAX), 'the body');
      return { json: { pass: await logIn(given, config, tokens) } };
    }
    default:
      return fail(
        'not-found',
        'only /login, POST /history, GET /.well-known/jwks.json and GET /.well-known/openid-configuration',
      );
  }
}

async function logIn(given: unknown, { audience }: AccountsConfig, { sign }: Tokens): Promise<string> {
  const input = v.examine(login, given);
  if (!input.success) return fail('malformed', v.describeIssue(input.issues[0]));
  const { user, clientKey, nonce } = input.output;
  const jkt = clientKey === undefined ? nonce : await calculateJwkThumbprint(clientKey);
  if (jkt === undefined) fail('malformed', 'expected "nonce" or "clientKey" beside "user"');
  return sign({ sub: user, aud: audience, cnf: { jkt } }, ACCESS_TOKEN_LIFETIME);
}

type Tokens = Pick<OpenIdOptions, 'sign' | 'verify'>;

/** Signs and verifies this service's JWTs, including access tokens. */
function tokensOf({ issuer }: AccountsConfig, key: JWK, notices: Notices): Tokens {
  const { d: _, ...publicKey } = key;
  return {
    sign: async (claims, lifetime) => {
      notices.addUser(claims.sub ?? '');
      return new SignJWT(claims)
        .setProtectedHeader({ alg: 'ES256', kid: key.kid ?? '', typ: 'JWT' })
        .setIssuer(issuer)
        .setIssuedAt()
        .setExpirationTime(lifetime)
        .sign(await importJWK(key, 'ES256'));
    },
    verify: async (token, audience) =>
      (await jwtVerify(token, await importJWK(publicKey, 'ES256'), { issuer, audience })).payload,
  };
}

/**
 * Sets the CORS headers (Fetch standard). Without these headers, a browser does not send a page's login, or
 * hides the answer from it.
 */
function allowOrigin(
  { headers: { origin } }: IncomingMessage,
  response: ServerResponse,
  origins: readonly string[],
): void {
  response.setHeader('vary', 'origin');
  if (origin === undefined || !origins.includes(origin)) return;
  response.setHeader('access-control-allow-origin', origin);
  response.setHeader('access-control-allow-methods', 'GET, POST, PUT, DELETE');
  response.setHeader(
    'access-control-allow-headers',
    'authorization, content-type, dpop, range, x-amz-checksum-sha256',
  );
  response.setHeader('access-control-expose-headers', 'dpop-nonce');
}

async function signingKey(dataDir: string): Promise<JWK> {
  const file = join(dataDir, KEY_FILE);
  const text = await readFile(file, 'utf8').catch(() => undefined);
  if (text !== undefined) return JSON.parse(text) as JWK;
  const { privateKey } = await generateKeyPair('ES256', { extractable: true });
  const jwk = await exportJWK(privateKey);
  const key = { ...jwk, alg: 'ES256', kid: await calculateJwkThumbprint(jwk) };
  writeAtomically(file, JSON.stringify(key));
  return key;
}

async function relay(response: ServerResponse, reply: Response): Promise<void> {
  const body = Buffer.from(await reply.arrayBuffer());
  const headers = {
    ...Object.fromEntries(reply.headers),
    'cache-control': 'no-store',
    'content-length': body.length,
  };
  response.writeHead(reply.status, headers).end(body);
}

function send(response: ServerResponse, reply: Reply): void {
  response.setHeader('cache-control', 'no-store');
  if ('json' in reply && reply.dpopNonce !== undefined) response.setHeader('dpop-nonce', reply.dpopNonce);
  if ('location' in reply) response.writeHead(303, { location: reply.location }).end();
  else if ('html' in reply)
    response.writeHead(reply.status ?? 200, { 'content-type': 'text/html' }).end(reply.html);
  else
    response
      .writeHead(reply.status ?? 200, { 'content-type': 'application/json' })
      .end(JSON.stringify(reply.json));
}

function sendError(response: ServerResponse, error: unknown): void {
  const { code, message } =
    error instanceof HoldfastError
      ? error
      : { code: 'alarm' as const, message: 'the account service failed' };
  send(response, { status: codes[code].http, json: { error: { code, message } } });
}
