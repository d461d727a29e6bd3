/** `holdfast recovery-code generate|check|use`. */

import type { Command } from 'commander';
import { readRecoveryCode } from '#client/internal';
import { print, printJson, say } from '#platform/output';
import { makeRecoveryCode } from '../device/account/methods.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import { askForRecoveryCode, type CommonOptions, command, group, secretOption } from './options.ts';
import { restoreWith } from './restore.ts';
import { byPasscode, byRecoveryCode, inAccount } from './unlock.ts';

export function recoveryCode(): Command {
  return group(
    'recovery-code',
    'manage the recovery code, a second way to open your backups; wrong guesses never lock it',
    generate(),
    check(),
    use(),
  );
}

interface GenerateOptions extends CommonOptions, ConfirmOptions {
  readonly passcodeFd?: number;
}

function generate(): Command {
  return command(
    'generate',
    'make a recovery code and print it, once; asks for the passcode. An earlier recovery code stops working',
    'holdfast recovery-code generate',
  )
    .addOption(secretOption('passcode', 'the passcode'))
    .addOption(yesOption())
    .action(async (options: GenerateOptions) => {
      const { passcodeFd, ...common } = options;
      const unlock = byPasscode(passcodeFd, common);
      const show = (code: string) =>
        common.json ? printJson({ recoveryCode: code }) : print(`\n  ${code}\n`);
      await inAccount(common, (session) => makeRecoveryCode(session, unlock, show, confirmLoss(options)));
      say(
        'The recovery code above is active. Write it down or print it, and try it: holdfast recovery-code check',
      );
    });
}

function check(): Command {
  return command(
    'check',
    'check a recovery code for typing errors; contacts no fleet',
    'holdfast recovery-code check',
  )
    .addOption(secretOption('recovery-code', 'the recovery code'))
    .action(async ({ recoveryCodeFd, json }: CommonOptions & { recoveryCodeFd?: number }) => {
      readRecoveryCode(await askForRecoveryCode(recoveryCodeFd)());
      if (json) printJson({ wellTyped: true });
      else
        print('No typing errors. Only holdfast restore --recovery-code can tell whether the code is yours.');
    });
}

function use(): Command {
  return command(
    'use',
    'get a folder back with the recovery code',
    'holdfast recovery-code use /mnt/usb --to ~/Restored',
  )
    .argument('<from>', 'where the backup is')
    .requiredOption('--to <folder>', 'a folder that does not exist yet, or is empty')
    .addOption(secretOption('recovery-code', 'the recovery code'))
    .action(
      async (
        from: string,
        { to, recoveryCodeFd, ...common }: CommonOptions & { to: string; recoveryCodeFd?: number },
      ) => restoreWith(byRecoveryCode(recoveryCodeFd), from, to, common),
    );
}
