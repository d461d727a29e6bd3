/**
 * Finds the copies of tokens that earlier cards still open. A change of custody changes the PIN of the token that a
 * node runs on. If that token consists of files, the copy from which the node was installed keeps the old PIN.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TokenLocation } from '#hsm/config';
import { kindOf } from '../../ceremony/plans/kinds.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import { DELIVERED_FILES, filesOf } from '../ceremonies/token-files.ts';
import type { Site } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { HOSTS, shownPath } from '../layout.ts';
import { deliveredTokens } from '../machines/delivered-tokens.ts';

/**
 * Returns the folder with a token's files, or undefined if the token does not consist of files.
 * @param folder the folder of the ceremony that names the location
 */
function folderOf(location: TokenLocation | undefined, folder: string): string | undefined {
  const path = location && ('softhsm' in location ? join(location.softhsm, 'tokens') : filesOf(location));
  return path && resolve(folder, path);
}

/** Returns the folder in which a ceremony left a token's files, whether or not they are still there. */
export const madeFolderOf = (ceremonies: CeremonyHistory, token: string): string | undefined =>
  folderOf(ceremonies.locationOf(token), ceremonies.folder);

/** Lists the copies of a node's active token that exist in the deployment's folder. */
export function nodeCopies({ deployment, ceremonies }: Folder, { name }: Site): string[] {
  const made = madeFolderOf(ceremonies, ceremonies.tokensOf(name).active);
  const delivered = ['softhsm', DELIVERED_FILES].map((folder) => deployment.at(`${HOSTS}/${name}/${folder}`));
  return [made ?? [], delivered].flat().filter((path) => existsSync(path));
}

/** Whether the token's last change of custody changed another copy than the one in the ceremony's folder. */
function wasChangedElsewhere(ceremonies: CeremonyHistory, token: string): boolean {
  const last = ceremonies.all.findLast(
    ({ plan, verified, shareDigests }) =>
      plan === 'change-custody' && verified && Object.hasOwn(shareDigests, token),
  );
  const changed =
    last && folderOf(kindOf(last.plan).attended?.locations(last.parameters)[token], last.folder);
  return changed !== undefined && changed !== madeFolderOf(ceremonies, token);
}

/** Lists the folders of a site's replaced tokens and withdrawn spares that still exist, and that old cards open. */
function leftBehind(ceremonies: CeremonyHistory, { name }: Site): string[] {
  const replaced = Array.from({ length: ceremonies.tokensOf(name).replaced }, (_, i) =>
    ceremonies.nameOf(name, i),
  );
  return [...replaced, ...ceremonies.withdrawnOf(name)]
    .filter((token) => ceremonies.hasCards(token))
    .filter((token) => wasChangedElsewhere(ceremonies, token) || ceremonies.newerCards(token) !== undefined)
    .flatMap((token) => madeFolderOf(ceremonies, token) ?? [])
    .filter((path) => existsSync(path));
}

/** Returns advice for each site that has token copies in the deployment's folder which must not stay there. */
export function oldCopySteps(folder: Folder): string[] {
  const { deployment, ceremonies } = folder;
  const listed = (paths: readonly string[]): string =>
    paths.map((path) => shownPath(deployment, path)).join(', ');
  return deployment.sites.flatMap((site) => {
    const { active } = ceremonies.tokensOf(site.name);
    const isVendors = filesOf(ceremonies.locationOf(active)) !== undefined;
    const delivered =
      isVendors && deliveredTokens(deployment).includes(active) ? nodeCopies(folder, site) : [];
    const own =
      delivered.length === 0 && wasChangedElsewhere(ceremonies, active) ? nodeCopies(folder, site) : [];
    const former = leftBehind(ceremonies, site);
    return [
      ...(delivered.length > 0
        ? [
            `With enough cards, the copies of ${active} allow unlimited guesses. Once ${site.name} runs, remove ${listed(delivered)}.`,
          ]
        : []),
      ...(own.length > 0
        ? [
            `The old cards still open the copies of ${active} in ${listed(own)}. Drill its spare, and run: holdfast deploy delete-copy ${site.name}`,
          ]
        : []),
      ...(former.length > 0
        ? [`The old cards still open former tokens of ${site.name}, in ${listed(former)}.`]
        : []),
    ];
  });
}

/** Returns a warning about copies outside the deployment's folder, if any of these tokens consists of files. */
export function copiesElsewhere(ceremonies: CeremonyHistory, tokens: readonly string[]): string | undefined {
  const names = tokens.filter((token) => madeFolderOf(ceremonies, token) !== undefined).join(', ');
  return names
    ? `The old cards also open ${names} in every earlier copy of this folder, in the folders that you brought to hosts and to the publisher, and in backups of their disks. Replace or destroy those.`
    : undefined;
}
