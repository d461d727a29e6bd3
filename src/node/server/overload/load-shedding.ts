/**
 * Refuses people in lasting overload without asking the core. To check an access token and look a slot up, only to
 * refuse it, would take the time of those who are served.
 */
import { decodeJwt } from 'jose';
import { type Admission, add } from './admission.ts';

interface Issuer {
  readonly tenant: string;
  /** Its access tokens that have a first request here now, with the number of those. A device sends several at once. */
  readonly accessTokens: Map<string, number>;
}

export class LoadShedder {
  readonly #admission: Admission;
  /** By `iss`. Only verified access tokens add one, so a stranger cannot fill it. */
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
   * Runs the check of a first request. Its access token is not verified yet, so that decides only whether to refuse it.
   * @throws `overloaded` without having called `perform`
   */
  async run<T>(accessToken: string, perform: () => Promise<T>): Promise<T> {
    const issuer = this.#issuers.get(issuerOf(accessToken));
    if (issuer !== undefined && !issuer.accessTokens.has(accessToken))
      this.#admission.requireRoom(issuer.tenant, issuer.accessTokens.size);
    return this.count(accessToken, perform);
  }

  /** Runs a later step of a first request, which is not refused any more. */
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
