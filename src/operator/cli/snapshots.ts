/** `holdfast snapshots`: the daily job, and the snapshots that it has stored (docs/operate/restore.md). */

import { existsSync, statSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Command } from 'commander';
import { EXIT, print, printJson, say } from '#platform/output';
import { readCertificates, readConfiguration, readJsonLine, sync } from '#platform/system';
import { printTable } from '#platform/table';
import { fail, isoSeconds } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { SNAPSHOT_JOB_CONFIG } from '../deployment/layout.ts';
import { reportInstallation } from '../deployment/machines/reports.ts';
import { type JobConfig, jobConfig, shortFleetId } from '../fleet-snapshots/job/config.ts';
import { jobNodes } from '../fleet-snapshots/job/nodes.ts';
import { verifiedExemptions } from '../fleet-snapshots/job/prune.ts';
import { exemptions } from '../fleet-snapshots/job/retention.ts';
import { type Job, runJob } from '../fleet-snapshots/job/run.ts';
import { type OpenStorage, SnapshotStore } from '../fleet-snapshots/job/store.ts';
import { reportToNodes } from '../fleet-snapshots/report.ts';
import { withTemporaryFile } from '../fleet-snapshots/temporary-file.ts';
import { runDaily } from './daily-job.ts';
import { selectFleet } from './operator/select-fleet.ts';
import { endSnapshot } from './operator/snapshot.ts';

interface Options {
  readonly config: string;
  readonly json?: true;
  readonly name?: string;
  readonly force?: true;
}

interface OpenJob extends Job, Readonly<JobConfig> {
  readonly at: (path: string) => string;
  /** The fleet's folder or prefix, for messages. */
  readonly location: string;
}

export function snapshotsCommands(openStorage: OpenStorage): Command {
  const group = new Command('snapshots').description(
    "Take a fleet's daily snapshot, and get the stored ones",
  );
  const command = (usage: string, description: string): Command =>
    group
      .command(usage)
      .description(description)
      .option('--config <file>', 'the configuration of the snapshot job', SNAPSHOT_JOB_CONFIG);
  const open = ({ config }: Options) => openJob(config, openStorage);
  command(
    'run',
    'take, store and verify a snapshot, delete those that have expired, and check the fleet',
  ).action((options: Options) =>
    runDaily(options.config, async () => {
      await reportInstallation(options.config);
      return run(await open(options));
    }),
  );
  command('list', 'list the stored snapshots')
    .option('--json', 'print JSON')
    .action(async (options: Options) => list(await open(options), options));
  command('get <file>', 'copy a stored snapshot into a new file, and verify it')
    .option('--name <name>', 'which one (default: the newest whole one)')
    .action(async (file: string, options: Options) => get(await open(options), file, options));
  command('delete <name>', 'delete a stored snapshot')
    .option('--force', 'also if it may be the only one with some keys')
    .action(async (name: string, options: Options) => remove(await open(options), name, options));
  return group.addHelpText(
    'after',
    '\nExamples:\n  holdfast snapshots list\n  holdfast snapshots get monday.snapshot',
  );
}

async function openJob(file: string, openStorage: OpenStorage): Promise<OpenJob> {
  const { value: config, at } = readConfiguration(file, jobConfig);
  const entry = parseEntry(readJsonLine(at(config.entryFile), 'entryFile'));
  const entryFleet = selectFleet(entry, config.fleet);
  const isBucket = config.to.startsWith('s3:');
  const to = isBucket ? config.to.replace(/\/$/, '') : at(config.to);
  // Do not create the folder: if the disk is not mounted, the job would appear to succeed in a new folder.
  if (!isBucket && !existsSync(to))
    fail('path', `${to} is missing: run this on the machine of the snapshot job, with its disk mounted`);
  const { id } = entryFleet.fleet;
  const location = `${to}/${shortFleetId(id)}`;
  const store = new SnapshotStore(await openStorage(location), id);
  return { ...config, at, entry, entryFleet, store, location };
}

/**
 * Returns the earliest expiry among the job's CA files. A file may have several CAs during a rotation, so each file
 * counts with its latest expiry.
 */
function firstAuthorityEndMs({ at, caFile, loginCaFile }: OpenJob): number | undefined {
  const ends = [caFile, loginCaFile]
    .filter((file) => file !== undefined)
    .map((file) =>
      Math.max(...readCertificates(at(file), 'caFile').map(({ validToDate }) => validToDate.getTime())),
    );
  return ends.length === 0 ? undefined : Math.min(...ends);
}

/**
 * Refuses to run as root in another user's folder. The job's user could not read what root stores, so all its later
 * runs would fail.
 */
