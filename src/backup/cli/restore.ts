/** `holdfast restore` and `holdfast check`. Both open a backup with whatever the person has. */

import type { Command } from 'commander';
import { EXIT, plainLine, print, printJson, say } from '#platform/output';
import { askForLines } from '#platform/prompts';
import { fail } from '#protocol/base';
import { openWithKey64 } from '../device/account/key64.ts';
import type { Unlock } from '../device/account/unlock.ts';
import { findRisks } from '../device/backups/key-check.ts';
import { openBackup } from '../device/backups/open-backup.ts';
import {
  checkBackup,
  checkRestore,
  isSelected,
  recordCheck,
  restoreInto,
} from '../device/backups/restore.ts';
import type { OpenedBackup } from '../device/backups/select-version.ts';
import { listSkippedVersions } from '../device/backups/skipped-versions.ts';
import type { DeviceHome } from '../device/home.ts';
import type { NotRestored } from '../restore/placement.ts';
import { holdsHistory } from '../storage/app-history.ts';
import {
  command,
  homeOf,
  type OpenOptions,
  progress,
  secretOption,
  usesKey64,
  warnOfProblems,
  withUnlockOptions,
} from './options.ts';
import { endWithRisks } from './risks.ts';
import { inAccount, unlockOf } from './unlock.ts';
import { describeVersion } from './versions.ts';

function withBackup(cmd: Command): Command {
  return withUnlockOptions(cmd)
    .argument('<from>', 'where the backup is: a folder, or s3://BUCKET/PREFIX')
    .option('--version <name>', 'the version, as `holdfast backups` lists it (default: the newest)')
    .option('--key64', 'ask for the 64-digit key or the printed key instead')
    .addOption(secretOption('key64', 'the 64-digit key, or all that holdfast key has printed,'));
}

interface RestoreOptions extends OpenOptions {
  readonly to?: string;
  readonly only?: readonly string[];
  readonly owners?: true;
  readonly salvage?: true;
  readonly list?: true;
}

/** Loads the history code on demand, so that only users with an app's history wait for it. */
const histories = () => import('./restore-history.ts');

export function restore(): Command {
  return withBackup(
    command(
      'restore',
      "get a folder or an app's history back, with the passcode, the recovery code or the 64-digit key",
      'holdfast restore /mnt/usb --to ~/Restored',
      'holdfast restore /mnt/usb --to ~/Restored --recovery-code',
      'holdfast restore /mnt/usb --list',
      'holdfast restore /mnt/usb --to ~/Restored --only letters/to-bob.txt photos/2024',
    ),
  )
    .option('--to <folder>', 'a folder that does not exist yet, or is empty')
    .option('--only <paths...>', 'restore only these files and folders')
    .option('--owners', 'as root: restore owners, set-id bits, capabilities and other privileged attributes')
    .option('--salvage', 'if the backup is damaged: restore every file that is intact, and list the others')
    .option('--list', 'list what the backup holds instead')
    .action(async (from: string, { to, only = [], owners, salvage, list, ...options }: RestoreOptions) => {
      if (list)
        return (await holdsHistory(from))
          ? (await histories()).listHistory(from, options)
          : listFiles(from, options);
      if (to === undefined)
        return fail(
          'configuration',
          'say where to restore: pass --to FOLDER, or --list to see what the backup holds',
        );
      if (await holdsHistory(from)) return (await histories()).restoreHistory(from, to, only, options);
      await restoreWith(unlockOf(options), from, to, options, {
        only,
        owners: owners === true,
        salvage: salvage === true,
      });
    });
}

export async function restoreWith(
  unlock: Unlock,
  from: string,
  to: string,
  options: OpenOptions,
  what: Parameters<typeof restoreInto>[3] = {},
): Promise<void> {
  if (what.owners && process.getuid?.() !== 0)
    fail('configuration', 'only root can restore owners: leave out --owners, or become root');
  await checkRestore(to);
  const display = progress();
  const { result, nodesThatLied } = await open(from, unlock, options, async (backup, selection) => {
    say(`restoring ${describeVersion(backup.version, backup.record)}`);
    const attributesNotSet: NotRestored[] = [];
    const onAttributesNotSet = (problem: NotRestored) => attributesNotSet.push(problem);
    const notRestored = await restoreInto(backup, to, display, { ...what, onAttributesNotSet });
    return { backup, selection, notRestored, attributesNotSet };
  });
  const { backup, selection, notRestored, attributesNotSet } = result;
  const gaps = reportGaps(backup, (path) => isSelected(backup, what.only ?? [], path));
  // A salvage lists all: the person needs to know each file to look for elsewhere.
  for (const some of what.salvage ? notRestored.map((item) => [item]) : [notRestored])
    warnOfProblems('not as it was', some);
  warnOfProblems('attributes not set', attributesNotSet);
  const warned = attributesNotSet.length > 0 && { attributesNotSet };
  if (notRestored.length > 0) process.exitCode = EXIT.incomplete;
  if (options.json) return printJson({ ...selection, nodesThatLied, notRestored, ...warned, ...gaps });
  print(`Restored ${from} to ${to}${exceptWarnings()}.`);
  for (const other of backup.others)
    say(
      `also here: ${describeVersion(other.version, other.record)}. Get it with --version ${other.version.name}`,
    );
}

