/** `holdfast schedule`. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { EXIT, print, printJson, say } from '#platform/output';
import { fail, systemClock } from '#protocol/base';
import { recordSchedule, wasBackedUp } from '../device/backups/backup-log.ts';
import { type Job, type JobSpec, jobName, launchdJob, systemdJob } from '../device/backups/schedule.ts';
import { INTERVALS } from '../device/state.ts';
import { absoluteTarget } from '../storage/open-target.ts';
import { type PackingOptions, toArguments, withPacking } from './backup-options.ts';
import { bareEnvironment, startVariables, variablesFor } from './job-environment.ts';
import { type CommonOptions, command, homeOf } from './options.ts';

interface Options extends CommonOptions, PackingOptions {
  readonly to: string;
  readonly every: JobSpec['every'];
  readonly remove?: true;
}

export function schedule(): Command {
  const cmd = command(
    'schedule',
    'back a folder up regularly, with a systemd timer or launchd job of your own; make the first backup by hand',
    'holdfast schedule ~/Documents --to /mnt/usb',
    'holdfast schedule ~/Documents --to s3://my-bucket/laptop --every hourly --keep 48',
    'holdfast schedule ~/Documents --to /mnt/usb --remove',
  )
    .argument('<folder>')
    .requiredOption('--to <target>', 'where the backups go')
    .addOption(new Option('--every <time>', 'how often').choices(INTERVALS).default('daily'))
    .option('--remove', 'end the regular backups');
  return withPacking(cmd).action(async (given: string, options: Options) => {
    const { to, every, remove, json, home: _, ...packing } = options;
    const home = homeOf(options);
    const target = absoluteTarget(to);
    const folder = resolve(given);
    const { HOLDFAST_COMMAND: link } = process.env;
    const program = link === undefined ? [process.execPath, resolve(process.argv[1] ?? '')] : [resolve(link)];
    const backup = [
      ...program,
      'backup',
      folder,
      '--to',
      target,
      '--home',
      resolve(home.path),
      ...toArguments(packing),
    ];
    const saved = resolve(home.path, 'jobs', `${jobName({ folder, target })}.json`);
    if (remove)
      return removeJob(jobOf({ folder, target, every, command: backup }), saved, { folder, target }, options);
    if (!(await wasBackedUp(home, { folder, target })))
      return fail(
        'configuration',
        `make the first backup of this folder by hand: holdfast backup ${given} --to ${to}`,
      );
    const job = jobOf({
      folder,
      target,
      every,
      variables: startVariables(),
      command: dryRunJob(backup, variablesFor(target), saved),
    });
    const files = Object.keys(job.files);
    for (const [file, text] of Object.entries(job.files)) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
    await recordSchedule(home, { folder, target }, { every, sinceMs: systemClock(), messages: job.messages });
    const started = runAll(job.begin);
    // Programs read `started`, as they always have.
    if (json) return printJson({ files, started });
    if (started)
      return print(
        `${folder} is backed up ${every} while you are logged in. To see the last time: holdfast status. Messages: ${job.messages}`,
      );
    process.exitCode = EXIT.incomplete;
    print(
      `NOT SCHEDULED YET. Wrote ${files.join(' and ')}, but the system did not start it. Next: ${job.begin.at(-1)?.join(' ')}`,
    );
  });
}

async function removeJob(
  job: Job,
  saved: string,
  what: Pick<JobSpec, 'folder' | 'target'>,
  options: Options,
): Promise<void> {
  const files = Object.keys(job.files);
  const ended = runAll(job.end);
  for (const file of [...files, saved]) rmSync(file, { force: true });
  await recordSchedule(homeOf(options), what);
  if (options.json) printJson({ files, ended });
  else print(`${what.folder} is no longer backed up regularly.`);
}

/**
 * Rehearses the backup as the system would start it: without this shell's variables, folder, descriptors or
 * terminal. If that fails, an earlier job stays as it is.
 * @param saved where the job finds its variables
 * @returns the command of the job
 * @throws `configuration`
 */
function dryRunJob(
  backup: readonly string[],
  variables: Readonly<Record<string, string>>,
  saved: string,
): readonly string[] {
  const names = Object.keys(variables);
  const using = (file: string) => (names.length === 0 ? backup : [...backup, '--environment', file]);
  const trial = `${saved}.new`;
  mkdirSync(dirname(saved), { recursive: true, mode: 0o700 });
  try {
    writeFileSync(trial, JSON.stringify(variables), { mode: 0o600 });
    const [program = '', ...args] = [...using(trial), '--dry-run'];
    const how = {
      env: { ...bareEnvironment(), ...startVariables() },
      cwd: '/',
      stdio: 'pipe',
      encoding: 'utf8',
    } as const;
    const { status, stderr, error } = spawnSync(program, args, how);
    const output = (error?.message ?? stderr).trim();
    if (status !== EXIT.ok && status !== EXIT.keyAtRisk)
      fail(
        'configuration',
        `nothing was scheduled, because the job would fail like this:\n${output.replace(/^/gm, '    ')}`,
      );
    if (output !== '') say(output);
    if (status === EXIT.keyAtRisk) process.exitCode = status;
    if (names.length === 0) rmSync(saved, { force: true });
    else {
      renameSync(trial, saved);
      say(`saved for the job, in ${saved}: ${names.join(', ')}`);
    }
    return using(saved);
  } finally {
    rmSync(trial, { force: true });
  }
}

function jobOf(plan: JobSpec): Job {
  const { platform, env } = process;
  if (platform === 'darwin') return launchdJob(plan, homedir(), process.getuid?.() ?? 0);
  return systemdJob(plan, env['XDG_CONFIG_HOME'] || join(homedir(), '.config'));
}

/** Runs the commands in order. @returns whether the last one succeeded */
function runAll(commands: Job['begin']): boolean {
  return (
    commands
      .map(([program, ...args]) => spawnSync(program, args, { stdio: 'ignore' }).status === 0)
      .at(-1) === true
  );
}
