/** `holdfast backup`. */

import type { Command } from 'commander';
import { EXIT, plainLine, print, printJson, say } from '#platform/output';
import { askForNew, confirmed, seconds } from '#platform/prompts';
import { fail } from '#protocol/base';
import { backUpWithKey64, recipientOfKey64 } from '../device/account/key64.ts';
import { describeAnomaly, refuseAnomaly } from '../device/backups/anomaly-messages.ts';
import { backUp, recipientInFleet } from '../device/backups/backup.ts';
import type { BackupOptions } from '../device/backups/preflight.ts';
import { failWithRisks } from '../device/backups/risks.ts';
import { type BackupResult, dryRunBackup } from '../device/backups/run-backup.ts';
import { describeGaps, formatBytes } from '../device/format.ts';
import { plainPath } from '../files/plain-path.ts';
import { type PackingOptions, patternsOf, withPacking } from './backup-options.ts';
import { loadVariables } from './job-environment.ts';
import {
  type CommonOptions,
  command,
  homeOf,
  type PolicyOptions,
  policyOf,
  progress,
  secretOption,
  warnOfProblems,
} from './options.ts';
import { makeFirstCode, remindOwner } from './reminders.ts';
import { endWithRisks } from './risks.ts';
import { inAccount } from './unlock.ts';

interface Options extends CommonOptions, PackingOptions, PolicyOptions {
  readonly to: string;
  readonly newPlace?: true;
  readonly otherFolder?: true;
  readonly smaller?: true;
  readonly dropMissing?: true;
  readonly dryRun?: true;
  readonly environment?: string;
  readonly passcodeFd?: number;
}

export function backup(): Command {
  const cmd = command(
    'backup',
    'back a folder up, beside its earlier backups; the first time, protect the backup key with a passcode',
    'holdfast backup ~/Documents --to /mnt/usb',
    'holdfast backup ~/Documents --to s3://my-bucket/laptop --keep 7',
    'holdfast backup ~/Documents --to /mnt/usb --key64     # no vault: you keep the key (holdfast key64 generate)',
  )
    .argument('<folder>')
    .requiredOption(
      '--to <target>',
      'where to store the backup: a folder (created if missing), or s3://BUCKET/PREFIX',
    )
    .option('--smaller', 'back up even if the folder has lost most of its content since the last time')
    .option('--other-folder', 'back up even if this device backed up only other folders here')
    .option('--new-place', 'back up even if the earlier backups of this device are gone from there')
    .option(
      '--drop-missing',
      'let --keep remove the last backup of a subfolder that is empty or not mounted now',
    )
    .option('--dry-run', 'check the key, the folder and the target, and make no backup')
    .option(
      '--environment <file>',
      'load environment variables from a JSON file, as holdfast schedule writes it',
    )
    .addOption(secretOption('passcode', 'the new passcode (first backup)'))
    .option(
      '--cooling-off <seconds>',
      'first backup: how long a stranger who wants to replace the passcode has to wait',
      seconds,
    )
    .option(
      '--grace <seconds>',
      'first backup: how long a locked key is kept before it is destroyed',
      seconds,
    );
  return withPacking(cmd).action(async (folder: string, { to, passcodeFd, key64, ...options }: Options) => {
    const home = homeOf(options);
    if (options.environment !== undefined) loadVariables(options.environment);
    if (!key64 && (await home.hasOnlyKey64()))
      fail('configuration', 'this device has only a 64-digit key, and no fleet: pass --key64');
    if (options.dryRun) return dryRun(folder, to, key64, options);
    const askNew = askForNew('New passcode', passcodeFd, '--passcode-fd');
    const done = key64
      ? await backUpWithKey64(home, folder, to, progress(), backupOptionsOf(options))
      : await inAccount(
          options,
          (session) =>
            backUp(session, folder, to, askNew, progress(), backupOptionsOf(options), () =>
              makeFirstCode(session, { ...options, passcodeFd }),
            ),
          { policy: policyOf(options) },
        );
    warnOfProblems('left out', done.leftOut);
    warnOfProblems('changed', done.changed);
    printResult(folder, to, done, options);
    if (done.leftOut.length + done.changed.length > 0) process.exitCode = EXIT.incomplete;
    endWithRisks(done.risks);
    if (!key64) await remindOwner({ ...options, passcodeFd });
  });
}

