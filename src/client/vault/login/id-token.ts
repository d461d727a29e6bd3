/**
 * Turns the token of an app's own login into an access token (docs/integrate/exchange.md). Either the token
 * names the client key already, or the tenant's exchange binds it (RFC 8693).
 *
 * The one request is made here and not by oauth4webapi, which needs WebCrypto keys and the streams of a
 * `Response`. React Native has neither.
 */

import { newRequestId } from '#protocol/api';
import {
  fail,
  fromUtf8,
  idToBytes,
  propertiesOf,
  readAtMost,
  requireGlobal,
  toBase64url,
  utf8,
  whyFetchFailed,
} from '#protocol/base';
import { clientKeyId, clientKeyJwk, nonceNamesKey } from '#protocol/registration';
import * as v from '#protocol/schema';
import type { Fetch } from '../transport/fleet-http.ts';
import { payloadOf } from './access-token.ts';
import type { ClientKey } from './client-key.ts';

export interface AccessTokenOptions {
  readonly clientKey: ClientKey;
  readonly fetch: Fetch;
  /** The address of the tenant's exchange, if it runs one. */
  readonly exchange?: string | undefined;
}

const LIMIT_MS = 15_000;
/** The size limit of a reply. It is far more than an access token needs. */
const REPLY_BYTES_MAX = 1 << 16;

/** The response of a token exchange (RFC 8693, sections 2.2.1 and 2.2.2). */
const reply = v.union([
  v.object({ access_token: v.string() }),
  v.object({ error: v.string(), error_description: v.optional(v.string()) }),
]);

/** The `nonce` to ask a provider for, so that its ID token is bound to this key: the key's thumbprint. */
export function nonceFor(publicKey: Uint8Array): string {
  return toBase64url(idToBytes(clientKeyId(publicKey)));
}

/**
 * Returns the access token for a token of the app's login.
 * @throws `pass-refused`, `account-service-away`
 */
export async function accessTokenFor(
  token: string,
  { clientKey, fetch, exchange }: AccessTokenOptions,
): Promise<string> {
  const payload = payloadOf(String(token));
  const { iss, cnf, nonce } = payload;
  // Report a non-JWT answer as an outage: an error page from the app's server does not mean that the session has
  // ended.
  if (token && Object.keys(payload).length === 0)
    fail(
      'account-service-away',
      'the answer of "login" is not a JWT: expected the ID token of a signed-in user',
    );
  if (iss === undefined)
    fail('pass-refused', 'the login token is not a JWT: expected the ID token of a signed-in user');
  if (exchange !== undefined) return exchangeToken(token, exchange, clientKey, fetch);
  const thumbprint = nonceFor(clientKey.publicKey);
  if (propertiesOf(cnf)['jkt'] === thumbprint || nonceNamesKey(nonce, thumbprint)) return token;
  return fail(
    'pass-refused',
    'the login token is not bound to this device: ask the provider for it with the given nonce, or name an exchange in the profile',
  );
}

export const tokenUrlOf = (exchange: string): string => `${exchange.replace(/\/$/, '')}/token`;

async function exchangeToken(token: string, exchange: string, key: ClientKey, fetch: Fetch): Promise<string> {
  const url = tokenUrlOf(exchange);
  const form = {
    grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
    subject_token_type: 'urn:ietf:params:oauth:token-type:id_token',
    subject_token: token,
  };
  const body = Object.entries(form)
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
    .join('&');
  const ask = async (nowMs: number) => post(url, body, await dpopProof(key, url, nowMs), fetch);
  const first = await ask(Date.now());
  // If the DPoP proof is refused, retry with the time in the exchange's response: this device's clock may be wrong.
  const isLate = 'error' in first.answer && first.answer.error === 'invalid_dpop_proof' && first.dateMs > 0;
  const { status, answer } = isLate ? await ask(first.dateMs) : first;
  if ('access_token' in answer) return answer.access_token;
  const why = (answer.error_description ?? answer.error).slice(0, 300);
  return status >= 500 || status === 429
    ? fail('account-service-away', `the exchange at ${exchange} cannot serve now: ${why}`, { status })
    : fail('pass-refused', `the exchange refused the login token: ${why}`, { status });
}

async function post(url: string, body: string, dpop: string, fetch: Fetch) {
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(), LIMIT_MS);
  try {
    const headers = { 'content-type': 'application/x-www-form-urlencoded', dpop };
    const { signal } = controller;
    const response = await fetch(url, { method: 'POST', headers, body, redirect: 'error', signal });
    const { status } = response;
    const read = v.examine(reply, jsonOrNothing(await readAtMost(response, REPLY_BYTES_MAX)));
    if (!read.success) throw new Error(`it answers with status ${status}, and not as an exchange`);
    return { status, answer: read.output, dateMs: Date.parse(new Map(response.headers).get('date') ?? '') };
  } catch (error) {
    if (error instanceof ReferenceError) requireGlobal('fetch');
    return fail('account-service-away', `${url} gives no access token: ${whyFetchFailed(error)}`, {}, error);
  } finally {
    clearTimeout(timer);
  }
}

function jsonOrNothing(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(fromUtf8(bytes));
  } catch {
    return undefined;
  }
}

/** Creates a DPoP proof (RFC 9449, section 4.2). */
async function dpopProof(key: ClientKey, url: string, nowMs: number): Promise<string> {
  const header = { typ: 'dpop+jwt', alg: 'ES256', jwk: clientKeyJwk(key.publicKey) };
  const claims = { jti: newRequestId(), htm: 'POST', htu: url, iat: Math.floor(nowMs / 1000) };
  const signed = [header, claims].map((part) => toBase64url(utf8(JSON.stringify(part)))).join('.');
  return `${signed}.${toBase64url(await key.sign(utf8(signed)))}`;
}
