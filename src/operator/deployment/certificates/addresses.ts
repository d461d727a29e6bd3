/** Tracks the URLs of sites, which may have changed since the first ceremony (docs/operate/nodes.md). */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { parseBundle, parseSignedEntry } from '#protocol/trust';
import { hostOf } from '../../clients/https.ts';
import { fleetsOf, withUrls } from '../../publish/draft.ts';
import { OperatorState } from '../../publish/state.ts';
import type { Site } from '../deployment.ts';
import { withFleets } from '../fleet-lineage/entries.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { publisherOf } from '../fleet-lineage/links.ts';
import { CEREMONIES, OPERATOR } from '../layout.ts';

/** The file with every URL that a site has had since its ceremony. Users may have a profile with any of them. */
const ADDRESSES = `${CEREMONIES}/addresses.json`;
const addressesSchema = v.array(v.strictObject({ name: v.string(), url: v.string() }));
type Address = Pick<Site, 'name' | 'url'>;

const byName = (all: readonly Address[]) => Object.fromEntries(all.map(({ name, url }) => [name, url]));
const isAmong = (all: readonly Address[], { name, url }: Address): boolean => byName(all)[name] === url;
const firstAddresses = ({ ceremonies }: Folder): readonly Address[] =>
  ceremonies.entry.fleets[0]?.nodes ?? [];

const laterAddresses = ({ deployment: { at } }: Folder): readonly Address[] =>
  existsSync(at(ADDRESSES)) ? readConfiguration(at(ADDRESSES), addressesSchema).value : [];

const allAddresses = (folder: Folder): Address[] => [...firstAddresses(folder), ...laterAddresses(folder)];

/** Returns the sites whose URL has changed since files were last generated. */
export const newlyMoved = (folder: Folder): Site[] =>
  folder.deployment.sites.filter((site) => !isAmong(allAddresses(folder), site));

export function recordAddresses(folder: Folder): void {
  const added = newlyMoved(folder).map(({ name, url }) => ({ name, url }));
  if (added.length === 0) return;
  const text = jsonText([...laterAddresses(folder), ...added]);
  writeAtomically(folder.deployment.at(ADDRESSES), text, { isPublic: true });
}

/** Returns the URLs that differ from those of the first ceremony, by site. */
export const changedUrls = (folder: Folder): Record<string, string> =>
  byName(folder.deployment.sites.filter((site) => !isAmong(firstAddresses(folder), site)));

/** Returns a site's earlier URLs, newest first. */
export function formerUrls(folder: Folder, site: Site): string[] {
  const former = allAddresses(folder).filter(({ name, url }) => name === site.name && url !== site.url);
  return [...new Set(former.map(({ url }) => url).reverse())];
}

/** Returns the host names for a site's certificate, starting with the host of its URL. */
export const hostsOf = (folder: Folder, site: Site): string[] => [
  ...new Set([hostOf(site.url), ...(site.aliases ?? formerUrls(folder, site).map(hostOf))]),
];

/**
 * Whether a site has aliases or former host names. If not, the ceremony's certificate request still fits, and the
 * names in the certificate are not checked.
 */
export const hasOtherHosts = (folder: Folder, site: Site): boolean =>
  site.aliases !== undefined || hostsOf(folder, site).length > 1;

function publishedFleet({ deployment, ceremonies }: Folder): EntryFleet | undefined {
  const { bundle } = new OperatorState(publisherOf(deployment).at(`${OPERATOR}/state`));
  if (deployment.level !== 'logged' || bundle === undefined) return undefined;
  const { fleets } = parseSignedEntry(parseBundle(bundle).entry).entry;
  return fleets.find(({ fleet }) => fleet.id === ceremonies.fleetId);
}

/**
 * Returns the fleet entry with the sites' current URLs. In a takeover, the spare requests a certificate for its
 * site's URL in this entry.
 */
export function addressedEntry(folder: Folder): FleetEntry {
  const { entry } = folder.ceremonies;
  const urls = byName(publishedFleet(folder)?.nodes ?? folder.deployment.sites);
  return withFleets(
    entry,
    fleetsOf(entry).map((fleet) => withUrls(fleet, urls)),
  );
}

/**
 * Refuses a new URL for a published site whose token was replaced. Witnesses and auditors accept no change to a
 * node that its first token has not signed.
 * @throws `configuration`
 */
export function requirePublishableUrls(folder: Folder): void {
  const { deployment, ceremonies } = folder;
  for (const [i, site] of deployment.sites.entries()) {
    if (formerUrls(folder, site).length === 0 || ceremonies.tokensOf(site.name).replaced === 0) continue;
    const published = byName(publishedFleet(folder)?.nodes ?? [])[site.name] ?? site.url;
    if (published !== site.url)
      fail(
        'configuration',
        `${deployment.file}: sites.${i}.url: the log keeps ${published} for ${site.name}, because its token was replaced. Keep that url, and point its name at the new host`,
      );
  }
}
