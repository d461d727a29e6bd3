/** The fleet entries in generated files. A fleet that is alone and unchanged keeps that of its ceremony. */
import { fail, isoSeconds } from '#protocol/base';
import { type FleetEntry, type FleetInput, makeEntry } from '#protocol/fleet';
import { changedSuccessions } from '../../ceremony/plans/kind.ts';
import { fleetsOf, nextEntry, withUrls } from '../../publish/draft.ts';
import { isPinned, pinnedEntryOf } from '../snapshots/snapshots.ts';
import { type FleetLineage, type Folder, type Member, readFleetLineage, takesUsers } from './lineage.ts';
import { summaryOf } from './summary.ts';

export const newestInService = ({ all }: FleetLineage): Member =>
  all.findLast(takesUsers) ?? fail('alarm', 'a lineage without a fleet');

export const withFleets = (entry: FleetEntry, fleets: readonly FleetInput[]): FleetEntry =>
  makeEntry({ ...JSON.parse(entry.line), fleets });

/** Each is retiring since its successor was made, so that clients can tell which has the later passcode. */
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
 * New nodes know the earlier fleets from their first start. (Attack: with a stolen login, a thief begins the
 * account here before its owner moves.) Nodes use no address of an entry, so those stay, and restart no core.
 * @param entry of the own fleet alone
 */
function pinnedNodeEntry({ all, own }: FleetLineage, entry: FleetEntry): FleetEntry {
  return withFleets(
    entry,
    listFleets(all, (member) => (member === own ? fleetsOf(entry) : withTokensInForce(member))),
  );
}

/**
 * Leaves the spares out, so that a new one restarts no core of another fleet. (Attack: replaced tokens come back,
 * and sign that an account has no owner.)
 */
function withTokensInForce({ ceremonies }: Member): readonly FleetInput[] {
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

/** It counts only until the node has a bundle, and so never has to change. */
function loggedNodeEntry({ earlier, own }: FleetLineage): FleetEntry {
  const logged = earlier.filter(({ deployment }) => deployment.level === 'logged');
  const members = [...logged.map((member): Member => ({ ...member, state: 'retiring' })), own];
  return withFleets(
    own.ceremonies.entry,
    listFleets(members, ({ ceremonies }) => fleetsOf(ceremonies.entry)),
  );
}

/** The entry in the folders of a fleet's hosts. */
export function nodeEntryOf(folder: Folder): FleetEntry {
  const { deployment, ceremonies } = folder;
  const lineage = readFleetLineage(folder);
  return isPinned(deployment)
    ? pinnedNodeEntry(lineage, pinnedEntryOf(deployment, ceremonies))
    : loggedNodeEntry(lineage);
}
