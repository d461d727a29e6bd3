/** The folder that is brought to a node's host: its configuration, and what runs it. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { moduleEnvironment } from '#hsm/config';
import { NOTE_FILE } from '#node/release';
import { readText } from '#platform/system';
import { jsonText } from '#protocol/base';
import { hasWitness } from '#protocol/publishing';
import { successionFileName } from '#protocol/spares';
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
import { nodeEntryOf } from '../fleet-lineage/entries.ts';
import { readFleetLineage, stageOf } from '../fleet-lineage/lineage.ts';
import { kubernetesFiles } from '../kubernetes/node.ts';
import { deployFile, type Files, LOGIN_CA, PROJECT, RELEASE_KEYS, readAuthority, within } from '../layout.ts';
import { signedRoots } from '../logged/roots.ts';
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

/** @param spare for the folder by which the operator reaches the appliance of the site's spare */
export function hostFiles(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  site: Site,
  release: SignedRelease,
  spare?: TpmCustody,
): Files {
  const { inForce, replaced } = ceremonies.tokensOf(site.name);
  const made = ceremonies.locationOf(inForce);
  const custody = ceremonies.custodyOf(inForce);
  const request = requestOf({ deployment, ceremonies }, site.name);
  const held = ceremonies.tpmCustodyOf(inForce);
  const token = { name: inForce, token: held ? made : site.token.token };
  const { caFile } = deployment.login;
  const roots = signedRoots(deployment);
  // A token that was handed over after a standby witness's takeover accepts no root from before it.
  const root = roots.find((root) => held && hasWitness(root, held.published.witness)) ?? roots[0];
  const etc: Files = {
    'node.json': jsonText(
      nodeConfig(
        withSnapshotSecret(deployment, site, release),
        site.name,
        tokenConfig(token, custody.ceremony),
        root !== undefined,
      ),
    ),
    // The first: bundles bring the later ones, without a restart.
    ...(root && { [ROOT_FILE]: root.text }),
    [ENTRY_FILE]: `${nodeEntryOf({ deployment, ceremonies }).line}\n`,
    // Not the spare's: a node could ask its custodians for those.
    [shareFileName(inForce)]: jsonText(custody),
    // Those of the other nodes too, so that this one refuses any other chain of theirs.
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
  };
  const installed = withFilesIn(token.token, () => join(INSTALLED_FILES, inForce));
  const environment = moduleEnvironment('/var/lib/holdfast', installed);
  const files = filesOf(made);
  const tokens = 'softhsm' in made && !held && join(made.softhsm, 'tokens');
  const common: Files = {
    'tls.csr': request,
    ...within('etc', etc),
    ...(files && existsSync(files) && { [`${DELIVERED_FILES}/${inForce}`]: { copyOf: files } }),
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
    release,
    environment,
    etc,
  };
  if (deployment.runtime === 'compose')
    return {
      ...common,
      ...legoFiles(deployment, request),
      ...composeFiles(deployment, node),
      ...installerFiles('install-compose.sh', ceremonies, inForce, { replaced }),
    };
  if (deployment.runtime === 'kubernetes') return { ...common, ...kubernetesFiles(deployment, node) };
  const settings = {
    node: `${site.name} of the fleet ${ceremonies.entry.fleets[0]?.fleet.id}`,
    replaced,
    stage: stageOf(readFleetLineage({ deployment, ceremonies })),
    release: `${release.version}-${release.measurement.slice(0, 12)}`,
    sha256: release.sha256,
    acme: deployment.tls.acme === undefined ? 'no' : 'yes',
    store_pin: site.storePin ?? 'never',
    ...RESTART_RULE,
  };
  return {
    ...common,
    ...installerFiles('install.sh', ceremonies, inForce, settings),
    'release.tar': { copyOf: release.file },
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

/** What scripts/install-launcher installs. A package has that in share/, because its own sources are compiled. */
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

/** install.sh leaves the host's /usr/local/bin/node alone, which only an installation by hand uses. */
const withOwnNode = (unit: string): string =>
  unit.replace('ExecStart=/usr/local/bin/node ', 'ExecStart=/usr/local/lib/holdfast-launch/node ');

function unitFiles(
  { writable, devices, groups }: Site,
  environment: Readonly<Record<string, string>>,
): Files {
  const units = ['holdfast-core.service', 'holdfast-server.service'];
  // systemd reads the escapes of JSON, and expands %.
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
