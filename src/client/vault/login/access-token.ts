/** Reads the account from a session's access token, and renews the token. */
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

/** How long before its expiry an access token is renewed, so that it stays valid during the request. */
const MARGIN_MS = 10_000;

/** Returns a JWT's claims without verifying them, or an empty object if the text is not a JWT. */
export function payloadOf(token: string): Readonly<Record<string, unknown>> {
  try {
    return propertiesOf(JSON.parse(fromUtf8(fromBase64url(token.split('.')[1] ?? ''))));
  } catch {
    // Do not rethrow, because the error of JSON.parse would contain the token.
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
  // Canonicalise the issuer only for ID tokens. A token with `cnf` is not one: its signer chose the spelling, and
  // account ids may depend on that spelling.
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
   * Makes a call, and repeats it once with a new access token if the nodes refuse this one. A refused call costs no
   * guess. Only the nodes know for sure when an access token expires: this device may have a wrong clock.
   */
  async use<T>(call: (accessToken: Secret<string>) => Promise<T>): Promise<T> {
    if (this.#renew === undefined) return call(this.#accessToken);
    // Ignore a failed renewal: the current access token may still be valid while the login is down.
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

  /** Renews the token. Concurrent calls share one renewal: most providers accept a refresh token only once. */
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
      // Wrap other errors: the protocol's state machines keep a result that they already have only after a
      // `HoldfastError`.
      if (error instanceof HoldfastError) throw error;
      return fail('pass-refused', 'the login has expired, and could not be renewed', {}, error);
    }
    const before = claimsOf(old, this.#subjectClaim);
    const now = claimsOf(accessToken, this.#subjectClaim);
    if (before.issuer !== now.issuer || before.subject !== now.subject)
      fail('pass-refused', 'somebody else is logged in now: connect again for that account');
    this.#accessToken = accessToken;
  }

  /**
   * Returns when to renew the token. For one that already looks expired it returns infinity, because a device with
   * a fast clock would otherwise renew on every call.
   */
  #dueMsOf(accessToken: Secret<string>): number {
    const dueMs = Number(payloadOf(accessToken.reveal())['exp']) * 1000 - MARGIN_MS;
    return dueMs > this.#clock() ? dueMs : Number.POSITIVE_INFINITY;
  }
}
