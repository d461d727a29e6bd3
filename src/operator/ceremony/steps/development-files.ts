/**
 * The steps of a development fleet that write files: configurations for its programs, and files for its
 * clients.
 */

import { jsonText, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { Step } from '../plan.ts';
import type { DevelopmentNode, DevelopmentParameters } from '../plans/development-parameters.ts';
import type { Folder } from '../run/folder.ts';
import { pagesStepId } from './counters.ts';
import { enrolStepIds } from './enrol-host.ts';
import { deriveEntry, writeEntryStep } from './fleet-entry.ts';
import { keyStepId, misuseStepId, publicKeyOf } from './node-token.ts';

export const FLEET_FILES = {
  entry: 'fleet-entry.json',
  root: 'root.json',
  authority: 'ca.pem',
  profile: 'profile.json',
  transcript: 'transcript.jsonl',
  accounts: ['accounts', 'accounts.json'],
  node: 'node.json',
} as const;

/** The folder of a development fleet, with methods that generate its configurations and certificates. */
export interface DevelopmentFolder extends Folder {
  /** Returns the JSON configuration files, by their paths in the folder. */
  configurations(params: DevelopmentParameters): ReadonlyMap<string, unknown>;
  /** Writes each server's tls.pem, and finally the certificate of the new CA that issued them. */
  certify(
    params: DevelopmentParameters,
    servers: readonly { readonly name: string; readonly tlsKey: Uint8Array }[],
    authorityFile: string,
  ): Promise<void>;
}

export function entryStep(params: DevelopmentParameters): Step<DevelopmentFolder> {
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

/**
 * Builds the step that issues the nodes' TLS certificates. It writes the CA's file last, and runs again
 * completely if that file is missing.
 */
export function tlsStep(params: DevelopmentParameters): Step<DevelopmentFolder> {
  const names = params.nodes.map(({ name }) => name);
  return {
    id: 'fleet/tls',
    role: 'operator',
    title: `certify the nodes' TLS keys with an authority whose private key is discarded at once (${FLEET_FILES.authority})`,
    dependsOn: names.map((node) => keyStepId(node, 'tls')),
    creates: [FLEET_FILES.authority],
    execute: async (workspace, recorded) => {
      const servers = names.map((name) => ({ name, tlsKey: publicKeyOf(recorded, name, 'tls') }));
      await workspace.certify(params, servers, FLEET_FILES.authority);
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
  params: DevelopmentParameters,
  id: string,
  title: string,
  dependsOn: readonly string[],
  path: readonly string[],
): Step<DevelopmentFolder> {
  const text = (workspace: DevelopmentFolder): string =>
    jsonText(workspace.configurations(params).get(path.join('/')));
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
export function profileStep(params: DevelopmentParameters): Step<DevelopmentFolder> {
  return fileStep(
    params,
    'fleet/profile',
    'write the file with which people set up their devices',
    ['fleet/entry', 'fleet/tls'],
    [FLEET_FILES.profile],
  );
}

/** Writes the configuration of one node. Paths are relative to the node's folder. */
export function nodeStep(params: DevelopmentParameters, { name }: DevelopmentNode): Step<DevelopmentFolder> {
  return fileStep(
    params,
    `${name}/configuration`,
    `write the configuration of ${name}`,
    ['fleet/entry', 'fleet/tls'],
    [name, FLEET_FILES.node],
  );
}

/**
 * Writes the configuration of the account service. Its signing key is made at its first start, and nodes
 * fetch the public key.
 */
export function accountsStep(params: DevelopmentParameters): Step<DevelopmentFolder> {
  return fileStep(
    params,
    'accounts/configuration',
    'write the configuration of the account service',
    [],
    [...FLEET_FILES.accounts],
  );
}
