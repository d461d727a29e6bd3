/**
 * Reads a fleet's lineage: the fleet with its predecessors and successors. Their states are derived from ceremonies
 * and saved links, never from a deployment file, so that no edit undoes them.
 */
import { existsSync } from 'node:fs';
import { fail } from '#protocol/base';
import { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment } from '../deployment.ts';
import { readDeployment } from '../file/read.ts';
import { isSameFile, predecessorsOf, readSuccessor, SUCCESSOR_FILE } from './links.ts';

export interface Folder {
  readonly deployment: Deployment;
  readonly ceremonies: CeremonyHistory;
}

/**
 * The states of a fleet, in the order in which it passes through them. While it is `planned`, its folder can be
 * deleted. While it is `joining`, the nodes of earlier fleets learn about it.
 */
export const STATES = ['planned', 'joining', 'active', 'retiring', 'retired'] as const;

export interface Member extends Folder {
  readonly state: (typeof STATES)[number];
  /** Overrides the summary in the fleet's folder, while its new files are not written yet. */
  readonly summary?: { measurements: string[]; urls: Record<string, string> } | undefined;
}

export interface FleetLineage {
  /** Each list has the oldest fleet first. */
  readonly all: readonly Member[];
  readonly earlier: readonly Member[];
  readonly own: Member;
  readonly later: readonly Member[];
}

const open = (deployment: Deployment): Folder => ({
  deployment,
  ceremonies: new CeremonyHistory(deployment),
});

export const takesUsers = ({ state }: Member): boolean => state !== 'planned' && state !== 'joining';

export const shortId = ({ ceremonies }: Pick<Folder, 'ceremonies'>): string => ceremonies.fleetId.slice(0, 8);

/**
 * Names a fleet's first ceremony. The name includes the predecessor's id, which distinguishes the cards of
 * successive fleets, and records the predecessor in the signed transcript.
 */
export function firstCeremonyName(deployment: Deployment): string {
  const predecessor = predecessorsOf(deployment).at(-1);
  return predecessor ? `${deployment.name} after ${shortId(open(predecessor))}` : deployment.name;
}

/**
 * Reads the folders of a fleet's predecessors and successors, and derives each fleet's state.
 * @throws `configuration` if the folders contradict each other
 */
export function readFleetLineage({ deployment, ceremonies }: Folder): FleetLineage {
  const predecessors = predecessorsOf(deployment).map(open);
  const folders = [...predecessors, { deployment, ceremonies }, ...successorsOf(deployment)];
  const all = folders.map((folder, i) => ({ ...folder, state: stateOf(folder, folders[i - 1]) }));
  const earlier = all.slice(0, predecessors.length);
  const [own = fail('alarm', 'this fleet is missing from its succession list'), ...later] = all.slice(
    predecessors.length,
  );
  const unstarted = earlier.find((member) => !takesUsers(member));
  if (unstarted !== undefined)
    fail('configuration', `run "holdfast deploy succeed" in ${unstarted.deployment.folder} first`);
  return { all, earlier, own, later };
}

function successorsOf(deployment: Deployment): Folder[] {
  const link = readSuccessor(deployment);
  if (link === undefined) return [];
  const next = existsSync(link.file) ? readDeployment(link.file) : undefined;
  if (next === undefined || !isSameFile(predecessorsOf(next).at(-1)?.file ?? '', deployment.file))
    return fail(
      'configuration',
      `the fleet of ${deployment.file} has a successor, but ${link.file} is missing, or does not name this file in "succeeds". If a folder has moved, correct that key, and "file" in ${deployment.at(SUCCESSOR_FILE)}`,
    );
  return [open(next), ...successorsOf(next)];
}

function stateOf(folder: Folder, predecessor: Folder | undefined): Member['state'] {
  requireSamePredecessor(folder, predecessor);
  if (predecessor !== undefined && !hasSucceeded(folder, predecessor)) return 'planned';
  if (folder.ceremonies.retirement !== undefined) return 'retired';
  if (readSuccessor(folder.deployment) !== undefined) return 'retiring';
  return predecessor && !readSuccessor(predecessor.deployment)?.isKnown ? 'joining' : 'active';
}

function requireSamePredecessor({ deployment, ceremonies }: Folder, predecessor: Folder | undefined): void {
  if (ceremonies.name === undefined) return;
  const made = ceremonies.name.split(' after ')[1];
  if (made === (predecessor && shortId(predecessor))) return;
  fail(
    'configuration',
    `${deployment.file}: succeeds: the fleet in ${ceremonies.folder} was made to succeed ${made ? `fleet ${made}` : 'no other'}, and that cannot change. A new fleet begins in a folder without ceremonies`,
  );
}

function hasSucceeded({ deployment, ceremonies }: Folder, predecessor: Folder): boolean {
  const link = readSuccessor(predecessor.deployment);
  if (link === undefined) return false;
  if (isSameFile(link.file, deployment.file) && link.fleet === ceremonies.fleetId) return true;
  return fail(
    'configuration',
    `${deployment.file}: succeeds: that fleet has a successor already, fleet ${link.fleet.slice(0, 8)} of ${link.file}. Name the newest fleet. If only its folder has moved, correct ${predecessor.deployment.at(SUCCESSOR_FILE)}`,
  );
}

/**
 * Returns a number that grows when a fleet is added or retired, so that install.sh can recognise an outdated
 * folder.
 */
export const stageOf = ({ all, later }: FleetLineage): number =>
  later.length + all.filter(({ state }) => state === 'retired').length;
