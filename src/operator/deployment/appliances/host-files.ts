/**
 * Provides the ceremony parameters and the extra host files of a deployment of appliances
 * (docs/operate/appliance.md).
 */

import { readVendorCertificates, type VendorCertificates } from '#appliance/operator-client';
import { APPLIANCE_FILE, type ApplianceFile } from '#appliance/settings';
import { rootsOf } from '#appliance/tpm';
import type { ApplianceLocation } from '#hsm/config';
import { NOTE_FILE } from '#node/release';
import { fail, jsonText, toId, utf8 } from '#protocol/base';
import { parseVkey } from '#protocol/notes';
import { rootKeyId } from '#protocol/publishing';
import { hash } from '#protocol/statements';
import type { ShareFile } from '../../ceremony/cards/share-files.ts';
import type { NamedToken } from '../../ceremony/plans/kind.ts';
import type { TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment, HostKeys, Site } from '../deployment.ts';
import { type Files, RELEASE_KEYS } from '../layout.ts';
import { readPartners } from '../logged/partners.ts';
import { type Release, releaseKeyOf } from '../release/release.ts';

const applianceOf = ({ appliance }: Deployment) =>
  appliance ?? fail('alarm', 'appliance.vendors is missing from the deployment file');

export function vendorsOf(deployment: Deployment): VendorCertificates {
  return readVendorCertificates(deployment.at(applianceOf(deployment).vendors), 'appliance.vendors');
}

/** Describes a site's host for the ceremony that enrols it. */
export function hostOf(
  deployment: Deployment,
  { agent, endorsement }: HostKeys & { agent: string },
  image: string,
) {
  const vendors = vendorsOf(deployment).pem;
  const given = endorsement && {
    endorsement: readVendorCertificates(deployment.at(endorsement), 'sites.endorsement').pem,
  };
  const { firmwarePrograms } = applianceOf(deployment);
  return { url: agent, image, makers: vendors, ...given, ...(firmwarePrograms && { firmwarePrograms }) };
}

/**
 * Lists the images that ceremonies have signed, and the one in the deployment file. Hosts still run an older image
 * while the newest waits in the log.
 */
export const signedImages = (ceremonies: CeremonyHistory, { measurement }: Release): string[] => [
  ...new Set([measurement, ...ceremonies.files(NOTE_FILE).flatMap((note) => /^\w{64}$/m.exec(note) ?? [])]),
];

/** Builds the custody policy that the deployment file asks for, as version 1. */
export function policyInFile(deployment: Deployment): NonNullable<ApplianceLocation['policy']> {
  const { witness, standby, cosigners } = readPartners(deployment);
  const { cosignerThreshold, releaseKey } = applianceOf(deployment);
  return {
    version: 1,
    origin: parseVkey(witness.log.vkey).name,
    cosigners: cosigners.map(({ vkey }) => vkey),
    threshold: cosignerThreshold,
    vendorRoots: rootsOf(vendorsOf(deployment).pem).map(toId),
    releaseKey,
    isAdopted: false,
    ...(standby && { standby: rootKeyId(standby.log) }),
  };
}

/**
 * Describes the appliance that keeps a token of a site with `custody: tpm`. All tokens of a deployment share the
 * fixed policy of the first token.
 * @param ceremonies undefined for the first ceremony
 */
export function applianceFor(
  deployment: Deployment,
  host: HostKeys,
  release: Release,
  ceremonies?: CeremonyHistory,
): ApplianceLocation {
  const {
    agent = fail('configuration', 'name the host of the spare in "spare.agent"'),
    provider,
    uncloneable,
  } = host;
  const { image: _, ...found } = hostOf(deployment, { ...host, agent }, release.measurement);
  const fixedPolicy = ceremonies?.tpmCustody[0]?.appliance.terms ?? {
    witnessRootKey: readPartners(deployment).witness.log.rootKey,
    makers: rootsOf(found.makers),
    waitSeconds: applianceOf(deployment).waitSeconds,
    releaseKey: ceremonies && releaseKeyOf(ceremonies),
  };
  const images = ceremonies ? signedImages(ceremonies, release) : [release.measurement];
  return {
    ...found,
    images,
    provider,
    uncloneable,
    terms: fixedPolicy,
    policy: ceremonies?.tpmCustody.length ? ceremonies.policy : policyInFile(deployment),
  };
}

/** Adds the appliance to a token's location, if the site has `custody: tpm`. */
export function withCustody(site: Site, named: NamedToken, appliance: () => ApplianceLocation): NamedToken {
  return site.custody === 'tpm' ? { ...named, token: { ...named.token, appliance: appliance() } } : named;
}

/**
 * Generates the files that only an appliance's host folder has.
 * @param held the token's TPM custody, if the host's TPM keeps the PIN
 */
export function applianceFiles(
  deployment: Deployment,
  { agent, sealPin }: Site,
  custody: ShareFile,
  replaced: number,
  { note, key }: { readonly note: string; readonly key: string },
  held?: TpmCustody,
  isSpare = false,
): Files {
  const appliance: ApplianceFile = {
    url: held?.appliance.url ?? agent,
    ...(held && { custody: { host: held.published.host, isSpare } }),
    // The ticket authorises custodians at the agent. It is derived from the share file, which they need anyway.
    // Only that file's digest without this prefix is published.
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
