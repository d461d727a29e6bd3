/** `holdfast delete`. */

import type { Command } from 'commander';
import { parseResetOrder } from '#client';
import { plainLine, print, printJson, say } from '#platform/output';
import { askFor } from '#platform/prompts';
import { readText } from '#platform/system';
import { deleteKey } from '../device/account/delete.ts';
import { wayName } from '../device/format.ts';
import type { BackupIndex, Profile } from '../device/state.ts';
import { plainPath } from '../files/plain-path.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import {
  askForRecoveryCode,
  type CommonOptions,
  command,
  homeOf,
  type SecretOptions,
  withSecretOptions,
} from './options.ts';

interface Options extends CommonOptions, SecretOptions, ConfirmOptions {
  readonly announce?: true;
  readonly freed?: string;
}

function describeLoss({ user, key }: Profile, backups: BackupIndex['last']): string {
  return [
    `This deletes the backup key of ${plainLine(user)} from the fleet, for good: no passcode, recovery code or passkey will open it again.`,
    `All backups made with it, on any device, are lost unless you have a copy of the key (${key ? 'this device keeps one' : 'holdfast key'}).`,
    ...backups.map(
      ({ folder, target }) => `  This device backed up ${plainPath(folder)} to ${plainPath(target)}.`,
    ),
  ].join('\n');
}

export function deletion(): Command {
  return withSecretOptions(
    command(
      'delete',
      'delete your backup key from the fleet: backups then open only with a key that you have elsewhere',
      'holdfast delete                     # asks for the passcode, and deletes every recovery method',
      'holdfast delete --recovery-code     # asks for the recovery code too',
      'holdfast delete --announce          # no passcode; waits, unless this device has used the key',
    ),
  )
    .option('--announce', 'announce the deletion instead of typing the passcode, and wait')
    .option(
      '--freed <file>',
      'if a stranger registered your account: the file that two people of your organisation signed',
    )
    .addOption(yesOption())
    .action(async (options: Options) => {
      const { passcodeFd, recoveryCode, recoveryCodeFd, announce, freed, ...common } = options;
      const reset = freed === undefined ? undefined : parseResetOrder(readText(freed, { key: '--freed' }));
      const ask = {
        ...(!announce && { passcode: askFor('Passcode', passcodeFd, '--passcode-fd') }),
        ...((recoveryCode || recoveryCodeFd !== undefined) && {
          recoveryCode: askForRecoveryCode(recoveryCodeFd),
        }),
      };
      await confirmLoss(options)(
        describeLoss(await homeOf(common).load(), (await homeOf(common).backupIndex())?.last ?? []),
      );
      // The tenant's reset order names this device's owner key. A passcode would give another key.
      const deletions = await deleteKey(homeOf(common), reset ? {} : ask, say, reset);
      if (common.json) return printJson(deletions);
      if (deletions.length === 0) print('The fleet holds no backup key for this account.');
      for (const { way, done } of deletions) {
        const name = wayName({ kind: way });
        print(
          done
            ? `Deleted the backup key under your ${name}.`
            : `Announced the deletion of the backup key under your ${name}.`,
        );
      }
    });
}
