/**
 * Logins by OpenID Connect, with tokens that are bound to this device's client key (DPoP, RFC 9449). A bound
 * access token names the key's thumbprint in `cnf.jkt`, and so the nodes accept it as an access token. The
 * web client uses this too (backup/web/sign-in.ts).
 *
 * These functions store nothing. They trust the provider only for a person's identity.
 */

import * as oauth from 'oauth4webapi';
import type { Fetch, FetchResponse } from '#client';
import { clientAuth } from '#platform/oauth';

/** The OpenID provider at which users sign in. */
export interface Provider {
  readonly issuer: string;
  /** This program's client id at the provider. */
  readonly clientId: string;
  /** For providers that give installed programs a secret. Every user has it, so it protects nothing. */
  readonly clientSecret?: string;
  readonly scope: string;
  /** The nodes' audience, for providers that must be asked for it. Auth0's tokens are opaque without. */
  readonly audience?: string;
  /** How far this device's clock is behind. */
  readonly clockSkewSeconds?: number;
  /** URL of an exchange service that issues the tokens instead of the provider. */
  readonly exchange?: string;
  readonly fetch?: Fetch;
}

/**
 * The timeout of each request. A renewal makes at most three, so it ends well before its lock is stale
 * (device/home.ts).
 */
const LIMIT_MS = 10_000;

/** A person's login. It is useless without the client key. */
export interface Login {
  readonly accessToken: string;
  readonly untilMs: number;
  readonly refresh?: string;
  /** The user's display name. */
  readonly name: string;
  /** In the web client: the provider's id of the person. Unlike the name, it is unique and never changes. */
  readonly subject?: string;
  /** The provider's logout URL, if it has one. */
  readonly endAt?: string;
}

/** An access token with less than two minutes left could expire in the middle of a guess. */
export const needsRefresh = ({ untilMs }: Login): boolean => untilMs - Date.now() < 120_000;

/**
 * Gets a new access token without asking the person.
 * @returns undefined if the provider issues none; the person must then sign in again
 */
export async function refreshLogin(
  provider: Provider,
  key: CryptoKeyPair,
  login: Login,
): Promise<Login | undefined> {
  const { refresh } = login;
  if (refresh === undefined) return undefined;
  const server = await discover(provider);
  const client = clientOf(provider);
  const options = optionsFor(provider, key);
  const tokens = await withNonce(async () => {
    const response = await oauth.refreshTokenGrantRequest(
      server,
      client,
      authOf(provider, server),
      refresh,
      options,
    );
    return oauth.processRefreshTokenResponse(server, client, response);
  }).catch((error: unknown) => {
    // A provider that is busy, or refuses this program, does not end anybody's login.
    if (error instanceof oauth.ResponseBodyError && error.error === 'invalid_grant') return undefined;
    throw error;
  });
  return tokens && { ...login, ...loginOf(tokens, login.name) };
}

/**
 * Repeats a request that the provider refused because the proof lacks the provider's nonce (RFC 9449, section
 * 8). The refusal contains the nonce, and `DPoP` keeps it for the next request.
 */
export function withNonce<T>(ask: () => Promise<T>): Promise<T> {
  return ask().catch((error: unknown) => {
    if (!oauth.isDPoPNonceError(error)) throw error;
    return ask();
  });
}

export function clientOf({ clientId, clockSkewSeconds = 0 }: Provider): oauth.Client {
  return { client_id: clientId, [oauth.clockSkew]: clockSkewSeconds };
}

export function authOf(
  { clientSecret, exchange }: Provider,
  server: oauth.AuthorizationServer,
): oauth.ClientAuth {
  // An exchange reads only the form, whatever the provider prefers.
  return clientAuth(exchange === undefined ? server : { issuer: server.issuer }, clientSecret);
}

/** The parameters of a sign-in that say which tokens are wanted. */
export function wanted({ scope, audience }: Provider): Readonly<Record<string, string>> {
  return { scope, ...(audience !== undefined && { audience }) };
}

export function optionsFor(provider: Provider, key: CryptoKeyPair) {
  return { ...requestOptions(provider), DPoP: oauth.DPoP(clientOf(provider), key) };
}

function requestOptions({ issuer, fetch }: Provider) {
  const { protocol, hostname } = new URL(issuer);
  return {
    signal: () => AbortSignal.timeout(LIMIT_MS),
    // Allow plain HTTP only for a development provider on this machine.
    [oauth.allowInsecureRequests]: protocol === 'http:' && ['127.0.0.1', 'localhost'].includes(hostname),
    ...(fetch && {
      [oauth.customFetch]: async (url: string, init: object) => responseOf(await fetch(url, init)),
    }),
  };
}

const responseOf = ({ body, status, headers }: FetchResponse): Response =>
  new Response(body, { status, headers: [...headers] });

export async function discover(provider: Provider): Promise<oauth.AuthorizationServer> {
  const issuer = new URL(provider.issuer);
  const server = await oauth.processDiscoveryResponse(
    issuer,
    await oauth.discoveryRequest(issuer, requestOptions(provider)),
  );
  const { exchange } = provider;
  return exchange === undefined
    ? server
    : { ...server, token_endpoint: `${exchange.replace(/\/$/, '')}/token` };
}

export function loginOf(
  { access_token, expires_in = 300, refresh_token }: oauth.TokenEndpointResponse,
  name: string,
): Login {
  return {
    accessToken: access_token,
    untilMs: Date.now() + expires_in * 1000,
    name,
    ...(refresh_token !== undefined && { refresh: refresh_token }),
  };
}
