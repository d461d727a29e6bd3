/**
 * Plans a restore from the transcripts, before any spare runs. So the hosts get their tokens and the approval in
 * one installation, and the ceremony's machine needs no network.
 */
import { equalBytes, fail } from '#protocol/base';
import type { EntryNode } from '#protocol/fleet';
import type { SnapshotFile } from '#protocol/fleet-snapshots';
import { weakQuorum } from '#protocol/votes';
import { planRestoreBy, type RestorePlan, type RunningToken } from '../../fleet-snapshots/proposal.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';

export type ScannedSnapshot = Omit<SnapshotFile, 'pages'>;

export interface Losses {
  /** The sites whose spares import the snapshot. */
  readonly dead: readonly string[];
  /** The sites that stay down. */
  readonly without: readonly string[];
}

/** A site, with the token on which it must run for the restore. */
export interface PlannedSite extends RunningToken {
  readonly token: string;
  readonly needsTakeover: boolean;
}

/**
 * Chooses the token for each site of a restore. The snapshot decides which token a dead site runs on, so a repeated
 * command finds that token active, and never moves on to the next spare.
 * @throws `not-allowed` if no restore is needed or possible, and as `planRestoreBy`
 */
export function planFromCeremonies(
  ceremonies: CeremonyHistory,
  snapshot: ScannedSnapshot,
  { dead, without }: Losses,
): { plan: RestorePlan; sites: PlannedSite[] } {
  const both = dead.find((name) => without.includes(name));
  if (both !== undefined) fail('configuration', `${both} is in both --dead and --without`);
  const { fleet, nodes } = snapshot.entryFleet;
  const present = nodes
    .filter(({ name }) => !without.includes(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  if (present.filter(({ name }) => !dead.includes(name)).length >= weakQuorum(fleet))
    fail(
      'not-allowed',
      'so many sites are left that "holdfast deploy replace" repairs the fleet, at no cost to users. If more are lost, name them all in --dead or --without',
    );
  const sites = present.map((node) => planSite(ceremonies, snapshot, node, dead.includes(node.name)));
  return { plan: planRestoreBy(snapshot, sites), sites };
}

function planSite(
  ceremonies: CeremonyHistory,
  { recipients, takenMs }: ScannedSnapshot,
  node: EntryNode,
  isDead: boolean,
): PlannedSite {
  const { name } = node;
  const { replaced } = ceremonies.tokensOf(name);
  const keys = (ceremonies.successionOf(name)?.incarnations ?? [node]).map(({ sealingKey }) => sealingKey);
  const opening = keys.findIndex((key) => recipients.some(({ to }) => equalBytes(to, key)));
  const incarnation = isDead ? opening : replaced;
  const sealingKey = keys[incarnation];
  if (sealingKey === undefined || incarnation < replaced)
    return fail(
      'not-allowed',
      `${name} has no spare that opens this snapshot: use a later snapshot, or name ${name} in --without`,
    );
  return {
    name,
    node: node.id,
    sealingKey,
    // A token that took over after the snapshot counts as new. Only its node knows whether it has resynchronised since.
    isNewSuccessor: (ceremonies.lastTakeoverOf(name)?.endedMs ?? 0) > takenMs,
    token: ceremonies.nameOf(name, incarnation),
    needsTakeover: incarnation > replaced,
  };
}

/** Groups the sites whose spares open with the same cards, so that each group shares one ceremony. */
export function groupByCards(ceremonies: CeremonyHistory, sites: readonly PlannedSite[]): string[][] {
  const groups = Map.groupBy(sites, ({ token }) => {
    const { role, threshold, shares } = ceremonies.custodyOf(token);
    return JSON.stringify([role, threshold, shares.map(({ recipient }) => recipient).sort()]);
  });
  return [...groups.values()].map((group) => group.map(({ name }) => name));
}
