/**
 * Signs access tokens for the logins of a provider, under a name that can outlast the provider. A device sends a
 * token request with a proof of its key (DPoP, RFC 9449), and gets an access token for that key. It brings one
 * of two things:
 *
 * - An ID token that its app holds already (RFC 8693). The exchange checks its audience and age.
 * - A code or a refresh token. The exchange asks the provider, and replaces the access token in the answer.
 *
 * Whoever controls the exchange can log in as anyone, as whoever controls the provider can. A login alone
 * opens no backup.
 */

import { errors, type JWTPayload } from 'jose';
import { verifyDpopProof } from '#platform/http';
import { propertiesOf } from '#protocol/base';
import { nonceNamesKey } from '#protocol/registration';
import * as v from '#protocol/schema';
import { isSubject, SUBJECT_BYTES_MAX } from '../core/login/access-token.ts';
import { existingAccountAudience } from '../core/login/guests.ts';
import type { Config } from './config.ts';
import type { Keys } from './keys.ts';
import type { Answer, ExchangePort } from './listener.ts';
import type { Provider } from './provider.ts';

interface Dependencies {
  readonly config: Config;
  readonly provider: Provider;
  readonly keys: Keys;
}

const ACCESS_TOKEN_SECONDS = 900;
/**
 * Allowed clock skew between provider and exchange. It extends the time in which a stolen ID token can be
 * used.
 */
const CLOCK_TOLERANCE_SECONDS = 30;
const TOKEN_EXCHANGE = 'urn:ietf:params:oauth:grant-type:token-exchange';
const RELAYED = ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'];
/** RFC 8693, section 3. */
const tokenType = (name: string): string => `urn:ietf:params:oauth:token-type:${name}`;

/** RFC 6749, section 5.1. */
const tokenResponse = v.looseObject({
  id_token: v.optional(v.string()),
  refresh_token: v.optional(v.string()),
});

/** RFC 6749, section 5.2. */
const refusal = (error: string, why: string, status = 400): Answer => ({
  status,
  body: { error, error_description: why },
});
const unavailable = (why: string): Answer => refusal('temporarily_unavailable', why, 503);
const PROVIDER_AWAY = unavailable('the provider does not answer');
const OTHER_CLIENT = refusal('invalid_client', 'this exchange serves another application');

export function exchangeFor(config: Config, provider: Provider, keys: Keys): ExchangePort {
  const dependencies = { config, provider, keys };
  const tokenUrl = `${config.url.replace(/\/$/, '')}/token`;
  return {
    published: keys.published,
    device: (form) => relay(dependencies, 'device', form),
    async token(form, proof) {
      const { jkt } = await verifyDpopProof(proof, tokenUrl);
      if (jkt === undefined)
        return refusal('invalid_dpop_proof', `expected a fresh DPoP proof for ${tokenUrl}`);
      const grant = form.get('grant_type') ?? '';
      if (grant === TOKEN_EXCHANGE) return exchangeIdToken(dependencies, form, jkt);
      if (RELAYED.includes(grant)) return relayGrant(dependencies, form, jkt);
      return refusal('unsupported_grant_type', `expected ${[...RELAYED, TOKEN_EXCHANGE].join(' or ')}`);
    },
  };
}

/**
 * Exchanges an ID token for an access token, without a refresh token. (Attack: a thief turns an ID token that
 * expires soon into a login that never does.)
 */
async function exchangeIdToken(
  dependencies: Dependencies,
  form: URLSearchParams,
  jkt: string,
): Promise<Answer> {
  const { config, provider } = dependencies;
  const { audiences, maxAgeSeconds, boundByNonce } = config.idTokens;
  if (audiences.length === 0)
    return refusal('unsupported_grant_type', 'this exchange takes no ID tokens: it needs idTokens.audiences');
  if (!['id_token', 'jwt'].some((name) => form.get('subject_token_type') === tokenType(name)))
    return refusal('invalid_request', `expected the subject_token_type ${tokenType('id_token')}`);
  if (!(await provider.hasKeys())) return PROVIDER_AWAY;
  const claims = await provider.verify(form.get('subject_token') ?? '', {
    audience: [...audiences],
    maxTokenAge: maxAgeSeconds,
    clockTolerance: CLOCK_TOLERANCE_SECONDS,
  });
  if (claims === undefined) return PROVIDER_AWAY;
  if (typeof claims === 'string') return refusal('invalid_request', claims);
  if (boundByNonce && !nonceNamesKey(claims['nonce'], jkt))
    return refusal('invalid_request', 'its nonce does not name the key of this device');
  // Refuse an ID token that is bound to another key. (Attack: a thief has a token that is bound to its
  // owner's key, and gets it bound to another.)
  if (claims['cnf'] !== undefined && propertiesOf(claims['cnf'])['jkt'] !== jkt)
    return refusal('invalid_request', 'it is bound to another key');
  const client =
    config.clientId ?? [claims.aud].flat().find((candidate) => audiences.includes(candidate ?? ''));
  const unfit = whyUnfit(config, claims);
  if (unfit !== undefined) return refusal('invalid_request', unfit);
  const accessToken = await accessTokenOf(dependencies, claims, client, jkt);
  return { status: 200, body: { ...accessToken, issued_token_type: tokenType('access_token') } };
}

