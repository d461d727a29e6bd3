/** What a deployment of appliances has besides the files of every host (docs/operate/appliance.md). */
import { APPLIANCE_FILE, type ApplianceFile } from '#node/appliance';
import { NOTE_FILE } from '#node/release';
import { fail, utf8 } from '#protocol/base';
import { hash } from '#protocol/formats';
import type { ShareFile } from '../ceremony/cards/share-files.ts';
import type { Deployment, Site } from './deployment.ts';
import { type Files, jsonText, RELEASE_KEYS, readAuthority } from './layout.ts';

const applianceOf = ({ appliance }: Deployment) => appliance ?? fail('alarm', 'appliances without makers');

/** For the ceremony that enrols the site's host. */
export function hostOf(deployment: Deployment, { agent, endorsement }: Site, image: string) {
  const makers = readAuthority(deployment.at(applianceOf(deployment).makers), 'appliance.makers');
  const given = endorsement && {
    endorsement: readAuthority(deployment.at(endorsement), 'sites.endorsement'),
  };
  return { url: agent, image, makers, ...given };
}

export function applianceFiles(
  deployment: Deployment,
  { agent, sealPin }: Site,
  custody: ShareFile,
  replaced: number,
  { note, key }: { readonly note: string; readonly key: string },
): Files {
  const appliance: ApplianceFile = {
    url: agent,
    // Custodians need this file anyway, and only its plain digest is published.
    ticket: hash(utf8(`ticket ${jsonText(custody)}`)),
    sealPin,
    replaced,
    timeServers: applianceOf(deployment).timeServers,
  };
  return {
    [`etc/${APPLIANCE_FILE}`]: jsonText(appliance),
    [`etc/${RELEASE_KEYS}`]: `${key}\n`,
    [NOTE_FILE]: note,
  };
}
