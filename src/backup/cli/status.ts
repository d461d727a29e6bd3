/** `holdfast status`. */

import type { Command } from 'commander';
import { print, printJson } from '#platform/output';
import { systemClock } from '#protocol/base';
import { type BackupLogEntry, loadBackupLog } from '../device/backups/backup-log.ts';
import { describeGaps, describeSeconds, shortRecipient } from '../device/format.ts';
import type { BackupIndex } from '../device/state.ts';
import { plainPath } from '../files/plain-path.ts';
import { type CommonOptions, command, homeOf } from './options.ts';

export function status(): Command {
  return command(
    'status',
    'show what needs your attention, the guesses used and left, what happened to your account, and which nodes say so',
    'holdfast status',
  )
    .option(
      '--dismiss',
      'afterwards, end the alerts that you have only to read, such as that another device added a passkey',
    )
    .action(async (common: CommonOptions & { dismiss?: true }) => {
      const home = homeOf(common);
      const backups = (await home.backupIndex())?.last ?? [];
      if (!common.json) showBackups(backups, await loadBackupLog(home));
      const recipient = (await home.key64())?.recipient;
      const key64 = recipient && { key64: { recipient } };
      if (recipient && !common.json)
        print(
          `This device has a 64-digit key (${shortRecipient(recipient)}). No fleet keeps it. To check your copy: holdfast key64 check`,
        );
      if (await home.hasOnlyKey64()) return common.json ? printJson({ backups, ...key64 }) : undefined;
      // Fail early if this device is not set up. The code that talks to nodes takes longer to load.
      await home.load();
      const { showAccount } = await import('./print-account.ts');
      await showAccount(common, { backups, ...key64 });
    });
}

function showBackups(backups: BackupIndex['last'], backupLog: readonly BackupLogEntry[]): void {
  for (const backup of backups) {
    print(describeBackup(backup, systemClock()));
    const last = backupLog.findLast(
      ({ folder, target }) => folder === backup.folder && target === backup.target,
    );
    const gaps = last && describeGaps(last.leftOut, last.changed);
    if (gaps) print(`  ${gaps}. To see which files: holdfast check ${plainPath(backup.target)}`);
  }
}

const OLD_SECONDS = 7 * 86_400;
const UNCHECKED_SECONDS = 90 * 86_400;

const EVERY_SECONDS = { hourly: 3600, daily: 86_400, weekly: 7 * 86_400 } as const;

function describeBackup(
  { folder, target, atMs, checkedMs = 0, scheduled }: BackupIndex['last'][number],
  nowMs: number,
): string {
  const since = (ms: number) => Math.max(0, (nowMs - ms) / 1000);
  const line = `Last backup of ${plainPath(folder)} to ${plainPath(target)}: ${describeSeconds(since(atMs))} ago.`;
  if (scheduled && since(Math.max(atMs, scheduled.sinceMs)) >= 2 * EVERY_SECONDS[scheduled.every])
    return `${line} IT SHOULD RUN ${scheduled.every}, AND DOES NOT. To see why: ${scheduled.messages}`;
  if (since(atMs) >= OLD_SECONDS)
    return `${line} THIS IS OLD. Next: holdfast backup FOLDER --to TARGET, or holdfast schedule FOLDER --to TARGET.`;
  return since(checkedMs) < UNCHECKED_SECONDS
    ? line
    : `${line} Check that you can open it: holdfast check ${plainPath(target)}`;
}
