/** `holdfast deploy readmit`: lets the nodes of a pinned fleet vote again (docs/operate/publishing.md, "Readmit nodes"). */
import { Command, Option } from 'commander';
import { print, say } from '#platform/output';
import { fail } from '#protocol/base';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { generate } from '../../deployment/generate.ts';
import { askListeners } from '../../deployment/restore/hosts.ts';
import { unfinishedRestore } from '../../deployment/restore/progress.ts';
import {
  approvePinnedReadmission,
  endPinnedReadmission,
  isPinned,
} from '../../deployment/snapshots/snapshots.ts';
import { latestReadmission, type SnapshotNode } from '../../fleet-snapshots/client.ts';
import { selectFleet } from '../operator/select-fleet.ts';
import { type AccessOptions, INSTALL, loadForSnapshots, METRICS_HELP, reachNodes } from './snapshot.ts';

interface ReadmitOptions extends AccessOptions {
  readonly end?: true;
}

export function readmitCommand(): Command {
  return new Command('readmit')
    .description(
      'as a last resort, let the nodes of a pinned fleet vote again: each passcode then has at most three guesses left',
    )
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .option('--without <node...>', 'nodes that are lost')
    .option('--metrics <url...>', METRICS_HELP)
    .addOption(
      new Option('--end', 'end the readmission, once all sites vote again').conflicts(['without', 'metrics']),
    )
    .action(readmit);
}

export function readmit(options: ReadmitOptions): Promise<void> {
  return withLineageLock(readDeployment(options.file), async () => {
    const context = await loadForSnapshots(options);
    const { deployment, ceremonies, release } = context;
    if (!isPinned(deployment))
      fail('not-allowed', 'this fleet is logged: run "holdfast operator publish --readmit"');
    const restore = unfinishedRestore(deployment);
    if (restore !== undefined)
      fail('not-allowed', `a restore is under way: finish it with "${restore.command}"`);

    if (options.end) endPinnedReadmission(deployment);
    else {
      const listeners = reachNodes(context, options);
      if (listeners === undefined) return;
      await approve(context, options, listeners);
    }
    generate(deployment, ceremonies, release);
    print(
      options.end
        ? `The nodes' new entry ends the readmission. ${INSTALL}, one at a time.`
        : `The nodes' new entry readmits them. ${INSTALL}.\nWhen all sites vote again: holdfast deploy readmit --end`,
    );
  });
}

async function approve(
  { deployment, ceremonies }: Context,
  options: AccessOptions,
  listeners: readonly SnapshotNode[],
): Promise<void> {
  const { fleet, nodes } = selectFleet(ceremonies.entry, ceremonies.fleetId);
  const absent = nodes.filter(({ name }) => options.without?.includes(name));
  const present = nodes.filter((node) => !absent.includes(node));
  if (present.length < fleet.quorum)
    fail('no-quorum', `a readmission needs ${fleet.quorum} nodes: with fewer, run "holdfast deploy restore"`);

  const { states, failures } = await askListeners(listeners);
  for (const why of failures) say(`warning: ${why}`);
  for (const { id, name } of present) {
    // Ask the node: only it knows of a readmission that was made by hand, and whether it has any accounts.
    const { isNewSuccessor } =
      states.find(({ node }) => node === id) ??
      fail(
        'unreachable',
        `${name} does not answer at its metrics listener: start and unlock it, or name it in --without`,
      );
    if (isNewSuccessor)
      fail(
        'not-allowed',
        `${name} runs on a spare that lacks the accounts: name it in --without, or restore a snapshot`,
      );
  }
  approvePinnedReadmission(deployment, ceremonies.entry, {
    fleet: fleet.id,
    absent: absent.map(({ id, name }) => ({ id, name })),
    above: await latestReadmission(states.map(({ listener }) => listener)),
  });
}
