/**
 * Runs work in a session with a fleet: gets its keys, logs in, resumes pending operations, and afterwards
 * closes all connections.
 */

import type { Fetch, FleetKeys, Vault, VaultPolicy } from '#client';
import { connect } from '#client/node';
import type { PublishedProfile } from '#platform/deployment';
import { multiplyWithOpenSsl } from '#platform/openssl';
import { fail, type Id, toBase64url } from '#protocol/base';
import { noteWrongGuess } from '../account/own-guesses.ts';
import { resumePending } from '../account/resume.ts';
import type { DeviceHome } from '../home.ts';
import { signIn } from '../login/device-flow.ts';
import { credentialsOf } from '../login/login.ts';
import type { Profile } from '../state.ts';
import { deduplicate, type Log } from '../ui.ts';
import { withWeb } from './http.ts';
import { profileFor, readFleetKeys, trustOf, trustStoreIn, warnOf } from './keys.ts';
import { pendingStoreIn } from './pending-store.ts';

type FleetSession = Pick<Vault, 'account' | 'entry' | 'fleet' | 'otherFleets' | 'learned'> & {
  readonly vault: Vault;
};

export interface DeviceSession extends FleetSession {
  readonly profile: Profile;
}

/**
 * Connects to a fleet, runs `work`, and closes the connections.
 * @param where the fleet that a backup names, or `active` for one that takes registrations; by default the
 *   fleet that holds the key of this device's backups, or else of this account
 * @param policy for a passcode that `vault` stores
 */
export async function withSession<T>(
  home: DeviceHome,
  log: Log,
  work: (session: DeviceSession) => Promise<T>,
  where?: Id | 'active',
  policy: VaultPolicy = {},
): Promise<T> {
  const profile = await home.load();
  const fleet = fleetIn(profile, where);
  const trusted = profileFor(profile, fleet);
  return withWeb(trusted.caFile, async (fetch) => {
    const session = await openSession(home, trusted, fleet, fetch, log, policy);
    if (session.fleet.state === 'retiring') log(retirementWarning(session.fleet.since));
    try {
      return await work({ ...session, profile: await resumePending(home, profile, session.vault, log) });
    } catch (error) {
      await noteWrongGuess(home, session.vault, error);
      throw error;
    } finally {
      if (!(await session.vault.flush()))
        log('warning: too few nodes have recorded this success: the next command tells them again');
    }
  });
}

/** Gets the fleet's keys without a login. */
export async function withFleetKeys<T>(
  home: DeviceHome,
  log: Log,
  work: (profile: Profile, keys: FleetKeys, fetch: Fetch) => Promise<T>,
  where?: Id | 'active',
): Promise<T> {
  const profile = await home.load();
  const fleet = fleetIn(profile, where) ?? 'active';
  const trusted = profileFor(profile, fleet);
  return withWeb(trusted.caFile, async (fetch) =>
    work(profile, await readFleetKeys(home, trusted, fleet, fetch, log), fetch),
  );
}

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

function fleetIn({ backup }: Profile, where: Id | 'active' | undefined): Id | 'active' | undefined {
  return where ?? backup?.fleet;
}

const unreachedWarning = (fleet: Id): string =>
  `warning: fleet ${fleet.slice(0, 8)} does not answer, so this leaves out what it may still have of your account. A recovery method that you remove or replace may go on working there. When it is back: holdfast move`;

function retirementWarning(sinceMs: number): string {
  const since = new Date(sinceMs).toISOString().slice(0, 10);
  return `warning: this fleet is being retired as of ${since}, and will be shut down: move your key to the newer fleet with holdfast move`;
}

/**
 * Gets the fleet keys, logs in, and opens the vault.
 * @param fleet its id, or `active` for one that takes registrations; by default the one that keeps the account
 * @throws `wrong-fleet` if the entry does not name this fleet
 */
async function openSession(
  home: DeviceHome,
  profile: Profile,
  fleet: Id | 'active' | undefined,
  fetch: Fetch,
  log: Log,
  policy: VaultPolicy,
): Promise<FleetSession> {
  multiplyWithOpenSsl();
  const { clientKey, login } = credentialsOf(home, profile, fetch);
  const logOnce = deduplicate(log);
  const vault = await connect({
    ...trustOf(profile, fetch, log),
    ...(fleet && { fleet }),
    login,
    policy,
    onUnreached: (id) => logOnce(unreachedWarning(id)),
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
  return { ...warnOf(vault, log), vault };
}
