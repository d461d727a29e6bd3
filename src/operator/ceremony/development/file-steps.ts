/**
 * The steps of a development fleet that write files: configurations for its programs, and files for its
 * clients.
 */

import { jsonText, utf8 } from '#protocol/base';
import { hash } from '#protocol/formats';
import { clientProfile, nodeConfig } from '../../deployment/configs.ts';
import type { Step } from '../plan.ts';
import { enrolStepIds } from '../steps/enrol-host.ts';
import { deriveEntry, writeEntryStep } from '../steps/fleet-entry.ts';
import { keyStepId, misuseStepId, pagesStepId, publicKeyOf } from '../steps/node-token.ts';
import { makeTlsCertificates } from './certificates.ts';
import { AUDIENCE, accountsUrl, developmentDeployment } from './deployment.ts';
import { developmentModule } from './modules.ts';
import { type DevelopmentNode, type DevelopmentParameters, vaultPageUrl } from './parameters.ts';
import { type DevelopmentWorkspace, FLEET_FILES } from './workspace.ts';

export function entryStep(params: DevelopmentParameters): Step<DevelopmentWorkspace> {
  return {
    ...writeEntryStep(
      'write the fleet entry',
      [
        ...params.nodes.flatMap(({ name }) => [pagesStepId(name), misuseStepId(name)]),
        ...enrolStepIds(params.nodes),
      ],
      (recorded) => deriveEntry(params, recorded),
    ),
    postconditions: [
      {
        must: 'the entry follows from the keys that were read back, and every key is different',
        holds: ({ digest }, recorded) => digest === deriveEntry(params, recorded).digest,
      },
      {
        must: 'it says that every token is simulated',
        holds: (_, recorded) =>
          deriveEntry(params, recorded).fleets.every(({ nodes }) =>
            nodes.every(({ token }) => token.simulated),
          ),
      },
    ],
  };
}

/** Writes the authority's file last. If that is missing, the whole step runs again. */
export function tlsStep(params: DevelopmentParameters): Step<DevelopmentWorkspace> {
  const names = params.nodes.map(({ name }) => name);
  return {
    id: 'fleet/tls',
    role: 'operator',
    title: `certify the nodes' TLS keys with an authority whose private key is discarded at once (${FLEET_FILES.authority})`,
    dependsOn: names.map((node) => keyStepId(node, 'tls')),
    creates: [FLEET_FILES.authority],
    execute: async (workspace, recorded) => {
      const servers = names.map((name) => ({ name, tlsKey: publicKeyOf(recorded, name, 'tls') }));
      const { authority, servers: certificates } = await makeTlsCertificates(
        servers,
        Date.parse(params.validFrom),
        Date.parse(params.validUntil),
      );
      for (const [name, certificate] of certificates) workspace.write([name, 'tls.pem'], certificate);
      workspace.write([FLEET_FILES.authority], authority);
    },
    readBack: async (workspace) => {
      const authority = workspace.digest(FLEET_FILES.authority);
      return authority === undefined
        ? undefined
        : { authority, nodes: names.map((name) => workspace.digest(name, 'tls.pem') ?? 'missing') };
    },
    postconditions: [
      {
        must: 'every node has a TLS certificate',
        holds: ({ nodes }) => Array.isArray(nodes) && !nodes.includes('missing'),
      },
    ],
  };
}

/** A step that writes one JSON file from the parameters and the folder. */
function fileStep(
  id: string,
  title: string,
  dependsOn: readonly string[],
  path: readonly string[],
  content: (workspace: DevelopmentWorkspace) => unknown,
): Step<DevelopmentWorkspace> {
  const text = (workspace: DevelopmentWorkspace): string => jsonText(content(workspace));
  return {
    id,
    role: 'operator',
    title: `${title} (${path.join('/')})`,
    dependsOn: dependsOn,
    creates: [path.join('/')],
    execute: async (workspace) => workspace.write(path, text(workspace)),
    readBack: async (workspace) => {
      const existing = workspace.read(...path);
      return existing === undefined
        ? undefined
        : { digest: hash(utf8(existing)), intended: hash(utf8(text(workspace))) };
    },
    postconditions: [
      {
        must: 'the file has the content that was intended',
        holds: ({ digest, intended }) => digest === intended,
      },
    ],
  };
}

/** Writes the profile with which people set up their devices: `holdfast setup --profile`. */
export function profileStep(params: DevelopmentParameters): Step<DevelopmentWorkspace> {
  return fileStep(
    'fleet/profile',
    'write the file with which people set up their devices',
    ['fleet/entry', 'fleet/tls'],
    [FLEET_FILES.profile],
    (workspace) => clientProfile(developmentDeployment(params, workspace), true),
  );
}

/** Writes the configuration of one node. Paths are relative to the node's folder. */
export function nodeStep(
  params: DevelopmentParameters,
  { name, module }: DevelopmentNode,
): Step<DevelopmentWorkspace> {
  return fileStep(
    `${name}/configuration`,
    `write the configuration of ${name}`,
    ['fleet/entry', 'fleet/tls'],
    [name, FLEET_FILES.node],
    (workspace) => {
      const token = { ...developmentModule(module).location(workspace.path(name), name), pinFile: 'pin' };
      return nodeConfig(developmentDeployment(params, workspace), name, token);
    },
  );
}

/**
 * Writes the configuration of the account service. Its signing key is made at its first start, and nodes
 * fetch the public key.
 */
export function accountsStep({
  accountsPort,
  vaultPagePort,
}: DevelopmentParameters): Step<DevelopmentWorkspace> {
  return fileStep(
    'accounts/configuration',
    'write the configuration of the account service',
    [],
    [...FLEET_FILES.accounts],
    () => ({
      port: accountsPort,
      issuer: accountsUrl(accountsPort),
      audience: AUDIENCE,
      dataDir: 'data',
      ...(vaultPagePort !== undefined && {
        origins: [vaultPageUrl(vaultPagePort)],
        vaultPage: { port: vaultPagePort, profileFile: `../${FLEET_FILES.profile}` },
      }),
    }),
  );
}
