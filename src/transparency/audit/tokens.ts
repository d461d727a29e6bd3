/** Reports the spares and replacements of an entry, and the old tokens that may still hold shares. */
import {
  type EntryFleet,
  type EntryNode,
  type FleetEntry,
  replacementsOf,
  successionOf,
} from '#protocol/formats';
import { signingFleets } from '#protocol/trust';
import { type Finding, finding } from './report.ts';

const notDestroyed = (fleet: EntryFleet, node: EntryNode): number =>
  replacementsOf(fleet, node) - (successionOf(fleet, node)?.destroyed?.length ?? 0);

/**
 * @param entry its signatures must be verified
 * @returns a finding for each fleet in use that has a spare
 */
export function auditTokens(entry: FleetEntry): readonly Finding[] {
  return signingFleets(entry)
    .filter(({ successions }) => successions !== undefined)
    .map((fleet) => {
      const { nodes, successions = [] } = fleet;
      const sum = (count: typeof notDestroyed) => nodes.reduce((all, node) => all + count(fleet, node), 0);
      const sites = nodes.filter((node) => notDestroyed(fleet, node) > 0).map(({ name }) => name);
      const counts = {
        spares: successions.length,
        replacements: sum(replacementsOf),
        notDestroyed: sum(notDestroyed),
      };
      const risk =
        sites.length === 0
          ? '.'
          : `, of ${sites.join(', ')}. Count each as compromised: tokens of ${fleet.fleet.threshold} different nodes allow unlimited guesses.`;
      const words = `${counts.spares} of ${nodes.length} nodes have a spare. Replaced tokens: ${counts.replacements}. Not proven destroyed: ${counts.notDestroyed}${risk}`;
      return finding('tokens', sites.length === 0 ? 'good' : 'noted', words, {
        fleet: fleet.fleet.id,
        ...counts,
      });
    });
}
