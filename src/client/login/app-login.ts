/** Gets access tokens through the app's `login`, and lets a device that has been here before connect without the exchange. */
import { fail, HoldfastError, propertiesOf, Secret, toBase64url, utf8 } from '#protocol/base';
import { clientKeyJwk, type PublicJwk } from '#protocol/registration';
import { hash } from '#protocol/statements';
import type { TextStorage } from '../device-state/versioned-json.ts';
import { claimsOf, payloadOf } from './access-token.ts';
import { type AccessTokenOptions, accessTokenFor, nonceFor } from './id-token.ts';

/** What a login may need to bind its token to this device. */
export interface LoginRequest {
  /** The thumbprint of the client key (RFC 7638), for the claim `nonce` or `cnf.jkt`. */
  readonly nonce: string;
  /** The public client key. */
  readonly clientKey: PublicJwk;
  /** Set if an earlier access token no longer serves: that token. Do not return a cached token then. */
  readonly refused?: string;
}

interface Options extends AccessTokenOptions {
  readonly login: (request: LoginRequest) => Promise<string> | string;
  readonly subjectClaim: string;
  readonly accounts: TextStorage | undefined;
}

/**
 * How `fetch` of each engine, Node's sockets, Swift and the libraries of providers name a failure of the network. A
 * `TypeError` alone does not tell: asking `null` for a token, after a logout, throws one too.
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
   * While the exchange is unavailable, the result only names the account. The nodes refuse it, and so it gets
   * renewed.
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

  /** The exchange may sign under other names than the token has. A storage that fails here must not stop a login. */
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
