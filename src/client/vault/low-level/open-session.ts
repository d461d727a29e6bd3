/**
 * Opens a session from the options: which fleet and account it is for, and how to reach the nodes of all
 * fleets.
 */

import { fail, type Id, systemClock, systemRandom } from '#protocol/base';
import {
  activeFleet,
  type EntryFleet,
  type FleetEntry,
  fleetById,
  fleetsBeside,
  reviveEntry,
} from '#protocol/fleet';
import { accountId, type SlotAddress } from '#protocol/registration';
import type { LearnedFleet } from '../fleet-keys/learn.ts';
import { claimsOf, RenewingAccessToken } from '../login/access-token.ts';
import { type BundleExchange, FleetHttp } from '../transport/fleet-http.ts';
import { fetchOf } from '../transport/platform-fetch.ts';
import type { VaultClientOptions } from './options.ts';
import type { Session } from './session.ts';

const PATIENCE_MS = 45_000;
/** How long to wait for another fleet. The client only asks it who owns the account, and it may be gone. */
const ELSEWHERE_PATIENCE_MS = 10_000;

type Account = Omit<SlotAddress, 'method'>;

export interface OpenedSession {
  readonly session: Session;
  readonly account: Account;
  /** Works like `VaultClient.requireRegistering`. */
  readonly requireRegistering: () => void;
}

/**
 * Returns the account that the access token names, and the entry with the fleets that may keep it.
 * @throws `pass-refused`
 */
export function accountIn(options: VaultClientOptions): {
  readonly entry: FleetEntry;
  readonly account: Account;
} {
  const entry = 'learned' in options ? options.learned.trusted.entry : reviveEntry(options.entry);
  const { issuer, subject } = claimsOf(options.accessToken, options.subjectClaim);
  return { entry, account: { tenant: options.tenant, account: accountId(entry.namespace, issuer, subject) } };
}

/**
 * Chooses the fleet, and creates the session of a client.
 * @throws `pass-refused` if the access token names no account; `not-found` if the entry has no such fleet;
 *   `untrusted-answer` for simulated tokens that `allowSimulated` does not accept
 */
export function openSession(options: VaultClientOptions): OpenedSession {
  const { chosen, learned } = chooseFleet(options);
  const { entry, account } = accountIn(options);
  const forked = new Set<Id>();
  if (options.onFork !== undefined)
    chosen.fleet.successors.onFork((fork) => {
      if (!forked.has(fork.node)) options.onFork?.(fork);
      forked.add(fork.node);
    });
  // Begin at a random node. If all clients used the same one, it could drop their guesses and so lock all of
  // them out.
  const [randomIndex = 0] = systemRandom(1);
  const transportTo = (reached: EntryFleet) => ({
    urls: urlsFrom(reached, options.first ?? randomIndex),
    fetch: fetchOf(options.fetch),
  });
  const bundle = learned && { bundle: bundleExchangeOf(learned) };
  const shared = {
    accessToken: new RenewingAccessToken(options, options.clock ?? systemClock),
    clientKey: options.clientKey,
    pendingStore: options.pendingStore,
    clock: options.clock ?? systemClock,
    nodeClock: { aheadMs: 0 },
    tools: {
      random: options.random ?? systemRandom,
      ...(options.argon2id && { argon2id: options.argon2id }),
    },
  };
  const session = {
    ...shared,
    fleet: chosen.fleet,
    http: new FleetHttp({ ...transportTo(chosen), ...bundle }),
    patienceMs: options.patienceMs ?? PATIENCE_MS,
    elsewhere: fleetsBeside(entry, chosen.fleet.id).map((other) => ({
      ...shared,
      fleet: other.fleet,
      http: new FleetHttp(transportTo(other)),
      patienceMs: ELSEWHERE_PATIENCE_MS,
      elsewhere: [],
    })),
  };
  return { session, account, requireRegistering: () => requireRegistering(chosen, learned) };
}

function requireRegistering({ state, fleet }: EntryFleet, learned: LearnedFleet | undefined): void {
  if (state !== 'active')
    fail('not-allowed', `this fleet is ${state}, and takes no registrations: move to the newer one first`, {
      fleet: fleet.id,
    });
  learned?.requireRegistering();
}

function chooseFleet(options: VaultClientOptions): {
  readonly chosen: EntryFleet;
  readonly learned?: LearnedFleet;
} {
  const { fleet } = options;
  if ('learned' in options) {
    const learned = options.learned.in(fleet);
    return { chosen: learned.trusted.fleet, learned };
  }
  const { allowSimulated = false } = options;
  const entry = reviveEntry(options.entry);
  const tolerance = { allowSimulated };
  return { chosen: fleet === undefined ? activeFleet(entry, tolerance) : fleetById(entry, fleet, tolerance) };
}

function urlsFrom({ nodes }: EntryFleet, first: number): readonly string[] {
  const listed = nodes.map((node) => node.url.replace(/\/$/, ''));
  return listed.map((_, i) => listed[(i + first) % listed.length] as string);
}

function bundleExchangeOf(learned: LearnedFleet): BundleExchange {
  return { digest: learned.trusted.bundle.digest, hear: (text, from) => learned.hear(text, from) };
}
