/** Implements the commands of `holdfast operator` for snapshots, drills and restores (docs/operate/restore.md). */
import { Command, Option } from 'commander';
import { EXIT, print, say } from '#platform/output';
import { readJsonLine, writeAtomically } from '#platform/system';
import { decodeText, signedStatement } from '#protocol/api';
import { fail, jsonText } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import type { FleetSnapshot } from '#protocol/fleet-snapshots';
import type { Signed } from '#protocol/statements';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { siteNodes } from '../../deployment/hosts/node-access.ts';
import { SNAPSHOT_SECRET } from '../../deployment/layout.ts';
import { type NodeAccess, type SnapshotNode, snapshotNodes } from '../../fleet-snapshots/client.ts';
import { scanSnapshot } from '../../fleet-snapshots/file.ts';
import { jobNodes } from '../../fleet-snapshots/job/nodes.ts';
import { keysLeftBehind } from '../../fleet-snapshots/left-behind.ts';
import { pinnedEntryFor, planRestore, proposalOf, type RestorePlan } from '../../fleet-snapshots/proposal.ts';
import { reportToNodes } from '../../fleet-snapshots/report.ts';
import { restoreSnapshot } from '../../fleet-snapshots/restore.ts';
import { type Taken, takeSnapshot } from '../../fleet-snapshots/take.ts';
import { jobInPlaceOf } from '../admin-job.ts';
import { selectFleet } from './select-fleet.ts';

const SECRET_HELP =
  'the secret whose SHA-256 the nodes have as "snapshotSecretDigest", or a folder with NODE.secret for each NODE=URL';
const ACCESS =
  '--secret-file snapshot.secret --metrics http://10.0.1.5:9464 http://10.0.2.5:9464 http://10.0.3.5:9464';

export function snapshotCommands(): Command[] {
  return [snapshot(), reportDrill(), proposeRestore(), restore()];
}

function atNodes(name: string, description: string, example: string): Command {
  return new Command(name)
    .description(description)
    .requiredOption('--metrics <url...>', 'the metrics listeners of all nodes that run')
    .requiredOption('--secret-file <file>', SECRET_HELP)
    .addHelpText('after', `\nExample:\n  holdfast operator ${name} ${example} ${ACCESS}`);
}

function snapshot(): Command {
  return atNodes(
    'snapshot',
    'save the records of a running fleet in a file that only its spares open',
    'monday.snapshot --entry fleet-entry.json',
  )
    .argument('<file>', 'a new file')
    .requiredOption('--entry <file>', 'the fleet entry')
    .option('--fleet <id>', 'the id of the fleet, or a prefix of it, if the entry names several')
    .action(async (file: string, options: NodeAccess & { entry: string; fleet?: string }) => {
      const entry = parseEntry(readJsonLine(options.entry, '--entry'));
      const nodes = snapshotNodes(options);
      const taken = await takeSnapshot(entry, selectFleet(entry, options.fleet), nodes, file);
      await endSnapshot(taken, nodes);
    });
}

interface ReportOptions {
  readonly file: string;
  readonly metrics?: readonly string[];
  readonly secretFile: string;
}

function reportDrill(): Command {
  return new Command('report-drill')
    .description('tell the nodes that a spare has passed a drill, for doctor and the alerts')
    .argument('<receipt...>', 'the files from a drill without a network, or with --receipt')
    .addOption(
      new Option('--file <file>', "the deployment file; the folder of the snapshot job's admin needs none")
        .default(DEPLOYMENT_FILE)
        .conflicts('metrics'),
    )
    .option('--metrics <url...>', 'without a deployment file: the metrics listeners of all nodes that run')
    .option('--secret-file <file>', `with --metrics: ${SECRET_HELP}`, SNAPSHOT_SECRET)
    .addHelpText('after', '\nExample:\n  holdfast operator report-drill receipt.json')
    .action(async (paths: string[], options: ReportOptions) => {
      const receipts = paths.map((path) =>
        decodeText(signedStatement, readJsonLine(path, 'the receipt'), path),
      );
      const nodes = await nodesForReport(options);
      for (const receipt of receipts) await recordDrill(nodes, receipt);
    });
}

async function nodesForReport({ file, metrics, secretFile }: ReportOptions): Promise<SnapshotNode[]> {
  if (metrics) return snapshotNodes({ metrics, secretFile });
  const job = jobInPlaceOf(file);
  return job === undefined ? siteNodes(readDeployment(file)) : jobNodes(job);
}

/**
 * Sends a drill's receipt to the nodes.
 * @throws `not-allowed` if none accepts it
 */
