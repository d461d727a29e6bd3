/**
 * Refuses requests during a lasting overload, without calling the core. Checking an access token and looking
 * up a slot, only to refuse the request, would take time from the users who are being served.
 */
import { decodeJwt } from 'jose';
import { type Admission, add } from './admission.ts';

interface Issuer {
  readonly tenant: string;
  /**
   * For each of this issuer's access tokens: how many first requests it has here now. A device sends several
   * at once.
   */
  readonly accessTokens: Map<string, number>;
}

export class LoadShedder {
  readonly #admission: Admission;
  /**
   * The issuers, by `iss`. Only verified access tokens add an entry, so an unauthenticated caller cannot fill
   * the map.
   */
  readonly #issuers = new Map<unknown, Issuer>();

  constructor(admission: Admission) {
    this.#admission = admission;
  }

  /** Call it when the core has verified an access token. */
  learn(accessToken: string, tenant: string): void {
    const iss = issuerOf(accessToken);
    if (!this.#issuers.has(iss)) this.#issuers.set(iss, { tenant, accessTokens: new Map() });
  }

  /**
   * Runs the authentication of an operation's first request, unless the tenant is overloaded. The access
   * token is not verified yet, so it is used only to decide whether to refuse.
   * @throws `overloaded` without having called `perform`
   */
  async run<T>(accessToken: string, perform: () => Promise<T>): Promise<T> {
    const issuer = this.#issuers.get(issuerOf(accessToken));
    if (issuer !== undefined && !issuer.accessTokens.has(accessToken))
      this.#admission.requireRoom(issuer.tenant, issuer.accessTokens.size);
    return this.count(accessToken, perform);
  }

  /** Runs `perform`, and counts it as a first request of this access token meanwhile. It never refuses. */
  async count<T>(accessToken: string, perform: () => Promise<T>): Promise<T> {
    const accessTokens = this.#issuers.get(issuerOf(accessToken))?.accessTokens;
    if (accessTokens === undefined) return perform();
    add(accessTokens, accessToken, 1);
    return perform().finally(() => add(accessTokens, accessToken, -1));
  }
}

function issuerOf(accessToken: string): unknown {
  try {
    return decodeJwt(accessToken).iss;
  } catch {
    return undefined;
  }
}
