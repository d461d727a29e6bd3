/** Sets a device up for a fleet, and connects to that with the device's login and stores. */

import type { Vault, VaultPolicy } from '#client';
import { connect } from '#client/node';
import type { PublishedProfile } from '#platform/deployment';
import { readText } from '#platform/system';
import { fail, type Id, toBase64url } from '#protocol/base';
import type { DeviceHome } from '../home.ts';
import { signIn } from '../login/device-flow.ts';
import { credentialsOf } from '../login/login.ts';
import type { Profile } from '../state.ts';
import type { Log } from '../ui.ts';
import { argon2id } from './argon2id.ts';
import { openWeb, withWeb } from './http.ts';
import { profileFor, trustOf, trustStoreIn, warnOf } from './keys.ts';
import { pendingStoreIn } from './pending-store.ts';

/**
 * Sets this device up for a fleet. Signs in first if the fleet's users log in at an OpenID provider.
 * @param user required without an OpenID provider
 * @param show tells the person where to go in any browser, and the code to enter there
 * @returns the person's name at the account service
 */
export async function setUpDevice(
  home: DeviceHome,
  published: PublishedProfile,
  user: string | undefined,
  show: (url: string, code: string) => void,
): Promise<string> {
  const { accounts } = published;
  if (typeof accounts === 'string') {
    const name =
      user ?? fail('configuration', 'this fleet needs your name at its account service: --user NAME');
    await home.setUp(published, name);
    return name;
  }
  const signedIn = await withWeb(published.caFile, (fetch) => signIn({ ...accounts, fetch }, show));
  await home.setUp(published, signedIn.user);
  await home.withLock(() => home.saveLogin(signedIn.stored));
  return signedIn.user;
}

const unreachedWarning = (fleet: Id): string =>
  `warning: fleet ${fleet.slice(0, 8)} does not answer, so this leaves out what it may still have of your account. A recovery method that you remove or replace may go on working there. When it is back: holdfast move`;

function retirementWarning(sinceMs: number): string {
  const since = new Date(sinceMs).toISOString().slice(0, 10);
  return `warning: this fleet is being retired as of ${since}, and will be shut down: move your key to the newer fleet with holdfast move`;
}

/** The connections of one command. */
export class Connector {
  readonly #home: DeviceHome;
  readonly #log: Log;
  readonly #policy: VaultPolicy;
  /** By the file of the authorities that they trust. */
  readonly #webs = new Map<string | undefined, ReturnType<typeof openWeb>>();
  readonly #named = new Map<Id, Vault>();

  constructor(home: DeviceHome, log: Log, policy: VaultPolicy) {
    this.#home = home;
    this.#log = log;
    this.#policy = policy;
  }

  /**
   * Gets the fleet keys, logs in, and opens the vault.
   * @param fleet by default the one that keeps the account
   * @throws `wrong-fleet` if the entry does not name this fleet
   */
  async connect(own: Profile, fleet?: Id): Promise<Vault> {
    // Keep the vault of a named fleet: one of release 0.1 deletes only what the same vault has opened.
    const known = fleet && this.#named.get(fleet);
    if (known) return known;
    const [home, log, profile] = [this.#home, this.#log, profileFor(own, fleet)];
    const { fetch } = this.#webFor(profile.caFile);
    const { clientKey, login } = credentialsOf(home, profile, fetch);
    const vault = await connect({
      ...trustOf(profile, fetch, log),
      ...(fleet && { fleet }),
      login,
      argon2id,
      policy: this.#policy,
      onUnreached: (id) => log(unreachedWarning(id)),
      onFork: ({ node, incarnation, chain }) =>
        log(
          `warning: a token of node ${node} certified two different successors (incarnation ${incarnation}), so somebody misused its PIN. The second one is refused. Send this proof to the operator: ${toBase64url(chain)}`,
        ),
      stores: {
        clientKey,
        trustStore: (root) => trustStoreIn(home, root),
        pendingStore: (id) => pendingStoreIn(home, id),
      },
    });
    if (vault.fleet.state === 'retiring') log(retirementWarning(vault.fleet.since));
    if (fleet) this.#named.set(fleet, vault);
    return warnOf(vault, log);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#webs.values()].map((web) => web.close()));
  }

  #webFor(caFile: string | undefined): ReturnType<typeof openWeb> {
    const web = this.#webs.get(caFile) ?? openWeb(caFile && readText(caFile, { key: 'caFile' }));
    this.#webs.set(caFile, web);
    return web;
  }
}
