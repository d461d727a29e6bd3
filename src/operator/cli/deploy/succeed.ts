/** `holdfast deploy succeed` and `remaining`: a new fleet takes over the users of an old one (docs/operate/new-fleet.md). */
import { Command } from 'commander';
import { print, printJson } from '#platform/output';
import { fail } from '#protocol/base';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import type { Deployment } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import {
  countRemaining,
  listenersOf,
  outdatedSites,
  readySites,
} from '../../deployment/fleet-lineage/count.ts';
import {
  type Folder,
  type Member,
  readFleetLineage,
  shortId,
  takesUsers,
} from '../../deployment/fleet-lineage/lineage.ts';
import { readSuccessor, saveSuccessor, withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { CLIENTS, HOSTS, shownPath } from '../../deployment/layout.ts';
import { requireSupportedRelease } from '../../deployment/release/supported.ts';
import { hasSecretPerNode } from '../../deployment/snapshots/secrets.ts';
import { isPinned } from '../../deployment/snapshots/snapshots.ts';
import { newEntryStep } from './host-steps.ts';
import { publishStep, showNext } from './next-steps.ts';
import { type AccessOptions, METRICS_HELP, requireSites } from './snapshot.ts';
import { load, writeFiles } from './steps.ts';
import { exitWaiting } from './waiting.ts';

export function successionCommands(): Command[] {
  const command = (name: string, description: string): Command =>
    new Command(name)
      .description(description)
      .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
      .option('--without <node...>', 'old nodes that are lost');
  return [
    command('succeed', 'let users move to this fleet, from the one that "succeeds" names').action(succeed),
    command('remaining', 'count the keys that have yet to move out of retiring fleets')
      .option('--metrics <url...>', METRICS_HELP)
      .option('--json', 'print JSON')
      .action(showRemaining),
  ];
}

/** Generates the files of these fleets, each in its folder. */
export async function writeFolders(members: readonly Member[]): Promise<void> {
  for (const { deployment } of members) await writeFiles(await load(deployment));
}

const withSitesOf = (deployment: Deployment, members: readonly Member[]): Deployment => ({
  ...deployment,
  sites: members.flatMap((member) => member.deployment.sites),
});

async function succeed({ file, without = [] }: AccessOptions): Promise<void> {
  const { earlier, own } = readFleetLineage(await load({ file }));
  const predecessor =
    earlier.at(-1) ??
    fail('configuration', `${file} has no key "succeeds": run this in the folder of the new fleet`);
  const running = earlier.filter(({ state }) => state !== 'retired');
  requireSites(withSitesOf(own.deployment, running), '--without', without);
  if (own.state === 'planned') {
    // Run every check before linking the fleets, which cannot be undone.
    await requireAllReady(own);
    for (const { deployment } of running) requireSupportedRelease((await load(deployment)).release);
    await link(predecessor, own, false);
  }
  if (!takesUsers(own)) {
    const obstacle = await obstacleTo(running, own, without);
    if (obstacle !== undefined) return exitWaiting(obstacle);
    await link(predecessor, own, true);
  }
  await writeFolders([...running, own]);
  const clients = `Give users the folder ${shownPath(own.deployment, CLIENTS)}.`;
  showNext(`Fleet ${shortId(own)} succeeds fleet ${shortId(predecessor)}.`, [
    isPinned(own.deployment)
      ? `${clients} Nobody moves, or is told to, with the old profile.`
      : `${clients} Devices that are set up need nothing.`,
    'See how many keys have yet to move: holdfast deploy remaining',
  ]);
}

async function requireAllReady(own: Member): Promise<void> {
  const fleet = shortId(own);
  const ready = await readySites(own);
  const missing = own.deployment.sites.map(({ name }) => name).filter((name) => !ready.includes(name));
  if (missing.length > 0)
    fail('not-allowed', `start all nodes of fleet ${fleet} first. Not ready: ${missing.join(', ')}`);
}

function link({ deployment }: Folder, own: Folder, isKnown: boolean): Promise<void> {
  return withLineageLock(deployment, async () => {
    // Read the lineage again only as a check: it throws if another fleet has become the successor meanwhile.
    readFleetLineage(own);
    if (!readSuccessor(deployment)?.isKnown)
      saveSuccessor(deployment, { file: own.deployment.file, fleet: own.ceremonies.fleetId, isKnown });
  });
}

/**
 * Returns the operator's next step while some nodes do not know both fleets, or undefined once all do. Until
 * then, one account could be created in both fleets, with two different keys.
 */
async function obstacleTo(
  running: readonly Member[],
  own: Member,
  without: readonly string[],
): Promise<string | undefined> {
  await writeFolders(running);
  const folders: string[] = [];
  for (const member of [...running, own])
    for (const name of await outdatedSites(member))
      if (!without.includes(name)) folders.push(shownPath(member.deployment, `${HOSTS}/${name}`));
  if (folders.length === 0) return undefined;
  const appliances = running.filter(({ deployment }) => deployment.runtime === 'appliance');
  const step = isPinned(own.deployment)
    ? [
        `Install these folders, at one host at a time:\n  ${folders.join('\n  ')}`,
        ...appliances.map(({ deployment }) => newEntryStep(deployment)),
      ].join('\n')
    : publishStep(own.deployment);
  return `Not all nodes know both fleets yet. ${step}\nIf an old node is lost, name it with --without.`;
}

async function showRemaining(options: AccessOptions & { readonly json?: true }): Promise<void> {
  const deployment = readDeployment(options.file);
  const { all } = readFleetLineage({ deployment, ceremonies: new CeremonyHistory(deployment) });
  const retiring = all.filter(({ state }) => state === 'retiring');
  if (retiring.length === 0) fail('missing', 'no fleet is retiring, so there is nothing to count');
  requireSites(withSitesOf(deployment, retiring), '--without', options.without);
  if (options.metrics && retiring.length > 1 && retiring.some((old) => hasSecretPerNode(old.deployment)))
    fail('configuration', "--metrics: several fleets retire, and a node must not get another fleet's secret");
  const fleets: object[] = [];
  for (const member of retiring) {
    const listeners = await listenersOf(member, options.metrics);
    const { left, moved } = await countRemaining(member, listeners, options.without ?? []);
    fleets.push({ fleet: member.ceremonies.fleetId, left, moved });
    if (!options.json) print(`Keys of fleet ${shortId(member)}: ${left} yet to move, ${moved} moved.`);
  }
  if (options.json) printJson({ fleets });
}
