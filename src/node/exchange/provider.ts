/** The exchange's requests to the OpenID provider, and the check of the provider's ID tokens. */
import { errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import * as oauth from 'oauth4webapi';
import { clientAuth } from '#platform/oauth';
import { DAY_MS } from '#protocol/base';
import { spellingsOf } from '../core/login/access-token.ts';
import { issuerKeys } from '../core/login/issuer-keys.ts';
import type { Config } from './config.ts';

export interface Provider {
  /**
   * Sends a device's form on, with the client's secret.
   * @returns undefined if the provider does not answer
   */
  relay(to: 'device' | 'token', clientId: string, form: URLSearchParams): Promise<Response | undefined>;
  /** Whether the keys that verify ID tokens are available. */
  hasKeys(): Promise<boolean>;
  /** @returns the claims; or why the token is refused; or undefined if its key cannot be fetched */
  verify(idToken: string, expected: JWTVerifyOptions): Promise<JWTPayload | string | undefined>;
}

const TIMEOUT_MS = 10_000;
/** How long a key stays valid here after the provider withdrew it, while the provider answers. */
const REFRESH_MS = 600_000;

/** @param secret the application's client secret at the provider */
export function providerAt({ issuer, jwksUrl }: Config, secret: string | undefined): Provider {
  const keys = issuerKeys(jwksUrl === undefined ? { issuer } : { url: jwksUrl }, {
    kept: { read: () => undefined, write: () => undefined },
    keptMs: DAY_MS,
    onTrouble: () => undefined,
  });
  const url = new URL(issuer);
  const options = {
    signal: () => AbortSignal.timeout(TIMEOUT_MS),
    [oauth.allowInsecureRequests]: url.protocol === 'http:',
  };

  async function relay(to: 'device' | 'token', clientId: string, form: URLSearchParams): Promise<Response> {
    const server = await oauth.processDiscoveryResponse(url, await oauth.discoveryRequest(url, options));
    const client = { client_id: clientId };
    const auth = clientAuth(server, secret);
    return to === 'device'
      ? oauth.deviceAuthorizationRequest(server, client, auth, form, options)
      : oauth.genericTokenEndpointRequest(server, client, auth, form.get('grant_type') ?? '', form, options);
  }

  return {
    relay: (to, clientId, form) => relay(to, clientId, form).catch(() => undefined),
    async hasKeys() {
      const ageMs = () => Date.now() - (keys.fetchedMs() ?? 0);
      // Ignore a failed refresh, so that the cached keys bridge a short outage.
      if (ageMs() > REFRESH_MS) await keys.refresh().catch(() => undefined);
      return ageMs() < DAY_MS / 2;
    },
    verify: (idToken, expected) =>
      jwtVerify(idToken, keys.find, {
        ...expected,
        issuer: spellingsOf(issuer),
        requiredClaims: ['sub', 'exp'],
      }).then(({ payload }) => payload, whyRefused),
  };
}

/**
 * Describes why an ID token was refused, naming claims but not their values. Returns undefined if the
 * provider's key set is at fault.
 */
function whyRefused(error: unknown): string | undefined {
  if (error instanceof errors.JWTExpired)
    return `it ${error.claim === 'iat' ? 'is too old' : 'has expired'}: ask the provider for a fresh one`;
  if (error instanceof errors.JWTClaimValidationFailed) return `its claim ${error.claim} is missing or wrong`;
  const isAboutKeySet =
    !(error instanceof errors.JOSEError) ||
    error instanceof errors.JWKSTimeout ||
    error instanceof errors.JWKSInvalid ||
    error.code === errors.JOSEError.code;
  return isAboutKeySet ? undefined : 'no public key of the provider signed it';
}
