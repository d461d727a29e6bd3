/** `holdfast passcode set|change|start-over`. */

import type { Command } from 'commander';
import { print, printJson, say } from '#platform/output';
import { askFor, askForNew } from '#platform/prompts';
import { isoSeconds } from '#protocol/base';
import { readBackupKey } from '../device/account/key.ts';
import { changePasscode, setPasscode } from '../device/account/passcode.ts';
import { announceStartOver, finishStartOver } from '../device/account/start-over.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import {
  type CommonOptions,
  command,
  group,
  homeOf,
  type PolicyOptions,
  policyOf,
  secretOption,
  type UnlockOptions,
  withPolicyOptions,
  withUnlockOptions,
} from './options.ts';
import { oldResetOrderOption, type ResetOrderOptions, readResetOrder } from './reset-order.ts';
import { unlockOf } from './unlock.ts';

export function passcode(): Command {
  return group(
    'passcode',
    'set or change the passcode that opens your backups',
    set(),
    change(),
    startOver(),
  );
}

interface SetOptions extends CommonOptions, ConfirmOptions, PolicyOptions, ResetOrderOptions {
  readonly passcodeFd?: number;
  readonly newKey?: true;
  readonly withKey?: true;
  readonly keyFd?: number;
}

function set(): Command {
  return withPolicyOptions(
    command(
      'set',
      'make a backup key and protect it with a passcode, without a backup yet',
      'holdfast passcode set',
    ),
  )
    .addOption(secretOption('passcode', 'the new passcode'))
    .option(
      '--new-key',
      'replace the backup key of this account with a new one, which opens no earlier backup. After a theft, use "holdfast rotate" instead. There is a waiting time, unless this device has used the old key. The old recovery code and passkeys stay until you replace them. If you cannot open your backups, try "holdfast passcode change --passkey" first',
    )
    .option(
      '--with-key',
      'protect a backup key that you have (an age identity or 64 digits), even if the old passcode is forgotten or locked',
    )
    .addOption(secretOption('key', 'the backup key'))
    .option(
      '--reset-order <file>',
      'with --new-key, if a stranger registered your account: the file that two people of your organisation signed',
    )
    .addOption(oldResetOrderOption())
    .addOption(yesOption())
    .action(async (options: SetOptions) => {
      const { passcodeFd, newKey, withKey, keyFd, ...common } = options;
      const hasKey = withKey || keyFd !== undefined;
      const given = hasKey ? readBackupKey(await askFor('Backup key', keyFd, '--key-fd')()) : undefined;
      const ask = askForNew('New passcode', passcodeFd, '--passcode-fd');
      const reset = readResetOrder(options);
      const how = {
        replace: newKey || hasKey,
        confirm: confirmLoss(options),
        ...(reset && { resetOrder: reset }),
        ...(given && { given }),
      };
      const { recipient } = await setPasscode(homeOf(common), ask, say, policyOf(options), how);
      if (common.json) printJson({ recipient });
      else
        print(
          'The backup key is deposited under your passcode.\nNext: holdfast backup FOLDER --to TARGET; holdfast recovery-code generate.',
        );
    });
}

function change(): Command {
  return withUnlockOptions(
    command(
      'change',
      'replace the passcode of your backup key; asks for the old passcode or the recovery code',
      'holdfast passcode change',
      'holdfast passcode change --recovery-code',
    ),
  )
    .addOption(secretOption('new-passcode', 'the new passcode'))
    .addOption(yesOption())
    .action(async (options: CommonOptions & UnlockOptions & ConfirmOptions & { newPasscodeFd?: number }) => {
      const askNew = askForNew('New passcode', options.newPasscodeFd, '--new-passcode-fd');
      const { recipient } = await changePasscode(
        homeOf(options),
        unlockOf(options),
        askNew,
        say,
        confirmLoss(options),
      );
      if (options.json) printJson({ recipient });
      else print('Your passcode is changed. Backups made so far open with the new one.');
    });
}

function startOver(): Command {
  return command(
    'start-over',
    'if nothing opens your backups any more: give them up, and get a new key after a waiting time',
    'holdfast passcode start-over',
    'holdfast passcode start-over --finish',
  )
    .option('--finish', 'after the waiting time: delete the old key, and choose a passcode for the new one')
    .addOption(secretOption('passcode', 'the new passcode'))
    .addOption(yesOption())
    .action(async (options: CommonOptions & ConfirmOptions & { finish?: true; passcodeFd?: number }) => {
      if (!options.finish) {
        const until = isoSeconds(
          (await announceStartOver(homeOf(options), say, confirmLoss(options))).untilMs,
        );
        if (options.json) printJson({ until });
        else
          print(
            `It is announced, and the owner can object until ${until}.\nThen, on this device: holdfast passcode start-over --finish`,
          );
        return;
      }
      const askNew = askForNew('New passcode', options.passcodeFd, '--passcode-fd');
      const { recipient } = await finishStartOver(homeOf(options), askNew, say, confirmLoss(options));
      if (options.json) printJson({ recipient });
      else
        print('A new backup key is deposited under your passcode.\nNext: holdfast recovery-code generate.');
    });
}
