/**
 * Describes a fleet as `holdfast doctor` expects to find it. Each admin's folder gets that description, so that the
 * deployment's folder can stay offline.
 */
import { existsSync } from 'node:fs';
import { checksumOf, viewSecret } from '#platform/installation';
import { readSecret } from '#platform/system';
import { jsonText, Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import { ENTRY_FILE } from '../../ceremony/steps/fleet-entry.ts';
import { ROOT_FILE } from '../../ceremony/steps/sign-root.ts';
import { hostOf, isExample } from '../../clients/https.ts';
import type { TlsEndpoint } from '../../clients/node-pages.ts';
import { addressedEntry } from '../certificates/addresses.ts';
import type { Deployment, Site } from '../deployment.ts';
import { type Folder, readFleetLineage, takesUsers } from '../fleet-lineage/lineage.ts';
import { type Files, FLEET_VIEW, FLEET_VIEW_FILE, LOG_HOST, readAuthority, within } from '../layout.ts';
import { readPartners } from '../logged/partners.ts';
import { signedRoots } from '../logged/roots.ts';
import type { Release } from '../release/release.ts';
import { secretFileOf } from '../snapshots/secrets.ts';
import { ownRevisions } from './inventory.ts';
import { machineSchema } from './machines.ts';
import type { Revision } from './revisions.ts';

const CA_FILE = 'ca.pem';

const expectedMachine = v.object({
  name: v.string(),
  kind: machineSchema.entries.kind,
  admin: v.string(),
  /** The revisions of its folder, oldest first. It should have the last one. */
  revisions: v.array(v.string()),
  /** The main configuration file on the machine. */
  config: v.object({ path: v.string(), checksum: v.optional(v.string()) }),
  /** Whether the last revision has been generated. */
  isWritten: v.boolean(),
  /** Whether the machine may not exist yet. */
  isOptional: v.boolean(),
});
export type ExpectedMachine = v.Output<typeof expectedMachine>;

const expectedMachines = v.object({
  /** The authority of the nodes' certificates, in PEM. */
  ca: v.optional(v.string()),
  nodes: v.array(v.object({ name: v.string(), url: v.string() })),
  log: v.optional(v.object({ url: v.string(), ca: v.optional(v.string()) })),
  machines: v.array(expectedMachine),
});
export type ExpectedMachines = v.Output<typeof expectedMachines>;

export const fleetViewSchema = v.object({
  type: v.literal('holdfast/fleet-view/v1'),
  measurement: v.string(),
  entryFile: v.string(),
  rootFile: v.optional(v.string()),
  caFile: v.optional(v.string()),
  /** The secrets that only read the nodes' state, by node. */
  viewSecrets: v.record(v.string(), v.string()),
  ...expectedMachines.entries,
});
export type FleetView = v.Output<typeof fleetViewSchema>;

/** Lists all machines of a deployment, each with what it should have installed. */
export function expectedMachinesOf(folder: Folder, revisions: readonly Revision[]): ExpectedMachines {
  const { deployment } = folder;
  const { at, tls, sites, runtime } = deployment;
  const machines = ownRevisions(folder, revisions).map(
    ({ machine: { name, kind, admin, config, ssh }, history, checksums, isWritten }): ExpectedMachine => ({
      name,
      kind,
      admin,
      revisions: history.revisions,
      config: { path: config.installed, checksum: checksums.get(config.generated) },
      isWritten,
      // A deployment of appliances installs no other machine at its setup.
      isOptional: runtime === 'appliance' && ssh === undefined,
    }),
  );
  const log = machines.some(({ kind }) => kind === LOG_HOST) ? readPartners(deployment).witness : undefined;
  return {
    ca: tls.caFile && readAuthority(at(tls.caFile), 'tls.caFile'),
    nodes: sites.map(({ name, url }) => ({ name, url })),
    log: log && { url: log.url, ca: log.authority },
    machines,
  };
}

/** Generates the description for an admin's folder. Call it once the machines' folders are written. */
export function fleetViewFiles(
  folder: Folder & { readonly release: Release },
  revisions: readonly Revision[],
): Files {
  const { deployment, release } = folder;
  const expected = expectedMachinesOf(folder, revisions);
  // The log does not list a fleet that takes no users yet.
  const root = takesUsers(readFleetLineage(folder).own) ? signedRoots(deployment).at(-1) : undefined;
  const sites = deployment.sites.filter((site) => existsSync(secretFileOf(deployment, site)));
  const view: FleetView = {
    type: 'holdfast/fleet-view/v1',
    measurement: release.measurement,
    entryFile: ENTRY_FILE,
    rootFile: root && ROOT_FILE,
    caFile: expected.ca && CA_FILE,
    viewSecrets: Object.fromEntries(sites.map((site) => [site.name, viewSecretOf(deployment, site)])),
    ...expected,
  };
  return {
    [FLEET_VIEW_FILE]: jsonText(view),
    ...within(FLEET_VIEW, {
      [ENTRY_FILE]: `${addressedEntry(folder).line}\n`,
      ...(root && { [ROOT_FILE]: root.text }),
      ...(expected.ca && { [CA_FILE]: expected.ca }),
    }),
  };
}

const viewSecretOf = (deployment: Deployment, site: Site): string =>
  viewSecret(checksumOf(readSecret(secretFileOf(deployment, site), 'the snapshot secret')));

/** Returns each node's operator routes as an admin reads them, by the node's name. */
export const viewEndpointsOf = ({ nodes, ca, viewSecrets }: FleetView): Map<string, TlsEndpoint> =>
  new Map(
    nodes
      .filter(({ url }) => !isExample(hostOf(url)))
      .map(({ name, url }) => [name, { url, ca, secret: new Secret(viewSecrets[name] ?? '') }]),
  );
