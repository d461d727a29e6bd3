/** Lists the ceremonies that are still needed to carry out changes in the deployment file. */
import { tryVerify } from '#protocol/statements';
import { cardGroups, formerCustodians } from '../custodians/former-custodians.ts';
import type { Site } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { isRootOutdated } from '../logged/root-ceremony.ts';

export function dueCeremonies(folder: Folder): string[] {
  const { deployment, ceremonies } = folder;
  const former = formerCustodians(deployment, ceremonies);
  const custody = (role: string): string => `"holdfast deploy custody ${role}`;
  // Errors are ignored here: if the partners' offers are invalid, `deploy root` names the cause.
  const needsRoot = tryVerify(() => isRootOutdated(folder)) === true;
  return [
    ...former,
    ...rolesWithOtherCards(folder)
      .filter(
        (role) =>
          !former.some((step) =>
            [`${custody(role)}"`, `${custody(role)} `].some((text) => step.includes(text)),
          ),
      )
      .map(
        (role) =>
          `The cards for the role "${role}" lack a custodian or the threshold of the file: run ${custody(role)}".`,
      ),
    ...deployment.sites.flatMap((site) => siteCeremonies(folder, site)),
    ...(needsRoot
      ? ['The newest root names other partners or keys than the file: run "holdfast deploy root".']
      : []),
  ];
}

function rolesWithOtherCards({ deployment, ceremonies }: Folder): string[] {
  const differing = cardGroups(deployment, ceremonies).filter(({ tokens, custodians }) =>
    tokens.some((token) => {
      const { threshold, shares } = ceremonies.custodyOf(token);
      const lacksCard = custodians.some(({ name }) => !shares.some(({ custodian }) => custodian === name));
      return lacksCard || threshold !== deployment.people.threshold;
    }),
  );
  return [...new Set(differing.map(({ role }) => role))];
}

function siteCeremonies({ ceremonies }: Folder, site: Site): string[] {
  const { name } = site;
  const { active, spare, replaced } = ceremonies.tokensOf(name);
  if (site.custody === 'tpm' && !ceremonies.tpmCustodyOf(active))
    return [`Custodians still keep the PIN of ${name}: run "holdfast deploy handover ${name}".`];
  // Skip a site whose spare has taken over, because `spare` in the file may still name the token that is now
  // active.
  const lacksSpare = site.spare && spare === undefined && replaced === 0 && !ceremonies.proposedSpareOf(site);
  return lacksSpare ? [`The spare of ${name} is not made yet: run "holdfast deploy spare ${name}".`] : [];
}
