/**
 * Warns of a combination of fleet size and token classes that docs/operate/hsm.md rules out. It is never an error,
 * because such fleets exist, and trials use them.
 */
import type { EntryFleet } from '#protocol/fleet';
import { replacementsOf, tokensOf } from '#protocol/spares';
import type { Site } from '../deployment/deployment.ts';
import type { Report } from '../report.ts';

export const THREE_HOSTS =
  'three nodes with tokens of class "host" are only for a trial: once one node is lost, a restart of another stops all recoveries. Use five sites, or only tokens of class "device"';

function checkClasses(report: Report, classes: readonly (string | undefined)[]): void {
  if (classes.length === 3 && classes.some((name) => name !== 'device'))
    report.add('warning', 'token classes', THREE_HOSTS);
}

/**
 * Checks the token classes of a planned fleet. Only a claim in the deployment file gives a token the class
 * `device`.
 */
export function checkPlannedClasses(report: Report, sites: readonly Site[]): void {
  checkClasses(
    report,
    sites.map(({ token: { token } }) => ('module' in token ? token.hardware?.class : 'host')),
  );
}

export function checkListedClasses(report: Report, fleet: EntryFleet): void {
  checkClasses(
    report,
    fleet.nodes.map((node) => tokensOf(fleet, node)[replacementsOf(fleet, node)]?.token.class),
  );
}
