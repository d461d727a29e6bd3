/**
 * Generates the folder that the operator brings to a node's host: the node's configuration, and the files that run
 * it.
 */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { moduleEnvironment } from '#hsm/config';
import { NOTE_FILE } from '#node/release';
import { readText } from '#platform/system';
import { jsonText, utf8 } from '#protocol/base';
import { hasWitness } from '#protocol/publishing';
import { successionFileName } from '#protocol/spares';
import { hash } from '#protocol/statements';
import { shareFileName } from '../../ceremony/cards/share-files.ts';
import { ENTRY_FILE } from '../../ceremony/steps/fleet-entry.ts';
import { ROOT_FILE } from '../../ceremony/steps/sign-root.ts';
import type { TpmCustody } from '../../ceremony/steps/tpm-custody.ts';
import { shortFleetId } from '../../fleet-snapshots/job/config.ts';
import { applianceFiles } from '../appliances/host-files.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import { DELIVERED_FILES, filesOf, INSTALLED_FILES, withFilesIn } from '../ceremonies/token-files.ts';
import { legoFiles } from '../certificates/acme.ts';
import { hostsOf } from '../certificates/addresses.ts';
import { requestOf } from '../certificates/requests.ts';
import type { Deployment, Site } from '../deployment.ts';
import { serviceIn } from '../file/values.ts';
import { nodeEntryOf } from '../fleet-lineage/entries.ts';
import { readFleetLineage, stageOf } from '../fleet-lineage/lineage.ts';
import { kubernetesFiles } from '../kubernetes/node.ts';
import {
  deployFile,
  type Files,
  LOGIN_CA,
  PROJECT,
  RELEASE_KEYS,
  readAuthority,
  WEBHOOK_CA,
  within,
} from '../layout.ts';
import { signedRoots } from '../logged/roots.ts';
import { releaseFiles } from '../release/program-files.ts';
import { type Release, releaseKeyOf } from '../release/release.ts';
import { withSnapshotSecret } from '../snapshots/secrets.ts';
import { composeFiles } from './compose.ts';
import { nodeConfig, tokenConfig } from './configs.ts';
import { installerFiles } from './installer.ts';
import { pinStoreFiles } from './pin-store.ts';
import { RESTART_RULE } from './restarts.ts';

export interface SignedRelease extends Release {
  readonly note: string;
}

/**
 * Generates the files of one host.
 * @param spare if given, the folder is for the appliance of the site's spare
 */
export function hostFiles(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  site: Site,
  release: SignedRelease,
  spare?: TpmCustody,
): Files {
  const { active, replaced } = ceremonies.tokensOf(site.name);
  const made = ceremonies.locationOf(active);
  const custody = ceremonies.custodyOf(active);
  const request = requestOf({ deployment, ceremonies }, site.name);
  const held = ceremonies.tpmCustodyOf(active);
  const token = { name: active, token: held ? made : site.token.token };
  const { caFile } = deployment.login;
  const webhookCa = serviceIn(deployment.webhook)?.caFile;
  const roots = signedRoots(deployment);
  // Use the first root that names the token's witness. A token that entered TPM custody after a standby witness
  // took over accepts no earlier root.
  const root = roots.find((root) => held && hasWitness(root, held.published.witness)) ?? roots[0];
  const etc: Files = {
    'node.json': jsonText(
      nodeConfig(
        withSnapshotSecret(deployment, site),
        site.name,
        tokenConfig(token, custody.ceremony),
        root !== undefined,
      ),
    ),
    // The node gets only its first root. Bundles bring the later ones, without a restart.
    ...(root && { [ROOT_FILE]: root.text }),
    [ENTRY_FILE]: `${nodeEntryOf({ deployment, ceremonies }).line}\n`,
    // The spare's shares are left out, because the node could ask its custodians to decrypt them.
    [shareFileName(active)]: jsonText(custody),
    // The succession files of all nodes are included, so that this node refuses any other chain of tokens for them.
    ...Object.fromEntries(
      deployment.sites
        .map(({ name }) => successionFileName(name))
        .flatMap((file) =>
          ceremonies
            .files(file)
            .slice(0, 1)
            .map((text) => [file, text]),
        ),
    ),
    ...(caFile !== undefined && { [LOGIN_CA]: readAuthority(deployment.at(caFile), 'login.caFile') }),
    ...(webhookCa && { [WEBHOOK_CA]: readAuthority(deployment.at(webhookCa), 'webhook.caFile') }),
  };
  const installed = withFilesIn(token.token, () => join(INSTALLED_FILES, active));
  const environment = moduleEnvironment('/var/lib/holdfast', installed);
  const files = filesOf(made);
  const tokens = 'softhsm' in made && !held && join(made.softhsm, 'tokens');
  const common: Files = {
    'tls.csr': request,
    ...within('etc', etc),
    ...(files && existsSync(files) && { [`${DELIVERED_FILES}/${active}`]: { copyOf: files } }),
    ...(tokens && existsSync(tokens) && { 'softhsm/tokens': { copyOf: tokens } }),
  };
  if (deployment.runtime === 'appliance')
    return {
      ...common,
      ...applianceFiles(
        deployment,
        site,
        custody,
        replaced,
        { ...release, key: releaseKeyOf(ceremonies) },
        spare ?? held,
        spare !== undefined,
      ),
    };
  const node = {
    site,
    fleet: shortFleetId(ceremonies.fleetId),
    hosts: hostsOf({ deployment, ceremonies }, site),
    environment,
    etc,
  };
  if (deployment.runtime === 'compose')
    return {
      ...common,
      ...legoFiles(deployment, request),
      ...composeFiles(deployment, node),
      ...installerFiles('install-compose.sh', ceremonies, active, { replaced }),
    };
  const stage = stageOf(readFleetLineage({ deployment, ceremonies }));
  if (deployment.runtime === 'kubernetes') {
    const tokenNames = Array.from({ length: replaced + 1 }, (_, i) => ceremonies.nameOf(site.name, i));
    const knownShares = tokenNames.flatMap((name) => ceremonies.shareDigestsOf(name));
    const history = { shares: hash(utf8(jsonText(custody))), knownShares, stage };
    return { ...common, ...kubernetesFiles(deployment, node, history) };
  }
  const settings = {
    node: `${site.name} of the fleet ${ceremonies.entry.fleets[0]?.fleet.id}`,
    replaced,
    stage,
    measurement: release.measurement,
    acme: deployment.tls.acme === undefined ? 'no' : 'yes',
    store_pin: site.storePin ?? 'never',
    ...RESTART_RULE,
  };
  return {
    ...common,
    ...installerFiles('install.sh', ceremonies, active, settings),
    ...releaseFiles(deployment, release).files,
    [NOTE_FILE]: release.note,
    [`etc/${RELEASE_KEYS}`]: `${releaseKeyOf(ceremonies)}\n`,
    'etc/tls.csr': request,
    ...launcherFiles(),
    ...pinStoreFiles(site),
    ...legoFiles(deployment, request),
    ...unitFiles(
      site,
      'softhsm' in made ? { SOFTHSM2_CONF: '/var/lib/holdfast/softhsm2.conf' } : environment,
    ),
  };
}

