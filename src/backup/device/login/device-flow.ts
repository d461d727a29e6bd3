/**
 * Signs in at an OpenID provider by a code that the person enters in a browser (RFC 8628). oauth4webapi makes
 * the requests and checks the answers. This file adds what it leaves to its callers, and what providers need
 * beyond the RFC.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { decodeJwt } from 'jose/jwt/decode';
import * as oauth from 'oauth4webapi';
import { fail, propertiesOf } from '#protocol/base';
import { withWeb } from '../fleet/http.ts';
import type { StoredLogin } from '../state.ts';
import {
  authOf,
  clientOf,
  discover,
  loginOf,
  optionsFor,
  type Provider,
  wanted,
  withNonce,
} from './openid.ts';
import { failSignIn } from './provider-errors.ts';

/** A provider as a profile names it. */
export interface ProfileProvider extends Provider {
  /** A certificate authority of the provider and the exchange that the system does not know. */
  readonly caFile?: string;
}

interface Flow {
  readonly provider: Provider;
  readonly server: oauth.AuthorizationServer;
  readonly options: ReturnType<typeof optionsFor>;
}

interface Begun {
  readonly device: oauth.DeviceAuthorizationResponse;
  /** Extra parameters for the token request. */
  readonly additionalParameters: Readonly<Record<string, string>>;
}

/** Runs `work` with requests that trust the provider's own certificate authority, if it has one. */
export async function withProvider<T>(
  { caFile, ...provider }: ProfileProvider,
  work: (provider: Provider) => Promise<T>,
): Promise<T> {
  if (caFile === undefined) return work(provider);
  return withWeb(caFile, (fetch) => work({ ...provider, fetch }), 'accounts.caFile');
}

/**
 * Signs in for the first time.
 * @param show tells the person where to go in any browser, and the code to enter there
 * @returns the login to keep, and the person's name at the provider
 */
export function signIn(
  named: ProfileProvider,
  show: (url: string, code: string) => void,
): Promise<{ stored: StoredLogin; user: string }> {
  return withProvider(named, async (provider) => {
    const pair = await crypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, true, [
      'sign',
      'verify',
    ]);
    const tokens = await runFlow(provider, pair, show).catch((error: unknown) => failSignIn(provider, error));
    const sub =
      oauth.getValidatedIdTokenClaims(tokens)?.sub ??
      fail('pass-refused', `${provider.issuer} does not say who signed in: the scope needs openid`);
    requireAccessToken(provider, tokens.access_token);
    const { d = '', x = '', y = '' } = await crypto.subtle.exportKey('jwk', pair.privateKey);
    return { stored: { key: { kty: 'EC', crv: 'P-256', d, x, y }, login: loginOf(tokens, sub) }, user: sub };
  });
}

async function runFlow(
  provider: Provider,
  pair: CryptoKeyPair,
  show: (url: string, code: string) => void,
): Promise<oauth.TokenEndpointResponse> {
  const flow = { provider, server: await discover(provider), options: optionsFor(provider, pair) };
  const { server, options } = flow;
  const { device, additionalParameters } = await begin(flow);
  show(device.verification_uri_complete ?? device.verification_uri, device.user_code);
  const client = clientOf(provider);
  const ask = async () => {
    const response = await oauth.deviceCodeGrantRequest(
      server,
      client,
      authOf(provider, server),
      device.device_code,
      { ...options, additionalParameters },
    );
    return oauth.processDeviceCodeResponse(server, client, response);
  };
  return poll(() => withNonce(ask), (device.interval ?? 5) * 1000);
}

/**
 * RFC 8628 has no PKCE, but Keycloak demands it here from a client that must use it in the code flow. Only a
 * provider that refuses the plain request gets it.
 */
async function begin(flow: Flow): Promise<Begun> {
  try {
    return { device: await requestCode(flow, {}), additionalParameters: {} };
  } catch (error) {
    if (!(error instanceof oauth.ResponseBodyError && error.error === 'invalid_request')) throw error;
    const verifier = oauth.generateRandomCodeVerifier();
    const challenge = await oauth.calculatePKCECodeChallenge(verifier);
    const device = await requestCode(flow, { code_challenge: challenge, code_challenge_method: 'S256' });
    return { device, additionalParameters: { code_verifier: verifier } };
  }
}

async function requestCode(
  { provider, server, options }: Flow,
  more: Readonly<Record<string, string>>,
): Promise<oauth.DeviceAuthorizationResponse> {
  const client = clientOf(provider);
  const ask = (at: oauth.AuthorizationServer) =>
    oauth.deviceAuthorizationRequest(
      at,
      client,
      authOf(provider, at),
      { ...wanted(provider), ...more },
      options,
    );
  // An exchange adds the client's secret.
  const endpoint = provider.exchange?.replace(/\/?$/, '/device');
  const response = await ask(
    endpoint === undefined ? server : { ...server, device_authorization_endpoint: endpoint },
  );
  return oauth.processDeviceAuthorizationResponse(server, client, await withStandardNames(response));
}

/** Google calls `verification_uri` `verification_url`. */
async function withStandardNames(response: Response): Promise<Response> {
  if (response.status !== 200) return response;
  const body = propertiesOf(await response.json());
  return Response.json({ verification_uri: body['verification_url'], ...body });
}

/** Polls for the token until the user has signed in (RFC 8628, section 3.5). */
async function poll<T>(ask: () => Promise<T>, everyMs: number): Promise<T> {
  await pause(everyMs);
  try {
    return await ask();
  } catch (error) {
    const answer = error instanceof oauth.ResponseBodyError ? error.error : undefined;
    if (answer === 'authorization_pending') return poll(ask, everyMs);
    if (answer === 'slow_down') return poll(ask, everyMs + 5000);
    throw error;
  }
}

/** Names a provider's wrong setting now. Otherwise the first backup would fail, and not say why. */
function requireAccessToken({ issuer }: Provider, token: string): void {
  const refuse = (what: string) =>
    fail(
      'pass-refused',
      `the access token of ${issuer} ${what}, or an exchange (docs/integrate/exchange.md)`,
    );
  let cnf: unknown;
  try {
    ({ cnf } = decodeJwt(token));
  } catch {
    refuse("is opaque: the profile needs the nodes' audience");
  }
  if (cnf === undefined) refuse('is not bound to this device: the provider needs DPoP');
}
