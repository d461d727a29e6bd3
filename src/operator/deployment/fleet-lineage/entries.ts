/**
 * Builds the fleet entries for generated files. An unchanged fleet without predecessor or successor keeps its
 * ceremony's entry.
 */
import { fail, isoSeconds } from '#protocol/base';
import { type FleetEntry, type FleetInput, makeEntry } from '#protocol/fleet';
import { changedSuccessions } from '../../ceremony/plans/kind.ts';
import { fleetsOf, nextEntry, withUrls } from '../../publish/draft.ts';
import { isPinned, pinnedEntryOf } from '../snapshots/snapshots.ts';
import { type FleetLineage, type Folder, type Member, readFleetLineage, takesUsers } from './lineage.ts';
import { summaryOf } from './summary.ts';

export const newestInService = ({ all }: FleetLineage): Member =>
  all.findLast(takesUsers) ?? fail('alarm', 'no fleet in the succession list serves users');

export const withFleets = (entry: FleetEntry, fleets: readonly FleetInput[]): FleetEntry =>
  makeEntry({ ...JSON.parse(entry.line), fleets });

/**
 * Lists the fleets with their states. Each earlier fleet is listed as retiring since its successor was made, so
 * that clients can tell which fleet has the newer passcode.
 */
function listFleets(members: readonly Member[], fleetsIn: (member: Member) => readonly FleetInput[]) {
  return members.flatMap((member, i) =>
    fleetsIn(member).map((fleet): FleetInput => {
      const next = members[i + 1];
      if (next === undefined) return fleet;
      if (member.state !== 'retired')
        return { ...fleet, state: 'retiring', since: isoSeconds(next.ceremonies.entry.validFrom) };
      const since = String(member.ceremonies.retirement?.parameters['stopped']);
      return { ...fleet, state: 'retired', since, absent: undefined };
    }),
  );
}

export function clientEntry(lineage: FleetLineage): FleetEntry {
  const fleets = listFleets(lineage.all.filter(takesUsers), (member) =>
    fleetsOf(member.ceremonies.entry).map((fleet) => withUrls(fleet, summaryOf(member).urls)),
  );
  return withFleets(newestInService(lineage).ceremonies.entry, fleets);
}

/**
 * Builds the entry for the nodes of a pinned fleet. It lists the earlier fleets, so that new nodes know them from
 * their first start. (Attack: with a stolen login, a thief creates the account in the new fleet before its owner
 * moves.) Nodes use no URL from an entry, so the original URLs stay, and a changed URL restarts no core.
 * @param entry the entry that lists only this fleet
 */
function pinnedNodeEntry({ all, own }: FleetLineage, entry: FleetEntry): FleetEntry {
  return withFleets(
    entry,
    listFleets(all, (member) => (member === own ? fleetsOf(entry) : withActiveTokens(member))),
  );
}

/**
 * Lists another fleet with its active tokens. (Attack: replaced tokens are started again, and sign that an account
 * has no owner.) Spares are left out, so that a new spare restarts no core of another fleet.
 */
function withActiveTokens({ ceremonies }: Member): readonly FleetInput[] {
  const { namespace, validFrom: nowMs } = ceremonies.entry;
  const fleets = fleetsOf(ceremonies.entry).map((fleet) => {
    const successions = fleet.nodes.flatMap(({ id, name }) =>
      changedSuccessions(ceremonies.lastTakeoverOf(name))
        .filter(({ node }) => node === id)
        .map(({ node, tokens }) => ({
          node,
          tokens: tokens.slice(0, ceremonies.tokensOf(name).replaced),
          takenOver: {},
        })),
    );
    return successions.length > 0 ? { ...fleet, successions } : fleet;
  });
  return fleetsOf(nextEntry(undefined, { namespace, fleets, validDays: 1, nowMs }));
}

/**
 * Builds the first entry for the nodes of a logged fleet. A node uses it only until it has a bundle, so it never
 * changes.
 */
function loggedNodeEntry({ earlier, own }: FleetLineage): FleetEntry {
  const logged = earlier.filter(({ deployment }) => deployment.level === 'logged');
  const members = [...logged.map((member): Member => ({ ...member, state: 'retiring' })), own];
  return withFleets(
    own.ceremonies.entry,
    listFleets(members, ({ ceremonies }) => fleetsOf(ceremonies.entry)),
  );
}

/** Returns the entry that goes into the host folders of a fleet. */
export function nodeEntryOf(folder: Folder): FleetEntry {
  const { deployment, ceremonies } = folder;
  const lineage = readFleetLineage(folder);
  return isPinned(deployment)
    ? pinnedNodeEntry(lineage, pinnedEntryOf(deployment, ceremonies))
    : loggedNodeEntry(lineage);
}
