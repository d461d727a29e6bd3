/** Checks the whole fleet from an admin's folder, which has neither the deployment file nor a snapshot secret. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import { type Endpoint, whyUnusable } from '../clients/node-pages.ts';
import { FLEET_VIEW_FILE } from '../deployment/layout.ts';
import { type FleetView, fleetViewSchema, viewEndpointsOf } from '../deployment/machines/fleet-view.ts';
import type { Report } from '../report.ts';
import { checkListedFleet } from './fleet.ts';
import { checkMachines } from './machines.ts';

const NEW_FOLDER =
  'Ask the operator for your newest folder, from "holdfast deploy generate --export FOLDER".';

/**
 * Checks the fleet, and the machines of all admins.
 * @param given addresses of metrics listeners, which override the nodes' public ones
 */
export async function checkAdminFolder(
  report: Report,
  inventoryFile: string,
  given: ReadonlyMap<string, Endpoint>,
): Promise<void> {
  const file = join(dirname(inventoryFile), FLEET_VIEW_FILE);
  if (!existsSync(file)) fail('missing', `this admin's folder lacks ${FLEET_VIEW_FILE}. ${NEW_FOLDER}`);
  const { value: view, at } = readConfiguration(file, fleetViewSchema);

  const isCurrent = await checkMachines(report, view, NEW_FOLDER);
  const fleet = {
    entryFile: at(view.entryFile),
    rootFile: view.rootFile && at(view.rootFile),
    caFile: view.caFile && at(view.caFile),
    endpoints: new Map([...(await usableEndpoints(report, view, given)), ...given]),
  };
  // An outdated folder does not know which release the nodes should run.
  await checkListedFleet(report, fleet, isCurrent ? view.measurement : undefined);
}

/** Returns the nodes that accept this folder's view secret, and warns of the others. */
async function usableEndpoints(
  report: Report,
  view: FleetView,
  given: ReadonlyMap<string, Endpoint>,
): Promise<Map<string, Endpoint>> {
  const asked = [...viewEndpointsOf(view)].filter(([name]) => !given.has(name));
  const probes = await Promise.all(
    asked.map(async ([name, endpoint]) => ({ name, endpoint, why: await whyUnusable(endpoint) })),
  );
  const endpoints = new Map<string, Endpoint>();
  for (const { name, endpoint, why } of probes) {
    if (why === undefined) endpoints.set(name, endpoint);
    // Leave out the node's advice, which is to configure the digest of the secret that it was shown.
    else
      report.add(
        'warning',
        `metrics of ${name}`,
        `not asked: ${why.replace(/: its configuration needs.*/, '')}`,
      );
  }
  return endpoints;
}
