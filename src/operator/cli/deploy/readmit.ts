/** `holdfast deploy readmit`: lets the nodes of a fleet vote again (docs/operate/publishing.md, "Readmit nodes"). */
import { Command, Option } from 'commander';
import { print, say } from '#platform/output';
import { fail } from '#protocol/base';
import type { EntryNode } from '#protocol/fleet';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { DEPLOYMENT_FILE, fileOption, readDeployment } from '../../deployment/file/read.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { generate } from '../../deployment/generate.ts';
import { listenersAt, siteNodes } from '../../deployment/hosts/node-access.ts';
import { isReady } from '../../deployment/hosts/site-state.ts';
import { askListeners, askRestoreStates } from '../../deployment/restore/hosts.ts';
import { unfinishedRestore } from '../../deployment/restore/progress.ts';
import {
  approvePinnedReadmission,
  endPinnedReadmission,
  isPinned,
  latestApproval,
  pinnedEntryOf,
} from '../../deployment/snapshots/snapshots.ts';
import { latestReadmission, type SnapshotNode } from '../../fleet-snapshots/client.ts';
import { publish } from '../../publish/publish.ts';
import {
  READMISSION_COST,
  type ReadmissionFlags,
  requireOutage,
  whyNoSecond,
} from '../../publish/readmission.ts';
import { readmissionFlags } from '../operator/publish.ts';
import { publishFrom } from '../operator/run-publishing.ts';
import { selectFleet } from '../operator/select-fleet.ts';
import { type AccessOptions, loadForSnapshots, waitsForSecret } from './snapshot.ts';

interface ReadmitOptions extends AccessOptions, ReadmissionFlags {
  readonly end?: true;
}

interface Survivors {
  readonly present: readonly EntryNode[];
  readonly absent: readonly EntryNode[];
  readonly listeners: readonly SnapshotNode[];
}

export function readmitCommand(): Command {
  const command = new Command('readmit')
    .description(
      'as a last resort, let the nodes vote again: each passcode then has at most three guesses left',
    )
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .option('--without <node...>', 'nodes that are lost')
    .option(
      '--metrics <url...>',
      "metrics listeners, each as NODE=URL, to ask in place of the sites' own URLs",
    )
    .addOption(
      new Option('--end', 'end the readmission, once all sites vote again').conflicts([
        'without',
        'metrics',
        'again',
      ]),
    );
  for (const option of readmissionFlags()) command.addOption(option);
  return command.action(readmit);
}

export async function readmit(options: ReadmitOptions): Promise<void> {
  if (!options.end) say(READMISSION_COST);
  const deployment = readDeployment(options.file);
  if (!isPinned(deployment)) return readmitLogged(await loadForSnapshots(options), options);
  return withLineageLock(deployment, async () => readmitPinned(await loadForSnapshots(options), options));
}

/**
 * Readmits the nodes of a logged fleet. An unfinished restore does not prevent it: a readmission repairs a fleet
 * that has lost a site after its restore was published.
 */
async function readmitLogged(context: Context, options: ReadmitOptions): Promise<void> {
  const { deployment, ceremonies } = context;
  if (options.end)
    return publishFrom(deployment, (operator) => publish(operator, { endReadmission: [ceremonies.fleetId] }));
  const survivors = await findSurvivors(context, options);
  if (survivors === undefined) return;
  const readmit = survivors.present.map(({ id }) => id);
  const without = survivors.absent.map(({ id }) => id);
  const { again, force } = options;
  await publishFrom(deployment, (operator) =>
    publish(operator, { readmit, counting: readmit, without, again, force }),
  );
  print(endingStep(context));
}

async function readmitPinned(context: Context, options: ReadmitOptions): Promise<void> {
  const { deployment, ceremonies, release } = context;
  const restore = unfinishedRestore(deployment);
  if (restore !== undefined)
    fail('not-allowed', `a restore is under way: finish it with "${restore.command}"`);
  const apply = `holdfast deploy apply${fileOption(deployment)}`;
  if (options.end) {
    endPinnedReadmission(deployment);
    generate(deployment, ceremonies, release);
    return print(`The nodes' new entry ends the readmission. Next: ${apply}`);
  }

  const listed = selectFleet(pinnedEntryOf(deployment, ceremonies), ceremonies.fleetId);
  const refusal = whyNoSecond(listed, options);
  if (refusal !== undefined) {
    // Regenerate the files of the existing readmission, because the command that began it may have been
    // interrupted.
    generate(deployment, ceremonies, release);
    fail('not-allowed', `${refusal}. If the nodes lack it, run: ${apply} --force`);
  }
  await requireOutage(listed, ({ name }) => isReady(deployment, name), options);
  const survivors = await findSurvivors(context, options);
  if (survivors === undefined) return;
  // Ask the nodes, because only they know of a readmission from another copy of this folder, or one made by hand.
  const above = await latestReadmission(survivors.listeners);
  if (above > latestApproval(deployment, ceremonies.entry) && above !== options.again)
    fail(
      'not-allowed',
      `the nodes have had the readmission ${above}, which this folder does not know, so no other has begun. Use the newest copy of the folder. Only if that is lost, pass --again ${above}`,
    );
  approvePinnedReadmission(deployment, ceremonies.entry, {
    fleet: ceremonies.fleetId,
    absent: survivors.absent.map(({ id, name }) => ({ id, name })),
    above,
  });
  generate(deployment, ceremonies, release);
  print(`The nodes' new entry readmits them. Next: ${apply} --force\n${endingStep(context)}`);
}

const endingStep = ({ deployment }: Context): string =>
  `When all sites vote again: holdfast deploy readmit --end${fileOption(deployment)}`;

/**
 * Checks that the nodes to readmit are a quorum, are running, and have the accounts.
 * @returns undefined if they must first get a new snapshot secret
 */
async function findSurvivors(
  context: Context,
  { without = [], metrics }: ReadmitOptions,
): Promise<Survivors | undefined> {
  const { deployment, ceremonies } = context;
  const { fleet, nodes } = selectFleet(ceremonies.entry, ceremonies.fleetId);
  const absent = nodes.filter(({ name }) => without.includes(name));
  const present = nodes.filter((node) => !absent.includes(node));
  if (present.length < fleet.quorum)
    fail(
      'no-quorum',
      `a readmission needs ${fleet.quorum} nodes: with fewer, run "holdfast deploy restore SNAPSHOT --dead NODE..."`,
    );
  if (waitsForSecret(context)) return undefined;

  const sites = deployment.sites.filter(({ name }) => !without.includes(name));
  const { states, failures } = metrics
    ? await askListeners(listenersAt(deployment, metrics))
    : await askRestoreStates(await siteNodes(deployment, sites));
  for (const why of failures) say(`warning: ${why}`);
  for (const { id, name } of present) {
    const { isNewSuccessor } =
      states.find(({ node }) => node === id) ??
      fail('unreachable', `${name} does not answer: start and unlock it, or name it in --without`);
    if (isNewSuccessor)
      fail(
        'not-allowed',
        `${name} runs on a spare that lacks the accounts: name it in --without, or restore a snapshot`,
      );
  }
  return { present, absent, listeners: states.map(({ listener }) => listener) };
}