export async function recordDrill(nodes: readonly SnapshotNode[], receipt: Signed): Promise<void> {
  const failures = await reportToNodes(nodes, 'report', { receipt });
  if (failures.length === nodes.length)
    fail('not-allowed', `no node takes the receipt: ${failures.join('; ')}`);
  for (const why of failures) say(`warning: not recorded: ${why}`);
  print('The drill is recorded.');
}

function proposeRestore(): Command {
  return atNodes(
    'propose-restore',
    'once the spares run in place of the dead tokens: write what must be approved for a restore',
    'monday.snapshot --out restore.json',
  )
    .argument('<file>', 'the newest snapshot')
    .requiredOption('--out <file>', 'the proposal for the witness, or with --pinned the entry for the nodes')
    .option('--pinned <entry>', 'for a fleet without a witness: the entry that its nodes have now')
    .action(
      async (file: string, { out, pinned, ...access }: NodeAccess & { out: string; pinned?: string }) => {
        const scanned = await scanSnapshot(file);
        const plan = await planRestore(scanned, snapshotNodes(access));
        const absent = plan.absent.map(({ name }) => name).join(' ');
        showPlan(scanned, plan);
        if (pinned !== undefined) {
          const { line } = pinnedEntryFor(parseEntry(readJsonLine(pinned, '--pinned')), plan);
          writeAtomically(out, `${line}\n`, { isPublic: true });
          return print(`Next: install ${out} as the entryFile of each node, and restart them.`);
        }
        writeAtomically(out, jsonText([proposalOf(plan)]));
        print(`Next: send ${out} to the witness, for "holdfast witness approve". Then give it to:`);
        print(
          `  holdfast operator publish --restore FILE${absent && ` --without ${absent}`} --config operator.json`,
        );
      },
    );
}

function restore(): Command {
  return atNodes(
    'restore',
    'send an approved snapshot to the nodes, and wait until they vote',
    'monday.snapshot',
  )
    .argument('<file>', 'the snapshot')
    .action(async (file: string, access: NodeAccess) => {
      await endRestore(await restoreSnapshot(file, snapshotNodes(access), say), access.metrics);
    });
}

export async function endSnapshot(taken: Taken, nodes: readonly SnapshotNode[]): Promise<void> {
  for (const warning of taken.warnings) say(`warning: ${warning}`);
  print(`Saved ${taken.records} records from ${taken.parts.length} nodes: snapshot ${taken.digest}`);
  if (taken.sparesAreCurrent) {
    const parts = taken.parts.map(({ key, signed }) => ({ key, signed }));
    for (const why of await reportToNodes(nodes, 'report', { parts })) say(`warning: not recorded: ${why}`);
  } else {
    say(
      'It would not restore every key, so keep the one before. Take another when "holdfast operator shares" calls the spares current.',
    );
  }
  if (taken.lostRecords > 0)
    say(
      `It lacks records that the nodes have lost: ${taken.lostRecords}. Keep the last snapshot that lacked none too.`,
    );
  if (!taken.isRestorable) process.exitCode = EXIT.incomplete;
}

/**
 * Prints the result of a finished restore.
 * @param metrics the listeners of the restored nodes
 */
export function endRestore(snapshot: FleetSnapshot, metrics: readonly string[]): Promise<void> {
  print('The fleet is restored. Take a new snapshot as soon as its new spares are current.');
  return reportLosses(snapshot, metrics);
}

/**
 * Reports the keys that a restore did not bring back. It also sets the exit code, because 0 would say that all are
 * back.
 */
export async function reportLosses(snapshot: FleetSnapshot, metrics: readonly string[]): Promise<void> {
  const { lostRecords } = snapshot;
  const lacking =
    lostRecords > 0 && `Records that the snapshot lacks, because the nodes had lost them: ${lostRecords}.`;
  const losses = [lacking, await keysLeftBehind(snapshot, metrics)].filter(Boolean);
  if (losses.length === 0) return;
  say(
    `${losses.join(' ')} Keep the older snapshots, and ask people to run "holdfast status" on their devices.`,
  );
  process.exitCode = EXIT.incomplete;
}

export function showPlan(
  { digest, takenMs, lostRecords }: FleetSnapshot,
  { restore, absent }: RestorePlan,
): void {
  const names = absent.map(({ name }) => name).join(' ');
  print(`The snapshot ${digest} was taken at ${new Date(takenMs).toISOString()}.`);
  if (lostRecords > 0) print(`Records that it lacks, because the nodes had lost them: ${lostRecords}.`);
  print(`Tokens that will import it: ${restore.tokens.length}. Absent nodes: ${names || 'none'}.`);
}
