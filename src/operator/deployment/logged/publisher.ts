/**
 * Generates the folder for the publisher, the machine that stays online (docs/operate/publishing.md). The folder
 * has the two tokens for publishing, and public files. It has no node's token, no spare, and neither the root key
 * nor the release key.
 */

import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { moduleEnvironment } from '#hsm/config';
import { shellVariables } from '#platform/deployment';
import { jsonText } from '#protocol/base';
import { hash } from '#protocol/statements';
import { shareFileName } from '../../ceremony/cards/share-files.ts';
import { filesOf, withFilesIn } from '../ceremonies/token-files.ts';
import { type Deployment, LOGGED_ROLES } from '../deployment.ts';
import type { FleetLineage, Member } from '../fleet-lineage/lineage.ts';
import { deployFile, type Files, OPERATOR, PUBLISHER, within } from '../layout.ts';
import { reportFile } from '../machines/reports.ts';
import { programFiles } from '../release/program-files.ts';
import type { Release } from '../release/release.ts';
import { hasPublisher, operatorConfig, publishedMembers } from './operator-files.ts';
import { CREDENTIAL } from './operator-secrets.ts';
import { readPartners } from './partners.ts';
import { refreshFiles } from './refresh-timer.ts';
import { signedRoots } from './roots.ts';

/** The publisher's user and folders. deploy/publisher/install.sh has the same names. */
const USER = 'holdfast-publisher';
const ETC = `/var/lib/${USER}/etc`;
const EVIDENCE_DIR = '/var/lib/holdfast-evidence';

const [ENTRIES_TOKEN] = LOGGED_ROLES.publishing;

/** Generates the publisher's files, by absolute path, or none until the witness has signed a root. */
export function publisherFiles(lineage: FleetLineage, release: Release): Files {
  const members = publishedMembers(lineage);
  const [first] = members;
  if (first === undefined || !hasPublisher(members) || signedRoots(first.deployment).length === 0) return {};
  const { deployment, ceremonies } = first;
  const place = ceremonies.locationOf(ENTRIES_TOKEN);
  const tokens = 'softhsm' in place ? join(place.softhsm, 'tokens') : filesOf(place);
  // The tokens' folder is named after their ceremony, so that copying over an earlier folder does not mix new and
  // replaced tokens.
  const tokensName = `tokens-${basename(ceremonies.newPublishingKeys?.folder ?? 'first')}`;
  const environment = moduleEnvironment(
    ETC,
    withFilesIn(place, () => 'tokens'),
  );
  const evidenceDir = deployment.logged?.evidenceDir ?? EVIDENCE_DIR;
  const program = programFiles(lineage.own.deployment, release);
  const running = members.filter(({ state }) => state !== 'retired').map((member) => member.deployment);
  const settings = {
    name: deployment.name,
    stage: members.reduce(
      (sum, member) => sum + member.ceremonies.nextNumber,
      signedRoots(deployment).length,
    ),
    tokens: tokens ? tokensName : '',
    evidence: evidenceDir,
    measurement: program.measurement,
  };
  return within(deployment.at(PUBLISHER), {
    ...within('etc', configFiles(first, members)),
    ...within('etc', reportFile(PUBLISHER, running)),
    ...(tokens && existsSync(tokens) && { [tokensName]: { copyOf: tokens } }),
    ...program.files,
    'install.sh': deployFile('publisher/install.sh'),
    'install.env': shellVariables(settings),
    'holdfast-publish': deployFile('publisher/holdfast-publish'),
    'etc/module.env': shellVariables(environment),
    ...refreshFiles({
      user: USER,
      command: `/opt/${USER}/current/bin/holdfast`,
      config: `${ETC}/operator.json`,
      environment,
      evidenceDir,
      settings: groupsOf(deployment).map((group) => `SupplementaryGroups=${group}`),
    }),
    'etc/groups': groupsOf(deployment).join(','),
  });
}

const groupsOf = ({ modules, logged }: Deployment): readonly string[] =>
  (logged?.tokens && modules[logged.tokens.operator.module]?.groups) ?? [];

function configFiles(first: Member, members: readonly Member[]): Files {
  const { deployment, ceremonies } = first;
  const named = new Map<string, Files[string]>();
  const include = (file: string): string => {
    const name = `files/${hash(readFileSync(file)).slice(0, 16)}-${basename(file)}`;
    named.set(name, { copyOf: file });
    return name;
  };
  const config = { stateDir: '../state', rootsDir: 'roots', ...operatorConfig(first, members, include) };
  const secrets = ['tls.pem', 'tls-key.pem', `credentials/${CREDENTIAL}`]
    .map((name) => [name, { copyOf: deployment.at(`${OPERATOR}/${name}`) }] as const)
    .filter(([, { copyOf }]) => existsSync(copyOf));
  const { authority } = readPartners(deployment).witness;
  return {
    'operator.json': jsonText(config),
    ...Object.fromEntries([...named, ...secrets]),
    ...Object.fromEntries(
      signedRoots(deployment).map(({ version, text }) => [`roots/${version}.root.json`, text]),
    ),
    ...(authority !== undefined && { 'witness-ca.pem': authority }),
    [`shares/${shareFileName(ENTRIES_TOKEN)}`]: jsonText(ceremonies.custodyOf(ENTRIES_TOKEN)),
  };
}
