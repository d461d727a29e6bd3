/** Taking somebody out of the file takes no card from them. This finds the cards that still open a token. */

import type { CeremonyHistory } from '../ceremonies/history.ts';
import { type Deployment, LOGGED_ROLES, RELEASE_ROLE } from '../deployment.ts';

/** The tokens that have cards, with the role and the custodians that the file gives them. */
export function cardGroups({ people, sites }: Deployment, ceremonies: CeremonyHistory) {
  const central = Object.entries({ [RELEASE_ROLE]: [ceremonies.signingToken], ...LOGGED_ROLES });
  return [
    ...central.map(([role, tokens]) => ({ role, tokens, custodians: people.custodians })),
    ...sites.map(({ name, role, custodians }) => {
      const { inForce, spare } = ceremonies.tokensOf(name);
      return { role, custodians, tokens: spare === undefined ? [inForce] : [inForce, spare] };
    }),
  ].map((group) => ({ ...group, tokens: group.tokens.filter((token) => ceremonies.hasCards(token)) }));
}

/**
 * @returns for each role that somebody has left, and each site that a change of custody has not reached, a
 *   sentence with the command that ends the old cards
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
    .filter(({ name }) => ceremonies.newerCards(ceremonies.tokensOf(name).inForce) !== undefined)
    .map(
      ({ name, role }) =>
        `The old cards still open ${name}: run "holdfast deploy custody ${role} --site ${name}".`,
    );
  return [...left, ...behind];
}
