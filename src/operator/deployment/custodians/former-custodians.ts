/**
 * Finds outdated cards that still open a token. Removing a custodian from the deployment file does not revoke their
 * card.
 */

import type { CeremonyHistory } from '../ceremonies/history.ts';
import { type Deployment, LOGGED_ROLES, RELEASE_ROLE } from '../deployment.ts';

/** Groups the tokens that have cards, each with its role and custodians according to the deployment file. */
export function cardGroups({ people, sites }: Deployment, ceremonies: CeremonyHistory) {
  const central = Object.entries({ [RELEASE_ROLE]: [ceremonies.signingToken], ...LOGGED_ROLES });
  return [
    ...central.map(([role, tokens]) => ({ role, tokens, custodians: people.custodians })),
    ...sites.map(({ name, role, custodians }) => {
      const { active, spare } = ceremonies.tokensOf(name);
      return { role, custodians, tokens: spare === undefined ? [active] : [active, spare] };
    }),
  ].map((group) => ({ ...group, tokens: group.tokens.filter((token) => ceremonies.hasCards(token)) }));
}

/**
 * Returns advice for each role that a custodian has left, and for each site that a change of custody has not
 * included yet. Each sentence names the command that revokes the old cards.
 */
export function formerCustodians(deployment: Deployment, ceremonies: CeremonyHistory): string[] {
  const cards = cardGroups(deployment, ceremonies).flatMap(({ role, tokens, custodians }) =>
    tokens
      .flatMap((token) =>
        ceremonies.custodyOf(token).shares.map(({ custodian }) => ({ role, token, custodian })),
      )
      .filter(({ custodian }) => !custodians.some(({ name }) => name === custodian)),
  );
  const listed = (names: string[]): string => [...new Set(names)].join(', ');
  const left = [...new Set(cards.map(({ role }) => role))].map((role) => {
    const held = cards.filter((card) => card.role === role);
    const who = held.map(({ custodian }) => custodian);
    const what = held.map(({ token }) => token);
    return `Cards of ${listed(who)}, whom the file no longer names, still open ${listed(what)}: run "holdfast deploy custody ${role}".`;
  });
  const behind = deployment.sites
    .filter(({ name }) => ceremonies.newerCards(ceremonies.tokensOf(name).active) !== undefined)
    .map(
      ({ name, role }) =>
        `The old cards still open ${name}: run "holdfast deploy custody ${role} --site ${name}".`,
    );
  return [...left, ...behind];
}
