/**
 * Finds the fleet of an account without a backup's header. An operator may have several fleets as one service. An
 * account begins in the fleet that its id and the weights in the fleet entry select (protocol/fleet/home.ts). The
 * weights change over the years, so the account may be in another fleet. The client asks the selected fleet first,
 * and all others at once if the account is not there. So it asks each fleet at most once, and for most accounts
 * only one fleet.
 */

import { fail, type Id } from '#protocol/base';
import { fetchHasOwner, homeOf } from '#protocol/client';
import type { EntryFleet } from '#protocol/fleet';
import { PASSCODE } from '#protocol/registration';
import { verifyP256 } from '#protocol/statements';
import { accountIn, openSession } from './open-session.ts';
import type { VaultClientOptions } from './options.ts';
import { runMachine } from './run-machine.ts';
import type { Session } from './session.ts';

type State = Exclude<EntryFleet['state'], 'retired'>;

/** How long to wait for one fleet. If it is gone, the key may still be in another one. */
const PATIENCE_MS = 10_000;

/** Sorts the active fleets first, then the retiring ones, newest first: the newest has the latest passcode. */
export const newestFirst = (fleets: readonly EntryFleet[]): readonly EntryFleet[] => [
  ...fleets.filter(({ state }) => state === 'active'),
  ...fleets.filter(({ state }) => state !== 'active').sort((a, b) => b.since - a.since),
];

/**
 * Finds the fleet that keeps the key of this account. Call it before you make a `VaultClient` on a device
 * that knows no backup, and pass the result on as `fleet`.
 * @param options the options of the client that you are going to make
 * @param among states of the fleets to look in; with `['active']` you get a fleet that takes registrations
 * @returns the id of the fleet with the key. If none has one, the fleet in which the account would be created. If a
 *   fleet that may have the key gives no clear answer, that fleet.
 * @throws `pass-refused` if the access token names no account; `not-found` if no fleet takes new accounts
 */
export async function findFleet(
  options: VaultClientOptions,
  among: readonly State[] = ['active', 'retiring'],
): Promise<Id> {
  const { entry, account } = accountIn(options);
  const home = homeOf(entry, account.account)?.fleet.id;
  const others = among.flatMap((wanted) =>
    newestFirst(entry.fleets).filter(({ state, fleet }) => state === wanted && fleet.id !== home),
  );
  const first =
    home ??
    others[0]?.fleet.id ??
    fail('not-found', 'the fleet entry names no fleet that takes new accounts');
  if (others.every(({ fleet }) => fleet.id === first)) return first;
  const { session } = openSession({ ...options, fleet: first, patienceMs: PATIENCE_MS });
  const place = { ...account, method: PASSCODE };
  const hasAccount = (there: Session): Promise<boolean | undefined> => {
    const client = { fleet: there.fleet, place, verify: options.verify ?? verifyP256 };
    return runMachine(there, client, fetchHasOwner(client), {});
  };
  const there = await hasAccount(session);
  if (there === true) return first;
  const candidates = others.flatMap((other) =>
    session.elsewhere.filter(({ fleet }) => other.fleet.id === fleet.id),
  );
  const owned = await Promise.all(candidates.map(hasAccount));
  const found =
    candidates[owned.indexOf(true)] ?? (there === undefined ? session : candidates[owned.indexOf(undefined)]);
  return found?.fleet.id ?? first;
}
