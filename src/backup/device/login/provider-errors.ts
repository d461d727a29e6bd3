/** Turns the errors of oauth4webapi into errors that name the cause. */
import * as oauth from 'oauth4webapi';
import { describeClock, fail, HoldfastError, propertiesOf, whyFetchFailed } from '#protocol/base';
import type { Provider } from './openid.ts';

/** A smaller difference is unlikely to be the cause of a refusal. */
const CLOCK_OFF_SECONDS = 30;

/**
 * Throws the error for a provider that could not be used.
 * @throws `request-expired`, `account-service-away`
 */
export async function failUnavailable({ issuer, exchange }: Provider, error: unknown): Promise<never> {
  if (error instanceof HoldfastError) throw error;
  requireRightClock(issuer, error);
  const who = exchange === undefined ? issuer : `${issuer}, or the exchange at ${exchange},`;
  const why = (await descriptionIn(error)) ?? whyFetchFailed(error);
  return fail('account-service-away', `${who} does not answer as documented: ${why}`, {}, error);
}

/** Throws the error for a failed first sign-in. @throws `pass-refused`, and as `failUnavailable` */
export function failSignIn(provider: Provider, error: unknown): Promise<never> {
  const { issuer, clientId } = provider;
  requireRightClock(issuer, error);
  const refusal = error instanceof oauth.ResponseBodyError ? error : undefined;
  if (refusal?.status === 401 || error instanceof oauth.WWWAuthenticateChallengeError)
    return fail(
      'pass-refused',
      `${issuer} refuses the client ${clientId}: check clientId in the profile. If the client has a secret, give it to an exchange, or name it as clientSecret`,
      { error: refusal?.error ?? 'invalid_client' },
    );
  if (refusal === undefined) return failUnavailable(provider, error);
  const why = refusal.error_description ?? refusal.error;
  return fail('pass-refused', `${issuer} refused the login: ${why}`, { error: refusal.error });
}

/** oauth4webapi does not read the body of a 5xx answer, in which an exchange says what is wrong. */
async function descriptionIn(error: unknown): Promise<string | undefined> {
  if (error instanceof oauth.ResponseBodyError) return error.error_description ?? error.error;
  const { cause } = propertiesOf(error);
  if (!(cause instanceof Response)) return undefined;
  const { error_description: why } = propertiesOf(await cause.json().catch(() => undefined));
  return typeof why === 'string' ? why : `status ${cause.status}`;
}

/**
 * A provider refuses a DPoP proof that is not dated now (RFC 9449, section 4.3). Its answer has the right
 * time. Keycloak has messages of its own, allows only seconds, and may send no date.
 */
function requireRightClock(issuer: string, error: unknown): void {
  if (!(error instanceof oauth.ResponseBodyError)) return;
  const isMisdated = error.error_description === 'DPoP proof is not active';
  if (!isMisdated && !error.error.includes('dpop')) return;
  const aheadSeconds = Math.round((Date.now() - Date.parse(error.response.headers.get('date') ?? '')) / 1000);
  if (Math.abs(aheadSeconds) > CLOCK_OFF_SECONDS)
    fail('request-expired', `${describeClock(aheadSeconds)}, so ${issuer} refuses it`);
  if (isMisdated) fail('request-expired', `the clock of this device differs from that of ${issuer}: set it`);
}
