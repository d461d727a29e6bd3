/** Connects this device to its fleet, with the command's own login and files. */

import { type Fetch, PASSCODE, type Vault } from '#client';
import { connect, memoFiles } from '#client/node';
import { multiplyWithOpenSsl } from '#platform/openssl';
import type { Id } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import type { DeviceHome } from '../home.ts';
import { credentialsOf } from '../login/login.ts';
import type { Profile } from '../state.ts';
import type { Log } from '../ui.ts';
import { knownIn, trustOf, warnOf } from './keys.ts';

export type FleetSession = Pick<Vault, 'client' | 'entry' | 'fleet' | 'otherFleets' | 'learned'>;

/** Returns the part of a backup's header that says where its key is. */
export function depositAt({ client, entry }: FleetSession, recipient: string): Deposit {
  return { fleet: client.fleet, entry: entry.digest, slot: client.slot(PASSCODE), recipient };
}

/**
 * @param fleet its id, or `active` for one that takes registrations; by default the one that keeps the account
 * @throws `wrong-fleet` if the entry does not name this fleet
 */
export async function openSession(
  home: DeviceHome,
  profile: Profile,
  fleet: Id | 'active' | undefined,
  fetch: Fetch,
  log: Log,
): Promise<FleetSession> {
  multiplyWithOpenSsl();
  const { clientKey, login } = credentialsOf(home, profile, fetch);
  const vault = await connect({
    ...trustOf(profile, fetch, log),
    ...(fleet && { fleet }),
    login,
    stores: { clientKey, known: (root) => knownIn(home, root), memos: (id) => memoFiles(home.memosOf(id)) },
  });
  return warnOf(vault, log);
}
