/** Generates the host folder of a log that the operator runs (docs/operate/publishing.md). The folder has no root key. */
import { existsSync } from 'node:fs';
import { shellVariables } from '#platform/deployment';
import { readJson, readText } from '#platform/system';
import { jsonText } from '#protocol/base';
import { parseVkey } from '#protocol/notes';
import { ownLogPaths, serviceFiles } from '#transparency/witness';
import { acmeAuthority } from '../certificates/acme.ts';
import type { Deployment } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { merged } from '../hosts/configs.ts';
import { deployFile, type Files, LOG_HOST, LOG_KEYS, OPERATOR, within } from '../layout.ts';
import { programFiles } from '../release/program-files.ts';
import type { Release } from '../release/release.ts';
import { operatorTlsDigest } from './operator-secrets.ts';
import { type OwnLog, readPartners } from './partners.ts';
import { signedRoots } from './roots.ts';

/** The log's user and home folder. deploy/witness/install-log.sh has the same names. */
const USER = 'holdfast-log';
const HOME = `/var/lib/${USER}`;

/** Generates the log host's files, or none unless the operator runs the log and has signed a root for it. */
export function logHostFiles({ deployment, ceremonies }: Folder, release: Release): Files {
  const log = deployment.logged?.log;
  const roots = signedRoots(deployment);
  if (log === undefined || roots.length === 0 || !existsSync(deployment.at(`${OPERATOR}/tls.pem`))) return {};
  const { witness } = readPartners(deployment);
  const paths = ownLogPaths(deployment.at(LOG_KEYS), log.url);
  const { acme } = deployment.tls;
  const program = programFiles(deployment, release);
  const service = serviceFiles(
    {
      folder: `${HOME}/state`,
      config: `${HOME}/etc/witness.json`,
      certificate: `${HOME}/etc/tls.pem`,
      command: `/opt/${USER}/current/bin/holdfast`,
    },
    acme && { ...acme, authority: acmeAuthority(deployment), request: readText(paths.request) },
  );
  return within(LOG_HOST, {
    'install.sh': deployFile('witness/install-log.sh'),
    'install.env': shellVariables({
      name: witness.log.vkey,
      stage: ceremonies.nextNumber,
      acme: acme ? 'yes' : 'no',
      measurement: program.measurement,
    }),
    ...program.files,
    ...within('service', service),
    'first-state/tokens': { copyOf: paths.tokens },
    'first-state/data': { copyOf: paths.data },
    ...within('etc', {
      ...configFiles(deployment, log, readJson(paths.config)),
      'softhsm2.conf': `directories.tokendir = ${HOME}/state/tokens\n`,
      'witness.pin': { copyOf: paths.pin },
      'tls-key.pem': { copyOf: paths.tlsKey },
      ...(!acme && { 'tls.pem': { copyOf: paths.selfSigned } }),
      ...Object.fromEntries(roots.map(({ version, text }) => [`roots/${version}.root.json`, text])),
    }),
  });
}

/**
 * Generates witness.json, and the cosigners' CA files.
 * @param first the configuration with which the log's keys were made, which has the keys' permanent names
 */
function configFiles(deployment: Deployment, { url, operatorPort, metrics }: OwnLog, first: unknown): Files {
  const { cosigners } = readPartners(deployment);
  const authorityFileOf = (vkey: string): string => `authorities/${parseVkey(vkey).keyId}.pem`;
  const { hostname, port } = new URL(`http://${metrics}`);
  const config = merged(first, {
    dataDir: '../state/data',
    public: { port: Number(new URL(url).port || 443) },
    metrics: { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 80) },
    log: {
      operator: { port: operatorPort, clients: [operatorTlsDigest(deployment)] },
      witnesses: cosigners.map(({ vkey, url, authority }) => ({
        vkey,
        url,
        authorityFile: authority && authorityFileOf(vkey),
      })),
    },
  });
  return {
    'witness.json': jsonText(config),
    ...Object.fromEntries(
      cosigners.flatMap(({ vkey, authority }) => (authority ? [[authorityFileOf(vkey), authority]] : [])),
    ),
  };
}