async function relayGrant(
  dependencies: Dependencies,
  request: URLSearchParams,
  jkt: string,
): Promise<Answer> {
  const { config, provider, keys } = dependencies;
  const { clientId } = config;
  if (clientId === undefined || request.get('client_id') !== clientId) return OTHER_CLIENT;
  const form = new URLSearchParams(request);
  if (request.has('refresh_token')) {
    const refresh = await unsealRefreshToken(dependencies, request.get('refresh_token') ?? '', jkt);
    if (refresh === undefined)
      return refusal(
        'invalid_grant',
        'the refresh token belongs to another key, or this exchange did not issue it for this provider',
      );
    form.set('refresh_token', refresh);
  }
  // The provider accepts a code only once. So redeem it only if the keys to verify the answer are available.
  if (!(await provider.hasKeys())) return PROVIDER_AWAY;
  const answer = await relay(dependencies, 'token', form);
  if (answer.status !== 200) return answer;
  const read = v.examine(tokenResponse, answer.body);
  if (!read.success) return unavailable('the provider does not answer as documented');
  const { id_token: idToken, refresh_token: refresh, ...others } = read.output;
  if (idToken === undefined)
    return refusal(
      'invalid_grant',
      'the provider gave no ID token: ask for the scope openid, or sign in again',
    );
  const claims = await provider.verify(idToken, { audience: clientId, clockTolerance: '5 minutes' });
  if (typeof claims !== 'object') return unavailable("the provider's ID token does not verify");
  const unfit = whyUnfit(config, claims);
  if (unfit !== undefined) return refusal('invalid_grant', unfit);
  const tokens = {
    ...others,
    id_token: idToken,
    ...(await accessTokenOf(dependencies, claims, clientId, jkt)),
    ...(refresh !== undefined && {
      refresh_token: await keys.seal({ refresh, jkt, provider: config.issuer }),
    }),
  };
  return { status: 200, body: tokens };
}

/** Asks the provider on the device's behalf. */
async function relay(
  { config: { clientId }, provider }: Dependencies,
  to: 'device' | 'token',
  form: URLSearchParams,
): Promise<Answer> {
  if (clientId === undefined || form.get('client_id') !== clientId) return OTHER_CLIENT;
  const response = await provider.relay(to, clientId, form);
  const body = propertiesOf(await response?.json().catch(() => undefined));
  // Treat a redirect like an outage. It is not followed.
  if (response === undefined || response.status >= 500 || (!response.ok && response.status < 400))
    return PROVIDER_AWAY;
  // These errors are about the exchange, not the device. (Attack: somebody sends invented codes until the
  // provider blocks the exchange for a while. Other people's devices must not conclude that their logins
  // have ended.) Auth0 also uses status 429 to tell one device to poll less often.
  if (response.status === 429 && !(form.has('device_code') && body['error'] === 'slow_down'))
    return unavailable('the provider refuses this exchange');
  if (body['error'] === 'invalid_client' || body['error'] === 'unauthorized_client')
    return unavailable('the provider refuses this exchange: check its clientId, its secret and its grants');
  return { status: response.status, body };
}

const isAnonymous = (claims: JWTPayload): boolean =>
  claims['is_anonymous'] === true || propertiesOf(claims['firebase'])['sign_in_provider'] === 'anonymous';

export const issuerOf = ({ signAs, issuer }: Config): string => signAs.issuer ?? issuer;
export const subjectSource = ({ signAs, subjectClaim }: Config): string => signAs.subjectFrom ?? subjectClaim;

/** @returns why a valid ID token gets no access token; undefined if it gets one */
function whyUnfit(config: Config, claims: JWTPayload): string | undefined {
  if (isAnonymous(claims) && config.allowAnonymous === false)
    return 'the login is anonymous, and this exchange has allowAnonymous set to false';
  const name = subjectSource(config);
  // Never fall back on another claim. (Attack: a new provider gives somebody the `sub` that the old one had
  // given to the owner of an account.)
  if (claims[name] === undefined)
    return `the ID token lacks the claim ${name}: ask for a scope that has it, or have an administrator set it`;
  return isSubject(claims[name])
    ? undefined
    : `the claim ${name} of the ID token must be a string of 1 to ${SUBJECT_BYTES_MAX} bytes`;
}

/**
 * Signs an access token for a login. Besides the subject, it copies the claims that say how the person signed
 * in, for the nodes' `requiredClaims`.
 */
export async function accessTokenOf(
  { config, keys }: Pick<Dependencies, 'config' | 'keys'>,
  login: JWTPayload,
  client: string | undefined,
  jkt: string,
) {
  const kept = ['sub', 'aal', 'acr', 'amr'].map((claim) => [claim, login[claim]]);
  const mayCreateAccount = config.allowAnonymous === true || !isAnonymous(login);
  const aud = mayCreateAccount ? config.audience : existingAccountAudience(config.audience);
  const subject = { [config.subjectClaim]: login[subjectSource(config)] };
  const own = { iss: issuerOf(config), aud, client_id: client, cnf: { jkt } };
  const claims = { ...Object.fromEntries(kept), ...subject, ...own };
  const accessToken = await keys.sign(claims, `${ACCESS_TOKEN_SECONDS}s`);
  return { access_token: accessToken, token_type: 'DPoP', expires_in: ACCESS_TOKEN_SECONDS };
}

/** @returns the refresh token of the provider, if this provider issued it for this key */
async function unsealRefreshToken(
  { config, keys }: Dependencies,
  sealed: string,
  jkt: string,
): Promise<string | undefined> {
  try {
    // A refresh token without a provider is from a release that always signed under the provider's name.
    const { refresh, jkt: owner, provider = issuerOf(config) } = await keys.open(sealed);
    return owner === jkt && provider === config.issuer ? String(refresh) : undefined;
  } catch (error) {
    if (error instanceof errors.JOSEError) return undefined;
    throw error;
  }
}
