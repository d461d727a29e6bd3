/** The access token of a session: reads whose it is, and renews it. */
import {
  type Clock,
  fail,
  fromBase64url,
  fromUtf8,
  HoldfastError,
  propertiesOf,
  type Secret,
} from '#protocol/base';
import { canonicalIssuer } from '#protocol/registration';
import type { ClientSessionOptions } from '../low-level/options.ts';

/** How long before its end an access token is renewed, so that it lasts for the request. */
const MARGIN_MS = 10_000;

/** The claims of a JWT, not verified. None if the text is no JWT. */
export function payloadOf(token: string): Readonly<Record<string, unknown>> {
  try {
    return propertiesOf(JSON.parse(fromUtf8(fromBase64url(token.split('.')[1] ?? ''))));
  } catch {
    // The error of JSON.parse would quote the token.
    return {};
  }
}

/**
 * Reads the account from the access token without verifying it. With a false claim the client names an
 * account that the nodes refuse.
 */
export function claimsOf(
  accessToken: Secret<string>,
  subjectClaim = 'sub',
): { issuer: string; subject: string } {
  const { iss, cnf, [subjectClaim]: subject } = payloadOf(accessToken.reveal());
  if (typeof iss !== 'string' || typeof subject !== 'string')
    return fail('pass-refused', 'the access token is not a JWT with issuer and subject', { subjectClaim });
  // An access token with `cnf` is no ID token. Its signer chose the spelling, and accounts may depend on that.
  return { issuer: cnf === undefined ? canonicalIssuer(iss) : iss, subject };
}

interface Login extends Pick<ClientSessionOptions, 'accessToken' | 'renewAccessToken'> {
  readonly subjectClaim?: string | undefined;
}

export class RenewingAccessToken {
  readonly #renew: ClientSessionOptions['renewAccessToken'];
  readonly #subjectClaim: string | undefined;
  readonly #clock: Clock;
  #accessToken: Secret<string>;
  #dueMs: number;
  #renewing: Promise<void> | undefined;

  constructor({ accessToken, renewAccessToken, subjectClaim }: Login, clock: Clock) {
    this.#accessToken = accessToken;
    this.#renew = renewAccessToken;
    this.#subjectClaim = subjectClaim;
    this.#clock = clock;
    this.#dueMs = this.#dueMsOf(accessToken);
  }

  /**
   * Makes a call, and repeats it once with a new access token if the nodes refuse this one. Such a call has
   * cost no guess. Only the nodes know for sure when an access token ends: this device may have a wrong
   * clock.
   */
  async use<T>(call: (accessToken: Secret<string>) => Promise<T>): Promise<T> {
    if (this.#renew === undefined) return call(this.#accessToken);
    // The access token may still serve, also while the login is down.
    if (this.#clock() >= this.#dueMs) await this.#renewOnce().catch(() => undefined);
    const used = this.#accessToken;
    try {
      return await call(used);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'pass-refused') throw error;
      if (this.#accessToken === used) await this.#renewOnce();
      if (this.#accessToken.reveal() === used.reveal()) throw error;
      return call(this.#accessToken);
    }
  }

  /** Calls that run at the same time share one renewal: most providers take a refresh token only once. */
  #renewOnce(): Promise<void> {
    this.#renewing ??= this.#replace().finally(() => {
      this.#renewing = undefined;
      this.#dueMs = this.#dueMsOf(this.#accessToken);
    });
    return this.#renewing;
  }

  async #replace(): Promise<void> {
    const old = this.#accessToken;
    let accessToken: Secret<string>;
    try {
      accessToken = (await this.#renew?.(old)) ?? old;
    } catch (error) {
      // The machines keep a result that they have only through errors of Holdfast.
      if (error instanceof HoldfastError) throw error;
      return fail('pass-refused', 'the login has expired, and could not be renewed', {}, error);
    }
    const before = claimsOf(old, this.#subjectClaim);
    const now = claimsOf(accessToken, this.#subjectClaim);
    if (before.issuer !== now.issuer || before.subject !== now.subject)
      fail('pass-refused', 'somebody else is logged in now: connect again for that account');
    this.#accessToken = accessToken;
  }

  /** Never, for an access token that looks expired already: with a fast clock every call would renew it. */
  #dueMsOf(accessToken: Secret<string>): number {
    const dueMs = Number(payloadOf(accessToken.reveal())['exp']) * 1000 - MARGIN_MS;
    return dueMs > this.#clock() ? dueMs : Number.POSITIVE_INFINITY;
  }
}
