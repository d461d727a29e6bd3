/** `holdfast move`. */

import type { Command } from 'commander';
import { readPublishedProfile } from '#platform/deployment';
import { print, printJson, say } from '#platform/output';
import { askFor, askForNew } from '#platform/prompts';
import { readBackupKey } from '../device/account/key64.ts';
import { describeUnmoved, type Move, moveKey, moveWithKey } from '../device/account/move.ts';
import { askOnce } from '../device/account/unlock.ts';
import { type HeaderUpdate, updateHeaders } from '../device/backups/update-headers.ts';
import { methodName } from '../device/format.ts';
import { moveFromV1 } from '../device/v1/move.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import {
  type CommonOptions,
  command,
  homeOf,
  type SecretOptions,
  secretOption,
  withSecretOptions,
} from './options.ts';
import { byPasscode, byRecoveryCode, inAccount } from './unlock.ts';

interface Options extends CommonOptions, SecretOptions, ConfirmOptions {
  readonly onlyRecoveryCode?: true;
  readonly endSuperseded?: true;
  readonly withKey?: true;
  readonly keyFd?: number;
  readonly from?: string;
  readonly newPasscodeFd?: number;
  readonly backups?: readonly string[];
}

export function move(): Command {
  return withSecretOptions(
    command(
      'move',
      'move your account to the newer fleet, with the same passcode and other recovery methods, and delete it from the old fleet',
      'holdfast move',
      'holdfast move --recovery-code             # a fleet of the first release needs the recovery code too',
      'holdfast move --only-recovery-code        # you have forgotten the passcode; then: holdfast passcode change --recovery-code',
      'holdfast move --with-key                  # asks for the backup key, not the passcode; moves every recovery method that was made with it',
      'holdfast move --from old-profile.json     # from a fleet of the first release, on a device that never used it',
      'holdfast move --backups /mnt/usb s3://bucket/me',
    ),
  )
    .option('--with-key', 'move with the backup key itself: an age identity, or 64 digits')
    .addOption(secretOption('key', 'the backup key'))
    .option(
      '--end-superseded',
      'delete a recovery code or contacts in the old fleet that a newer one has removed or replaced',
    )
    .option('--only-recovery-code', 'move with the recovery code in place of the passcode')
    .option(
      '--from <profile>',
      'the profile of a fleet of the first release that keeps your key, if this device does not remember it',
    )
    .addOption(
      secretOption('new-passcode', 'a new passcode, if you leave such a fleet with the recovery code alone'),
    )
    .option(
      '--backups <targets...>',
      'make these backups name the fleet that holds the key now (restore finds the key without this too)',
    )
    .addOption(yesOption())
    .action(async (options: Options) => {
      if (options.endSuperseded) await confirmLoss(options)(SUPERSEDED);
      const moves = await moveAll(options);
      const renamed = await inAccount(options, (session) => updateHeaders(session, options.backups ?? []));
      if (options.json) printJson({ moves, backups: renamed });
      else printMoves(moves, renamed, options);
    })
    .addHelpText(
      'after',
      `
While it moves, both fleets hold the key under the same passcode, and each allows ten guesses: twenty in all for somebody who
has your login. That ends when the old one is emptied, so let an interrupted move run to its end.`,
    );
}

const SUPERSEDED =
  'A recovery code or contacts that the old fleet still has, and a newer one has removed or replaced, will stop working.';

async function moveAll(options: Options): Promise<readonly Move[]> {
  const { passcodeFd, recoveryCode, recoveryCodeFd, onlyRecoveryCode, withKey, keyFd, from, endSuperseded } =
    options;
  // A device that keeps its key would already move the account while reading it, and the command would have no
  // move to report.
  const asAsked = { keep: 'cancel-key' } as const;
  if (withKey || keyFd !== undefined) {
    const key = readBackupKey(await askFor('Backup key', keyFd, '--key-fd')());
    return inAccount(options, (session) => moveWithKey(session, key, { endSuperseded }), asAsked);
  }
  const withCode = recoveryCode || onlyRecoveryCode || recoveryCodeFd !== undefined;
  const unlocks = [
    ...(onlyRecoveryCode ? [] : [byPasscode(passcodeFd, options)]),
    ...(withCode ? [byRecoveryCode(recoveryCodeFd)] : []),
  ].map((how, _, all) => ({
    ...how,
    ask: askOnce(how.ask),
    ...(all.length > 1 && { instead: all.slice(1) }),
  }));
  const newPasscode = askForNew('New passcode', options.newPasscodeFd, '--new-passcode-fd');
  const oldProfile = from === undefined ? undefined : await readPublishedProfile(from);
  return [
    ...(await moveFromV1(homeOf(options), oldProfile, { unlocks, newPasscode }, say)),
    ...(await inAccount(options, (session) => moveKey(session, unlocks, { endSuperseded }), asAsked)),
  ];
}

function printMoves(
  moves: readonly Move[],
  renamed: readonly HeaderUpdate[],
  { from: oldProfile }: Options,
): void {
  if (moves.length === 0) {
    print('Nothing to move: no other fleet holds a backup key of this account.');
    if (oldProfile === undefined)
      say(
        'If your key is in a fleet of the first release: set this device up for the new fleet, and pass --from OLD_PROFILE',
      );
  }
  for (const moved of moves) {
    const { method, from, to, done } = moved;
    const fleets = `from fleet ${from.slice(0, 8)} to fleet ${to.slice(0, 8)}`;
    print(
      done
        ? `Moved the backup key under your ${methodName({ kind: method })} ${fleets}.`
        : describeUnmoved(moved),
    );
  }
  for (const { target, done, older } of renamed) {
    const why = older ? 'is of the first release, needs no new name' : 'belongs to another key';
    print(done ? `${target}: names the new fleet.` : `${target}: ${why}, and is unchanged.`);
  }
}