/**
 * Collects the launcher's files, as scripts/install-launcher installs them. An npm package has them in share/,
 * because its own sources are compiled.
 */
function launcherFiles(): Files {
  const isCheckout = import.meta.filename.endsWith('.ts');
  const sourceOf = (path: string) =>
    isCheckout ? join('src', path.replace(/^release/, 'node/release')) : join('share/launcher', path);
  const files = new Map([['release/launch.ts', '']]);
  for (const path of files.keys()) {
    const text = readText(join(PROJECT, sourceOf(path))).replace(
      /(?<=')#protocol\/errors/,
      '../protocol/base/errors.ts',
    );
    files.set(path, text);
    for (const [, name = ''] of text.matchAll(/ from '(\.[^']+)';$/gm))
      if (!files.has(join(dirname(path), name))) files.set(join(dirname(path), name), '');
  }
  return within('launcher', { ...Object.fromEntries(files), 'package.json': '{"type":"module"}\n' });
}

/**
 * Points a unit at the launcher's own Node.js. install.sh does not install /usr/local/bin/node, which only a manual
 * installation uses.
 */
const withOwnNode = (unit: string): string =>
  unit.replace('ExecStart=/usr/local/bin/node ', 'ExecStart=/usr/local/lib/holdfast-launch/node ');

function unitFiles(
  { writable, devices, groups }: Site,
  environment: Readonly<Record<string, string>>,
): Files {
  const units = ['holdfast-core.service', 'holdfast-server.service'];
  // Quote each variable as JSON, whose escapes systemd reads, and double each %, which systemd expands.
  const lines = Object.entries(environment).map(
    ([name, value]) => `Environment=${JSON.stringify(`${name}=${value}`).replaceAll('%', '%%')}\n`,
  );
  lines.push(
    ...writable.map((folder) => `ReadWritePaths=${folder}\n`),
    ...devices.map((device) => `DeviceAllow=${device} rw\n`),
    ...groups.map((group) => `SupplementaryGroups=${group}\n`),
  );
  return {
    'holdfast.sysusers.conf': readText(join(PROJECT, 'deploy/holdfast.sysusers.conf')),
    'needrestart.conf': readText(join(PROJECT, 'deploy/needrestart.conf')),
    ...Object.fromEntries(units.map((unit) => [`units/${unit}`, withOwnNode(deployFile(unit))])),
    'units/holdfast-core.service.d/module.conf': `[Service]\n${lines.join('')}`,
  };
}
