/** Prepares a rehearsal for its ceremony: an image, hosts, the partners' offers, and the deployment file. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import { makeAuthority } from '../../authority.ts';
import { Folder } from '../../ceremony/run/folder.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { validFor } from '../../deployment/certificates/certificates.ts';
import { SOFTHSM } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE } from '../../deployment/file/read.ts';
import { CA_FILE, CA_KEY_FILE } from '../../deployment/file/template.ts';
import { accountsConfig, developmentDeployment } from '../../local/configs.ts';
import { type FleetLayout, memberOf, TRANSPARENCY_FILES } from '../../local/layout.ts';
import { hostsOf, type Rehearsal } from '../../local/rehearsal.ts';
import { keyObjectOf } from '../../signer.ts';
import type { HostFile } from '../simulation/host.ts';
import { smallImage } from '../simulation/small-image.ts';
import { manufactureTpm, vendorCertificatesIn } from '../simulation/software-tpm.ts';
import { makeOffers, offerOf } from './partners.ts';
import { OPERATOR, type ScriptedPeople } from './people.ts';

const IMAGE_FOLDER = 'images/image-1';
const VENDOR = 'tpm-vendor';
const VENDORS_FILE = 'tpm-vendors.pem';

/**
 * Prepares the rehearsal's folder. It writes the deployment file last, and does nothing once that file
 * exists.
 */
export async function prepare(
  layout: FleetLayout,
  rehearsal: Rehearsal,
  people: ScriptedPeople,
): Promise<void> {
  const at = (path: string): string => join(layout.folder, path);
  if (existsSync(at(DEPLOYMENT_FILE))) return;
  const { operatorPort } = rehearsal.fleet.overTheAir ?? fail('malformed', 'a rehearsal needs a log');
  smallImage(at(IMAGE_FOLDER), 1);
  const operatorKey = keyObjectOf(people.signerOf(OPERATOR).key).export({ type: 'spki', format: 'pem' });
  for (const { name, node, agentPort } of hostsOf(rehearsal)) {
    const { publicPort: clients, peerPort: peer, metricsPort: metrics } = node;
    const host: HostFile = {
      image: `../${IMAGE_FOLDER}`,
      operatorKey: String(operatorKey),
      ports: { agent: agentPort, clients, peer, metrics },
    };
    writeAtomically(memberOf(layout, name).config, jsonText(host));
    await manufactureTpm(at(`${name}/tpm`), at(VENDOR));
  }
  writeAtomically(at(VENDORS_FILE), vendorCertificatesIn(at(VENDOR)));
  const authority = await makeAuthority('Holdfast development authority', validFor(3650));
  writeAtomically(at(CA_KEY_FILE), authority.key.export({ type: 'pkcs8', format: 'pem' }));
  writeAtomically(at(CA_FILE), authority.certificate);
  await makeOffers(layout, operatorPort, authority);
  writeAtomically(at(FLEET_FILES.accounts.join('/')), jsonText(accountsConfig(rehearsal.fleet)));
  const file = deploymentFile(new Folder(layout.folder), rehearsal, people);
  writeAtomically(at(DEPLOYMENT_FILE), stringify(file, { aliasDuplicateObjects: false }));
}

function deploymentFile(folder: Folder, rehearsal: Rehearsal, people: ScriptedPeople): object {
  const { fleet } = rehearsal;
  const { login, node, profile } = developmentDeployment(fleet, folder);
  const agentOf = (name: string): string =>
    `https://127.0.0.1:${hostsOf(rehearsal).find((host) => host.name === name)?.agentPort}`;
  const token = { module: SOFTHSM };
  return {
    name: fleet.namespace,
    level: 'logged',
    logged: {
      witness: offerOf(TRANSPARENCY_FILES.witness),
      cosigners: [offerOf(TRANSPARENCY_FILES.cosigner)],
    },
    organisation: 'Development',
    release: IMAGE_FOLDER,
    runtime: 'appliance',
    appliance: { vendors: VENDORS_FILE, timeServers: [] },
    network: 'itself',
    people: people.describe(),
    signing: token,
    login,
    tls: { caFile: CA_FILE, caKeyFile: CA_KEY_FILE },
    sites: fleet.nodes.map(({ name, region, url, peerPort, metricsPort }) => ({
      ...{ name, region, url, peer: `127.0.0.1:${peerPort}`, metrics: `127.0.0.1:${metricsPort}` },
      ...{ custody: 'tpm', agent: agentOf(name), token },
      spare: { ...token, agent: agentOf(`${name}-spare-1`) },
    })),
    // Pass on only these settings, because an appliance chooses its own files and folders.
    node: { public: node['public'], tenants: node['tenants'], timing: node['timing'] },
    profile,
  };
}