async function dryRun(
  folder: string,
  to: string,
  key64: true | undefined,
  options: Omit<Options, 'to'>,
): Promise<void> {
  const home = homeOf(options);
  const recipient = await (key64
    ? recipientOfKey64(home, to, options.x25519)
    : inAccount(options, (session) => recipientInFleet(session, options.x25519)));
  await dryRunBackup(home, folder, to, recipient, backupOptionsOf(options), say).catch(
    failWithRisks(recipient.risks, say),
  );
  if (options.json) printJson({ dryRun: true, ...recipient.header, risks: recipient.risks });
  else print(`A backup of ${plainPath(folder)} to ${plainPath(to)} can be made. None was made.`);
  endWithRisks(recipient.risks);
}

function backupOptionsOf({
  keep,
  dropMissing,
  newPlace,
  otherFolder,
  smaller,
  x25519,
  lock,
  json,
  ...packing
}: Omit<Options, 'to'>): BackupOptions {
  const allowed = { 'new-place': newPlace, 'other-folder': otherFolder, smaller };
  return {
    ...(keep !== undefined && { keep }),
    ...(dropMissing && { dropMissing }),
    ...(x25519 && { x25519 }),
    ...(lock !== undefined && { lockDays: lock }),
    packing: { ...packing, exclude: patternsOf(packing) },
    async confirm(anomaly, folder) {
      if (allowed[anomaly.kind]) return;
      const asked = json
        ? undefined
        : await confirmed(`${describeAnomaly(anomaly, folder)}. Back it up all the same?`);
      if (!asked) refuseAnomaly(anomaly, folder);
    },
  };
}

const NO_PROGRAM = 'the program getfattr is missing (Debian: apt install attr). The files themselves are';

function printResult(folder: string, to: string, done: BackupResult, { json }: CommonOptions): void {
  const { version, bytes, files, removed, onlyHidden, notRemoved, spared, missing } = done;
  const { header, risks, leftOut, changed, notKept } = done;
  const retention = { removed, onlyHidden, notRemoved, spared, missing };
  if (json)
    return printJson({ version, bytes, files, ...header, ...retention, risks, leftOut, changed, notKept });
  const gaps = describeGaps(leftOut.length, changed.length);
  const without = gaps && ` ${gaps}.`;
  for (const item of missing)
    say(
      `warning: ${plainPath(item.path)} had ${item.files} files in the previous backup, and they are gone. Is a disk not mounted there?`,
    );
  warnOfProblems(
    '--keep did not remove',
    spared.map(({ version: path, why }) => ({ path, why: plainLine(why) })),
  );
  const { attributes, unreadableAttributes, deleted, ...others } = notKept;
  if (deleted) say(`deleted during the backup, and so not in it: ${deleted} of the files`);
  const kinds = Object.entries(others).map(([kind, count]) => `${count} ${kind}`);
  if (kinds.length > 0) say(`left out on purpose: ${kinds.join(', ')}`);
  if (attributes)
    say(
      `warning: extended attributes and access lists of ${attributes} files and folders are not in the backup: ${NO_PROGRAM}`,
    );
  if (unreadableAttributes)
    say(
      `warning: extended attributes of ${unreadableAttributes} files and folders could not be read, and are not in the backup`,
    );
  if (notRemoved !== undefined)
    say(`warning: earlier backups that --keep should remove are still there: ${notRemoved}`);
  const gone = removed.length === 0 ? '' : ` ${onlyHidden ? 'Hid' : 'Removed'} ${removed.length} old.`;
  print(
    `Backed up ${folder} to ${to}: ${files} ${files === 1 ? 'file' : 'files'}, ${formatBytes(bytes)}.${without}${gone}`,
  );
  print(`All backups there: holdfast backups ${to}`);
}
