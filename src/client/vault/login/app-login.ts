/**
 * Gets access tokens through the app's `login`. A device that has connected before can connect again while the
 * token exchange is down.
 */
import { fail, HoldfastError, propertiesOf, Secret, toBase64url, utf8 } from '#protocol/base';
import { clientKeyJwk, type PublicJwk } from '#protocol/registration';
import { hash } from '#protocol/statements';
import type { TextStorage } from '../device-state/versioned-json.ts';
import { claimsOf, payloadOf } from './access-token.ts';
import { type AccessTokenOptions, accessTokenFor, nonceFor } from './id-token.ts';

/** The values that a login may need to bind its token to this device. */
export interface LoginRequest {
  /** The thumbprint of the client key (RFC 7638), for the claim `nonce` or `cnf.jkt`. */
  readonly nonce: string;
  /** The public client key. */
  readonly clientKey: PublicJwk;
  /** The earlier access token, if it has expired or was refused. If this is set, do not return a cached token. */
  readonly refused?: string;
}

interface Options extends AccessTokenOptions {
  readonly login: (request: LoginRequest) => Promise<string> | string;
  readonly subjectClaim: string;
  readonly accounts: TextStorage | undefined;
}

/**
 * Matches the network errors of each engine's `fetch`, Node's sockets, Swift and identity providers' libraries.
 * Checking for `TypeError` is not enough: calling a method on `null` after a logout throws one too.
 */
const NETWORK_FAILURE =
  /network|offline|fetch failed|failed to fetch$|load failed|retryable|TimeoutError|URLError|\bE(CONN|NOTFOUND|AI_AGAIN|TIMEDOUT|[A-Z]+UNREACH)/im;
const CAUSES_MAX = 4;

function isNetworkFailure(error: unknown, depth = 0): boolean {
  const { name, code, message, cause } = propertiesOf(error);
  if (NETWORK_FAILURE.test([name, code, message].filter((part) => typeof part === 'string').join('\n')))
    return true;
  return cause !== undefined && depth < CAUSES_MAX && isNetworkFailure(cause, depth + 1);
}

export class AppLogin {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /**
   * Gets the first access token. If the token exchange is down, it returns a saved, unsigned token that only
   * identifies the account. The nodes refuse that token, which triggers a renewal.
   */
  async first(): Promise<Secret<string>> {
    const token = await this.#logIn();
    try {
      return await this.#bind(token);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'account-service-away') throw error;
      const kept = await this.#useAccounts(token, (accounts, name) => accounts.getItem(name));
      if (!kept) throw error;
      return new Secret(kept);
    }
  }

  async renew(refused: Secret<string>): Promise<Secret<string>> {
    return this.#bind(await this.#logIn(refused.reveal()));
  }

  /**
   * Calls the app's `login`.
   * @throws `account-service-away` for a failure of the network; all else as the app threw it
   */
  async #logIn(refused?: string): Promise<string> {
    const {
      login,
      clientKey: { publicKey },
    } = this.#options;
    try {
      return await login({
        nonce: nonceFor(publicKey),
        clientKey: clientKeyJwk(publicKey),
        ...(refused && { refused }),
      });
    } catch (error) {
      if (error instanceof HoldfastError || !isNetworkFailure(error)) throw error;
      return fail('account-service-away', "the app's login cannot reach its server", {}, error);
    }
  }

  async #bind(token: string): Promise<Secret<string>> {
    const { subjectClaim } = this.#options;
    const exchange = payloadOf(token)['cnf'] === undefined ? this.#options.exchange : undefined;
    const accessToken = new Secret(await accessTokenFor(token, { ...this.#options, exchange }));
    if (exchange === undefined) return accessToken;
    const { issuer, subject } = claimsOf(accessToken, subjectClaim);
    const claims = JSON.stringify({ iss: issuer, [subjectClaim]: subject, cnf: {} });
    const unsigned = `e30.${toBase64url(utf8(claims))}.`;
    await this.#useAccounts(token, async (accounts, name) => {
      if ((await accounts.getItem(name)) !== unsigned) await accounts.setItem(name, unsigned);
    });
    return accessToken;
  }

  /**
   * Accesses the cache that maps a login to its account, because the exchange may issue tokens with another issuer
   * and subject. Storage errors are ignored, so that they cannot stop a login.
   */
  async #useAccounts<T>(
    token: string,
    use: (accounts: TextStorage, name: string) => T,
  ): Promise<Awaited<T> | undefined> {
    const { accounts, exchange } = this.#options;
    const { iss, sub } = payloadOf(token);
    if (accounts === undefined || sub === undefined) return undefined;
    try {
      return await use(accounts, `holdfast.account.${hash(utf8(JSON.stringify([exchange, iss, sub])))}`);
    } catch {
      return undefined;
    }
  }
}
