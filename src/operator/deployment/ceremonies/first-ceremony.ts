/** Builds the parameters of a deployment's first ceremony, and the parts that all its ceremonies share. */

import { ACCOUNTS_DEFAULT, PAGES_DEFAULT } from '#hsm/provisioning';
import { isoSeconds } from '#protocol/base';
import type { AttendedParameters, Custodian } from '../../ceremony/participants.ts';
import type { DeploymentParameters } from '../../ceremony/plans/deployment.ts';
import type { NamedToken } from '../../ceremony/plans/kind.ts';
import type { FirstRoot } from '../../ceremony/plans/operator-keys.ts';
import type { CounterRoom } from '../../ceremony/steps/counters.ts';
import { applianceFor, hostOf, withCustody } from '../appliances/host-files.ts';
import {
  type Deployment,
  type HostKeys,
  type Keeper,
  LOGGED_ROLES,
  RELEASE_ROLE,
  type Site,
} from '../deployment.ts';
import { firstCeremonyName } from '../fleet-lineage/lineage.ts';
import type { Release } from '../release/release.ts';
import type { CeremonyHistory } from './history.ts';

/** How long the first fleet entry is valid. Clients that pin it keep it for as long as the fleet lives. */
const VALID_MS = 10 * 365 * 86_400_000;

/** A group of tokens whose cards the same custodians hold. */
export interface Holding {
  readonly role: string;
  readonly tokens: readonly string[];
  readonly custodians: readonly Keeper[];
}

export function attendedOf(
  { people: { operator, observers, threshold, signersHoldCards }, network }: Deployment,
  ceremony: string,
  holdings: readonly Holding[],
): AttendedParameters {
  const custodians = new Map<string, Custodian>();
  for (const { tokens, custodians: keepers } of holdings)
    for (const keeper of keepers) {
      const before = custodians.get(keeper.name);
      custodians.set(keeper.name, { ...before, ...keeper, tokens: [...(before?.tokens ?? []), ...tokens] });
    }
  const roles = [...Map.groupBy(holdings, ({ role }) => role)].map(([name, all]) => ({
    name,
    tokens: all.flatMap(({ tokens }) => tokens),
  }));
  return {
    ceremony,
    ...(network !== undefined && { network }),
    people: { operator, observers, ...(signersHoldCards && { signersHoldCards }) },
    custody: { threshold, custodians: [...custodians.values()], roles },
  };
}

/**
 * Decides the capacity of new tokens' guess counters, as a number of pages or of accounts. By default only SoftHSM
 * and appliances get a number of pages, because a page holds far fewer accounts in an HSM than in SoftHSM.
 */
export function counterRoom(
  { pages, accounts, sites }: Deployment,
  ceremonies?: CeremonyHistory,
): CounterRoom {
  if (pages !== undefined) return { pages };
  if (accounts !== undefined) return { accounts };
  // If the fleet began with a number of pages, keep using pages. Its counters then stay in the tokens, which
  // a standby host may rely on.
  if (ceremonies?.all[0]?.parameters['pages'] !== undefined) return { pages: PAGES_DEFAULT };
  const hasHsm = sites.some(({ token, spare = token }) => 'module' in token.token || 'module' in spare.token);
  const isInReach = sites.every(({ custody }) => custody === 'cards');
  return hasHsm && isInReach ? { accounts: ACCOUNTS_DEFAULT } : { pages: PAGES_DEFAULT };
}

export const keyNameOf = ({ name }: Deployment): string => `${name}/holdfast-code`;

export const loggedHoldings = ({ people: { custodians } }: Deployment): Holding[] =>
  Object.entries(LOGGED_ROLES).map(([role, tokens]) => ({ role, tokens, custodians }));

/**
 * Builds the parameters of the first ceremony.
 * @param root the first root, if the same ceremony is to sign it
 */
export function firstParameters(
  deployment: Deployment,
  release: Release,
  nowMs: number,
  root?: FirstRoot,
): DeploymentParameters {
  const { version, platform, measurement } = release;
  const located = (site: Site, token: NamedToken, host: HostKeys) =>
    withCustody(site, token, () => applianceFor(deployment, host, release));
  const { name, signing, sites, people } = deployment;
  const holdings = [
    { role: RELEASE_ROLE, tokens: [signing.name], custodians: people.custodians },
    ...sites.map(({ role, token, spare, custodians }) => ({
      role,
      tokens: [token.name, ...(spare ? [spare.name] : [])],
      custodians,
    })),
    ...(root ? loggedHoldings(deployment) : []),
  ];
  const attended = attendedOf(deployment, firstCeremonyName(deployment), holdings);
  return {
    ...attended,
    namespace: name,
    quorum: Math.floor(sites.length / 2) + 1,
    validFrom: isoSeconds(nowMs),
    validUntil: isoSeconds(nowMs + VALID_MS),
    ...counterRoom(deployment),
    nodes: sites.map((site) => {
      const { token, region, operator, url } = site;
      const host = deployment.runtime === 'appliance' && { host: hostOf(deployment, site, measurement) };
      return { ...located(site, token, site), region, operator, url, ...host };
    }),
    spares: sites.flatMap((site) =>
      site.spare ? [{ ...located(site, site.spare, site.spareHost), node: site.name }] : [],
    ),
    signing: { ...signing, keyName: keyNameOf(deployment) },
    release: { version, platform, measurement },
    ...(root && { root }),
    custody: { ...attended.custody, inOneTurn: true },
    checklists: true,
  };
}
