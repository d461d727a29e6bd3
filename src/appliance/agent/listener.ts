/**
 * The agent's HTTPS API, the only way into an appliance (docs/spec/node.md, "Agent of an appliance"). Its TLS key
 * is generated at each boot, and every quote names the certificate. So a caller that has verified a quote knows
 * that it is talking to this image on this host.
 */
import { createPublicKey, generateKeyPairSync, sign, timingSafeEqual, verify } from 'node:crypto';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer, type Server } from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';
import { readBody, readUpTo } from '#platform/http';
import { compress } from '#platform/openssl';
import { NO_END_MS, toErrorData, writeCertificate } from '#platform/system';
import { STATEMENT_TYPE } from '#protocol/attestation';
import { codes, fail, HoldfastError, isId, parseJsonText, toBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import { bootEventsOf } from '../firmware/boot.ts';
import { filesSchema } from '../settings/settings.ts';
import type { TpmCertificates } from '../tpm/certificates.ts';
import { sha256 } from '../tpm/objects.ts';
import type { Tpm } from '../tpm/tpm.ts';
import type { Agent } from './agent.ts';
import { batchQuotes } from './quotes.ts';

/** The operator's controls for the host, as opposed to its token. */
export interface Controls {
  /** The operator's public key in PEM. Without one, all of the operator's routes refuse. */
  readonly operatorKey: string | undefined;
  /** The machine's vendor, according to SMBIOS. */
  readonly vendor?: string | undefined;
  logs(): readonly string[];
  doctor(): Promise<unknown>;
  /** Installs the files of SoftHSM tokens, skipping tokens that exist. */
  addTokens(files: Readonly<Record<string, string>>): void;
  restart(repair: 'heal' | 'resync' | undefined): void;
  /** Resolves when the node has stopped. The host powers off after that. */
  stop(): Promise<void>;
}

type Route = (request: IncomingMessage, query: URLSearchParams) => unknown;

const MIB = 1 << 20;
const CHALLENGE_REST_MS = 1_000;
const IEEE = 'ieee-p1363';
const text = (bytesMax: number) => v.strictObject({ text: v.text(bytesMax) });
const custodyCall = v.strictObject({ name: v.text(32), argument: v.optional(v.unknown()) });
const tokenCall = v.strictObject({ ...custodyCall.entries, approval: v.text(64) });
/** Large, because the proof that a change has waited in the log contains every fleet entry since it was listed. */
const CALL_BYTES_MAX = 16 * MIB;
const installation = v.strictObject({
  files: filesSchema,
  tokens: v.dictionary(v.pipe(v.string(), v.regex(/^[\w-]+\/\w[\w.-]*$/)), v.string()),
});

/** The operator signs this to authenticate. It names the TLS certificate, so it is valid for one boot of one host. */
export const operatorChallenge = (certificate: string): Buffer =>
  Buffer.from(`${STATEMENT_TYPE} operator\n${certificate}`);

async function bodyOf<T>(request: IncomingMessage, schema: v.Schema<T>, bytesMax = 8192): Promise<T> {
  return v.decodeJson(schema, parseJsonText(await readBody(request, bytesMax), 'the body'), 'the body');
}

/** @returns the public HTTPS server, and the handlers for the node's server (`quotes`) and its core (`anchor`) */
export async function createListener(
  agent: Agent,
  tpm: Tpm,
  controls: Controls,
): Promise<{ server: Server; quotes: RequestListener; anchor: RequestListener }> {
  const { key, certificate } = await makeCertificate();
  const quote = batchQuotes(tpm, () => ({
    certificate,
    ...agent.statement,
    bootEvents: bootEventsOf(tpm.boot),
  }));
  const quotes: Record<string, Route> = {
    'GET /v1/quote': (_, query) => {
      const nonce = query.get('nonce') ?? '';
      return isId(nonce) ? quote(nonce) : fail('malformed', 'expected ?nonce= and 64 lower-case hex digits');
    },
  };
  const asOperator =
    (route: Route): Route =>
    (request, query) => {
      const signature = Buffer.from(request.headers.authorization ?? '', 'base64url');
      if (!isSignedBy(controls.operatorKey, operatorChallenge(certificate), signature))
        fail('not-allowed', 'this is not the key of the operator that the disk was built with');
      return route(request, query);
    };
  const routes = {
    ...quotes,
    ...enrolmentRoutes(tpm),
    'GET /v1/status': () => ({ ...agent.status, operatorKey: controls.operatorKey ?? '' }),
    'GET /v1/firmware': () => ({ vendor: controls.vendor, events: tpm.boot.events }),
    'POST /v1/share': async (request: IncomingMessage) => {
      const given = request.headers.authorization ?? '';
      const ticket = agent.settings.ticket;
      if (!timingSafeEqual(sha256(Buffer.from(given)), sha256(Buffer.from(ticket))))
        fail('not-allowed', 'the appliance has another ticket than your appliance.json');
      await agent.take((await bodyOf(request, text(4096))).text);
      return agent.status;
    },
    ...Object.fromEntries(
      Object.entries(operatorRoutes(agent, controls)).map(([name, route]) => [name, asOperator(route)]),
    ),
  };
  // No limit on a request's duration, because an image may take long to upload. Only idle connections time out.
  const options = {
    key,
    cert: certificate,
    minVersion: 'TLSv1.3',
    handshakeTimeout: 30_000,
    requestTimeout: 0,
  } as const;
  const server = createServer(options, serve(routes)).setTimeout(300_000);
  server.maxConnections = 1024;
  const anchor = (['start', 'raise', 'stop', 'allowUnverified', 'allowUnclean', 'allowReset'] as const).map(
    (name): [string, Route] => [`POST /${name}`, (_, query) => agent.anchor[name]([...query.keys()].join())],
  );
  const takeover: Record<string, Route> = {
    'POST /lastTakeover': () => agent.takeover.lastTakeover(),
    'POST /tookOver': (_, query) => agent.takeover.tookOver([...query.keys()].join()),
  };
  return { server, quotes: serve(quotes), anchor: serve({ ...Object.fromEntries(anchor), ...takeover }) };
}

function enrolmentRoutes(tpm: Tpm): Record<string, Route> {
  let endorsement: TpmCertificates | undefined;
  let isBusy = false;
  /** Anybody may call these routes. So they run one at a time, with a pause, and strangers cannot keep the TPM busy. */
  const limited = async <T>(use: () => Promise<T>): Promise<T> => {
    if (isBusy) fail('rate-limited', 'the TPM is answering another challenge');
    isBusy = true;
    try {
      return await use();
    } finally {
      await pause(CHALLENGE_REST_MS);
      isBusy = false;
    }
  };
  return {
    'GET /v1/endorsement': async () => {
      if (endorsement === undefined || endorsement.unreadable)
        endorsement = await limited(() => tpm.certificates());
      return { ...endorsement, attestationKey: toBase64url(tpm.attestationKey) };
    },
    'POST /v1/challenge': async (request) => {
      const credential = Buffer.from((await bodyOf(request, text(2048))).text, 'base64url');
      return { text: toBase64url(await limited(() => tpm.activate(credential))) };
    },
  };
}

function operatorRoutes(agent: Agent, controls: Controls): Record<string, Route> {
  let kernel: Buffer | undefined;
  return {
    'GET /v1/logs': () => controls.logs(),
    'GET /v1/doctor': () => controls.doctor(),
    'POST /v1/settings': async (request) => {
      const { files, tokens } = await bodyOf(request, installation, 64 * MIB);
      controls.addTokens(tokens);
      await agent.install(files);
      return agent.status;
    },
    'POST /v1/token': async (request) => {
      const { name, argument, approval } = await bodyOf(request, tokenCall, CALL_BYTES_MAX);
      return { result: await agent.call(name, argument, approval) };
    },
    'POST /v1/custody': async (request) => {
      const { name, argument } = await bodyOf(request, custodyCall, CALL_BYTES_MAX);
      return { result: await agent.ask(name, argument) };
    },
    'POST /v1/kernel': async (request) => {
      kernel = await readUpTo(
        request,
        80 * MIB,
        () => new HoldfastError('too-large', 'the kernel is too large'),
      );
    },
    'POST /v1/root': (request, query) =>
      agent.upgrade(query.get('note') ?? '', kernel ?? fail('missing', 'the kernel comes first'), request),
    'POST /v1/stop': () => controls.stop(),
    'POST /v1/restart': (_, query) => {
      if (query.has('token')) agent.requestTokenRepair();
      controls.restart((['heal', 'resync'] as const).find((repair) => query.has(repair)));
    },
  };
}

function serve(routes: Readonly<Record<string, Route>>): RequestListener {
  return async (request, response) => {
    let answer: unknown;
    try {
      const { pathname, searchParams } =
        URL.parse(request.url ?? '', 'https://agent') ?? fail('malformed', 'no URL');
      const route =
        routes[`${request.method} ${pathname}`] ?? fail('not-found', 'the agent has no such route');
      answer = (await route(request, searchParams)) ?? {};
    } catch (thrown) {
      const error = toErrorData(
        thrown instanceof HoldfastError ? thrown : new HoldfastError('system', `${thrown}`),
      );
      response.statusCode = codes[error.code].http;
      answer = { error };
    }
    response.setHeader('content-type', 'application/json').end(JSON.stringify(answer));
  };
}

function isSignedBy(pem: string | undefined, bytes: Buffer, signature: Buffer): boolean {
  if (pem === undefined) return false;
  const key = createPublicKey(pem);
  return verify(
    key.asymmetricKeyType === 'ec' ? 'sha256' : null,
    bytes,
    { key, dsaEncoding: IEEE },
    signature,
  );
}

async function makeCertificate(): Promise<{ key: string; certificate: string }> {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const point = compress(publicKey.export({ type: 'spki', format: 'der' }).subarray(-65));
  const name = 'Holdfast appliance';
  const certificate = await writeCertificate(
    { kind: 'leaf', issuer: name, subject: name, notBeforeMs: 0, notAfterMs: NO_END_MS, publicKey: point },
    async (bytes) => sign('sha256', bytes, { key: privateKey, dsaEncoding: IEEE }),
  );
  return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }) as string, certificate };
}