const exceptWarnings = (): string =>
  process.exitCode === EXIT.incomplete ? ', but INCOMPLETE: see the warnings' : '';

async function listFiles(from: string, options: OpenOptions): Promise<void> {
  const { result } = await open(from, unlockOf(options), options, async (backup) => {
    const entries = await checkBackup(backup, progress());
    reportGaps(backup);
    return entries;
  });
  const paths = result
    .filter(({ path }) => path !== './')
    .map(({ kind, path, size }) => ({ kind, path: path.replace(/^\.\//, ''), size }));
  if (options.json) return printJson(paths);
  for (const { path } of paths) print(plainLine(path));
}

export function check(): Command {
  return withBackup(
    command(
      'check',
      'read a backup from beginning to end, and say whether it would restore; writes nothing',
      'holdfast check /mnt/usb',
      'holdfast check s3://my-bucket/laptop --version 20261218T165229.123Z-1a2b3c4d-5e6f7a8b',
    ),
  ).action(async (from: string, options: OpenOptions) => {
    const { result } = await open(from, unlockOf(options), options, async (backup, selection) => ({
      backup,
      selection,
      entries: await checkBackup(backup, progress()),
    }));
    await recordCheck(homeOf(options), from);
    const { version, record } = result.backup;
    const files = result.entries.filter(({ kind }) => kind === 'file').length;
    const gaps = reportGaps(result.backup);
    const risks = usesKey64(options) ? [] : await inAccount(options, findRisks);
    if (options.json)
      printJson({ ...result.selection, files, leftOut: record?.leftOut.count, ...gaps, risks });
    else
      print(
        `This backup would restore: ${files} ${files === 1 ? 'file' : 'files'}, ${describeVersion(version, record)}${exceptWarnings()}.`,
      );
    endWithRisks(risks);
  });
}

type Selection = Awaited<ReturnType<typeof reportSelection>>;

async function open<T>(
  from: string,
  unlock: Unlock,
  options: OpenOptions,
  work: (backup: OpenedBackup, selection: Selection) => Promise<T>,
) {
  const { version, key64Fd } = options;
  const home = homeOf(options);
  const reportAndWork = async (backup: OpenedBackup) =>
    work(backup, await reportSelection(home, from, backup, version !== undefined));
  if (!usesKey64(options)) {
    const { backup, nodesThatLied } = await inAccount(options, (session) =>
      openBackup(session, from, version, unlock),
    );
    return { result: await reportAndWork(backup), nodesThatLied };
  }
  return {
    result: await openWithKey64(
      from,
      version,
      askForLines('64-digit key', key64Fd, '--key64-fd'),
      reportAndWork,
    ),
    nodesThatLied: 0,
  };
}

const UNKNOWN_MAKER = 'this backup has no record, so nobody can tell whether one of your devices made it';
const EARLIER_KEY =
  'this backup has an earlier backup key. If that key was stolen, the thief can have read or made it, whatever its date';

/**
 * Says why this is not the newest version, or may not be genuine.
 * @returns fields for the JSON output
 * @throws `not-allowed` for a version without a record, unless the person has named it
 */
async function reportSelection(home: DeviceHome, from: string, backup: OpenedBackup, isNamed: boolean) {
  // Attack: whoever can write to the storage removes the records, and plants an archive for the public recipient.
  if (backup.record === undefined && !isNamed)
    fail(
      'not-allowed',
      `${UNKNOWN_MAKER}: whoever can write to ${from} could have. If you trust that place, pass --version ${backup.version.name} to holdfast restore or holdfast check`,
    );
  const skipped = isNamed ? [] : await listSkippedVersions(home, from, backup);
  for (const { name, why } of skipped) say(`warning: passed over the newer version ${name}: ${why}`);
  if (skipped.some(({ isLoss }) => isLoss)) process.exitCode = EXIT.incomplete;
  const { version, record } = backup;
  if (version.damage !== undefined)
    say(`warning: version ${version.name}: ${version.damage}. Its files do not depend on it`);
  if (record === undefined) say(`warning: ${UNKNOWN_MAKER}`);
  if (backup.hasEarlierKey) say(`warning: ${EARLIER_KEY}`);
  return {
    version: version.name,
    ...(backup.hasEarlierKey && { earlierKey: true }),
    genuine: record !== undefined,
    passedOver: skipped.map(({ name, why }) => ({ version: name, why })),
  };
}

/**
 * Says what the backup failed to capture when it was made.
 * @param isWanted whether a path concerns this command
 * @returns fields for the JSON output
 */
function reportGaps({ record }: OpenedBackup, isWanted: (path: string) => boolean = () => true) {
  const [notBackedUp = [], changed = []] = [record?.leftOut, record?.changed].map((all) =>
    all?.first.filter(({ path }) => isWanted(path)),
  );
  warnOfProblems('left out of this backup', notBackedUp);
  warnOfProblems('may be inconsistent in this backup', changed);
  if (notBackedUp.length + changed.length > 0) process.exitCode = EXIT.incomplete;
  return { notBackedUp, changed };
}