function requireOwnFolder({ location }: OpenJob): void {
  const owner = existsSync(location) ? statSync(location).uid : 0;
  if (process.getuid?.() === 0 && owner !== 0)
    fail(
      'not-allowed',
      `${location} belongs to user ${owner}: run this as that user, or run "sh snapshot-job/install.sh"`,
    );
}

/** @returns whether the snapshot restores every key */
async function run(job: OpenJob): Promise<boolean> {
  requireOwnFolder(job);
  const authorityEndsMs = firstAuthorityEndMs(job);
  const nodes = await jobNodes(job);
  const { taken, info, deleted, overdue, warnings } = await runJob(job, nodes, (why) =>
    say(`warning: ${why}`),
  );
  await endSnapshot(taken, nodes);
  print(`Stored and verified: ${job.location}/${info.name}`);
  for (const name of deleted) print(`Deleted, because it has expired: ${name}`);
  for (const warning of [...warnings, ...overdue]) say(`warning: ${warning}`);
  const failures = await reportToNodes(nodes, 'reportJob', { overdue: overdue.length, authorityEndsMs });
  if (failures.length === nodes.length) {
    say(`warning: no node took the report for the alerts: ${failures.join('; ')}`);
    process.exitCode = EXIT.incomplete;
  }
  return taken.isRestorable;
}

async function listStored({ store }: OpenJob) {
  const { all, unfinished, unknown } = await store.list();
  for (const name of unknown) say(`warning: ${name} has no valid info.json`);
  return all.filter((info) => !unfinished.has(info));
}

async function list(job: OpenJob, { json }: Options): Promise<void> {
  const stored = await listStored(job);
  const exempt = exemptions(stored);
  if (json) return printJson({ snapshots: stored.map((info) => ({ ...info, keptAs: exempt.get(info) })) });
  if (stored.length === 0) return print(`${job.location} has no snapshot.`);
  const rows = stored.map((info) => [
    info.name,
    isoSeconds(info.takenMs),
    `${info.records}`,
    info.isWhole ? 'yes' : 'no',
    exempt.has(info) ? `as ${exempt.get(info)}` : `for ${job.keepDays} days`,
  ]);
  printTable(
    ['NAME', 'TAKEN', 'RECORDS', 'WHOLE', 'KEPT'],
    rows.map((row) => row.map((text) => ({ text }))),
  );
}

const notFound = ({ location }: OpenJob, what: string): never =>
  fail('path', `${location} has no ${what}: "holdfast snapshots list" shows what it has`);

async function get(job: OpenJob, file: string, { name }: Options): Promise<void> {
  if (existsSync(file)) fail('configuration', `${file} exists: name a new file`);
  const stored = await listStored(job);
  const fitting = stored.filter((info) => (name === undefined ? info.isWhole : info.name === name));
  const chosen =
    fitting.findLast(({ records }) => records > 0) ??
    fitting.at(-1) ??
    notFound(job, name === undefined ? 'whole snapshot' : `snapshot ${name}`);
  await withTemporaryFile(async (copy) => {
    await job.store.download(chosen, copy);
    sync(copy);
    await rename(copy, file);
  }, `${file}.unfinished-`);
  sync(dirname(file));
  print(`${file} is ${chosen.name}, with ${chosen.records} records.`);
  for (const [other, reason] of exemptions(stored))
    if (other !== chosen && name === undefined)
      say(
        `warning: before a restore, consider --name ${other.name}: ${reason}, with ${other.records} records`,
      );
}

async function remove(job: OpenJob, name: string, { force }: Options): Promise<void> {
  const listing = await job.store.list();
  const info = listing.all.find((stored) => stored.name === name);
  if (info === undefined && !listing.unknown.includes(name)) notFound(job, `snapshot ${name}`);
  if (!force) {
    const refuse = (why: string): never =>
      fail(
        'not-allowed',
        `${name} ${why}. It may be the only one with some keys. To delete it anyway, pass --force`,
      );
    if (info === undefined) return refuse('has no valid info.json');
    const { exempt, unreadable } = await verifiedExemptions(job.store, listing);
    if (unreadable.has(info)) refuse(`cannot be read: ${unreadable.get(info)}`);
    if (exempt.has(info))
      refuse(
        `is ${exempt.get(info)}, and has ${info.records} records, where the newest has ${listing.all.at(-1)?.records}`,
      );
  }
  const warning = await job.store.remove(name);
  if (warning !== undefined) say(`warning: ${warning}`);
  print(`Deleted ${name}. The alerts learn of it at the job's next run.`);
}
