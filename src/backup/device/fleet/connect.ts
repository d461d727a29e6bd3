/**
 * Runs work in a session with a fleet: gets its keys, logs in, resumes pending operations, and afterwards
 * closes all connections.
 */

import type { Fetch, FleetKeys } from '#client';
import type { PublishedProfile } from '#platform/deployment';
import { readText } from '#platform/system';
import { fail, type Id } from '#protocol/base';
import { resumePending } from '../account/resume.ts';
import type { DeviceHome } from '../home.ts';
import { signIn } from '../login/device-flow.ts';
import type { Profile } from '../state.ts';
import type { Log } from '../ui.ts';
import { openWeb } from './http.ts';
import { profileFor, readFleetKeys } from './keys.ts';
import { type FleetSession, openSession } from './session.ts';

export interface DeviceSession extends FleetSession {
  readonly profile: Profile;
}

/**
 * @param where the fleet that a backup names, or `active` for one that takes registrations; by default the
 *   fleet that holds the key of this device's backups, or else of this account
 */
export async function withSession<T>(
  home: DeviceHome,
  log: Log,
  work: (session: DeviceSession) => Promise<T>,
  where?: Id | 'active',
): Promise<T> {
  const profile = await home.load();
  const fleet = fleetIn(profile, where);
  const trusted = profileFor(profile, fleet);
  return withWeb(trusted, async (fetch) => {
    const session = await openSession(home, trusted, fleet, fetch, log);
    if (session.fleet.state === 'retiring') log(retirementWarning(session.fleet.since));
    try {
      return await work({ ...session, profile: await resumePending(home, profile, session, log) });
    } finally {
      if (!(await session.client.flush()))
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
  return withWeb(trusted, async (fetch) =>
    work(profile, await readFleetKeys(home, trusted, fleet, fetch, log), fetch),
  );
}

export async function withWeb<T>(
  { caFile }: PublishedProfile,
  work: (fetch: Fetch) => Promise<T>,
): Promise<T> {
  const web = openWeb(caFile === undefined ? undefined : readText(caFile, { key: 'caFile', orLatin1: true }));
  try {
    return await work(web.fetch);
  } finally {
    await web.close();
  }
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
  const signedIn = await withWeb(published, (fetch) => signIn({ ...accounts, fetch }, show));
  await home.setUp(published, signedIn.user);
  await home.withLock(() => home.saveLogin(signedIn.stored));
  return signedIn.user;
}

function fleetIn({ backup }: Profile, where: Id | 'active' | undefined): Id | 'active' | undefined {
  return where ?? backup?.fleet;
}

function retirementWarning(sinceMs: number): string {
  const since = new Date(sinceMs).toISOString().slice(0, 10);
  return `warning: this fleet is being retired as of ${since}, and will be shut down: move your key to the newer fleet with holdfast move`;
}
