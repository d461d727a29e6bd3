/** `holdfast schedule`. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { EVERY } from '../../backup/person/made.ts';
import { type Job, launchdJob, type Plan, systemdJob } from '../../backup/person/schedule.ts';
import { noteSchedule } from '../../backup/person/store.ts';
import { fail } from '../../protocol/base/errors.ts';
import { systemClock } from '../../protocol/base/ports.ts';
import { print, printJson } from '../report.ts';
import { type Common, command, homeOf } from './options.ts';
import { type PackingOptions, spellPacking, withPacking } from './packing.ts';

interface Options extends Common, PackingOptions {
  readonly to: string;
  readonly every: Plan['every'];
  readonly remove?: true;
}

export function schedule(): Command {
  const made = command(
    'schedule',
    'back a folder up regularly, with a systemd timer or launchd job of your own; make the first backup by hand',
    'holdfast schedule ~/Documents --to /mnt/usb',
    'holdfast schedule ~/Documents --to s3://my-bucket/laptop --every hourly --keep 48',
    'holdfast schedule ~/Documents --to /mnt/usb --remove',
  )
    .argument('<folder>')
    .requiredOption('--to <target>', 'where the backups go')
    .addOption(new Option('--every <time>', 'how often').choices(EVERY).default('daily'))
    .option('--remove', 'end the regular backups');
  return withPacking(made).action(async (given: string, options: Options) => {
    const { to, every, remove, json, home: _, ...packing } = options;
    const home = homeOf(options);
    const target = to.startsWith('s3:') ? to : resolve(to);
    const folder = resolve(given);
    const { HOLDFAST_COMMAND: link } = process.env;
    const program = link === undefined ? [process.execPath, resolve(process.argv[1] ?? '')] : [resolve(link)];
    const backup = [...program, 'backup', folder, '--to', target, '--home', resolve(home.path)];
    const job = jobOf({ folder, target, every, command: [...backup, ...spellPacking(packing)] });
    const files = Object.keys(job.files);
    if (remove) {
      const ended = runAll(job.end);
      for (const file of files) rmSync(file, { force: true });
      await noteSchedule(home, { folder, target });
      return json ? printJson({ files, ended }) : print(`${folder} is no longer backed up regularly.`);
    }
    if (!(await noteSchedule(home, { folder, target }, { every, sinceMs: systemClock(), messages: job.messages })))
      return fail('configuration', `make the first backup of this folder by hand: holdfast backup ${given} --to ${to}`);
    for (const [file, text] of Object.entries(job.files)) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
    const started = runAll(job.begin);
    if (json) return printJson({ files, started });
    if (!started) return print(`Wrote ${files.join(' and ')}. The system did not start it. Next: ${job.begin.at(-1)?.join(' ')}`);
    print(`${folder} is backed up ${every} while you are logged in. To see the last time: holdfast status. Messages: ${job.messages}`);
  });
}

function jobOf(plan: Plan): Job {
  const { platform, env } = process;
  if (platform === 'darwin') return launchdJob(plan, homedir(), process.getuid?.() ?? 0);
  return systemdJob(plan, env['XDG_CONFIG_HOME'] || join(homedir(), '.config'));
}

/** Runs the commands in order. @returns whether the last one succeeded */
function runAll(commands: Job['begin']): boolean {
  return commands.map(([program, ...args]) => spawnSync(program, args, { stdio: 'ignore' }).status === 0).at(-1) === true;
}
