/** `holdfast passcode set|change|start-over`. */

import type { Command } from 'commander';
import { print, printJson } from '#platform/output';
import { askFor, askForNew } from '#platform/prompts';
import { readText, writeAtomically } from '#platform/system';
import { isoSeconds } from '#protocol/base';
import { readBackupKey } from '../device/account/key64.ts';
import { announceReset, changePasscode, finishReset, setPasscode } from '../device/account/passcode.ts';
import type { Session } from '../device/account/session.ts';
import type { BackupKey } from '../format/key.ts';
import { type ConfirmOptions, confirmLoss, warnOfLoss, yesOption } from './confirm.ts';
import {
  type CommonOptions,
  command,
  group,
  type PolicyOptions,
  policyOf,
  secretOption,
  type UnlockOptions,
  withPolicyOptions,
  withUnlockOptions,
} from './options.ts';
import { checkOrReplacePasscode, makeFirstCode } from './reminders.ts';
import { type ResetOrderOptions, readResetOrder } from './reset-order.ts';
import { inAccount, unlockOf } from './unlock.ts';

export function passcode(): Command {
  return group(
    'passcode',
    'set or change the passcode that opens your backups',
    set(),
    change(),
    check(),
    startOver(),
  );
}

interface GivenKeyOptions {
  readonly withKey?: true;
  readonly keyFd?: number;
}

/** Asks for the backup key that the person has, if the options say so. */
async function givenKey({ withKey, keyFd }: GivenKeyOptions): Promise<BackupKey | undefined> {
  if (!withKey && keyFd === undefined) return undefined;
  return readBackupKey(await askFor('Backup key', keyFd, '--key-fd')());
}

interface SetOptions
  extends CommonOptions,
    GivenKeyOptions,
    ConfirmOptions,
    PolicyOptions,
    ResetOrderOptions {
  readonly passcodeFd?: number;
  readonly newKey?: true;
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
      'make a new backup key, which opens no earlier backup: after a deletion, with --reset-order, or if the nodes have lost the record of your passcode. To change a key that the account has, use "holdfast rotate" or "holdfast passcode start-over"',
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
    .addOption(yesOption())
    .action(async (options: SetOptions) => {
      const given = await givenKey(options);
      const ask = askForNew('New passcode', options.passcodeFd, '--passcode-fd');
      const how = {
        replace: options.newKey || given !== undefined,
        given,
        resetOrder: readResetOrder(options),
      };
      const store = async (session: Session): Promise<void> => {
        const recipient = await setPasscode(session, ask, { ...how, confirm: confirmLoss(options) });
        if (options.json) return printJson({ recipient });
        await makeFirstCode(session, options);
        const hasCode = (await session.account.lastReading())?.hasRecoveryCode;
        const next = `holdfast backup FOLDER --to TARGET${hasCode ? '' : '; holdfast recovery-code generate'}`;
        print(`The backup key is deposited under your passcode.\nNext: ${next}.`);
      };
      await inAccount(options, store, { policy: policyOf(options) });
    });
}

interface ChangeOptions extends CommonOptions, UnlockOptions {
  readonly newPasscodeFd?: number;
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
    .action(async (options: ChangeOptions) => {
      const askNew = askForNew('New passcode', options.newPasscodeFd, '--new-passcode-fd');
      const recipient = await inAccount(options, (session) =>
        changePasscode(session, unlockOf(options), askNew),
      );
      if (options.json) printJson({ recipient });
      else print('Your passcode is changed. Backups made so far open with the new one.');
    });
}

function check(): Command {
  return command('check', 'check that you still know the passcode', 'holdfast passcode check')
    .addOption(secretOption('passcode', 'the passcode'))
    .action(async (options: CommonOptions & { passcodeFd?: number }) => {
      const isRight = await inAccount(options, (session) => checkOrReplacePasscode(session, options));
      if (options.json) printJson({ correct: true });
      else if (isRight) print('That is your passcode.');
    });
}

interface StartOverOptions extends CommonOptions, ConfirmOptions, GivenKeyOptions {
  readonly finish?: true;
  readonly handleFile?: string;
  readonly passcodeFd?: number;
}

function startOver(): Command {
  return command(
    'start-over',
    'if nothing opens your backups any more: give them up, and get a new key after a waiting time',
    'holdfast passcode start-over',
    'holdfast passcode start-over --finish',
  )
    .option('--finish', 'after the waiting time: delete the old key, and choose a passcode for the new one')
    .option(
      '--handle-file <file>',
      'write a secret there that finishes the reset on any device; with --finish, read it',
    )
    .option('--with-key', 'with --finish: protect a backup key that you have, instead of a new one')
    .addOption(secretOption('key', 'the backup key'))
    .addOption(secretOption('passcode', 'the new passcode'))
    .addOption(yesOption())
    .action(async (options: StartOverOptions) => {
      const { handleFile } = options;
      if (!options.finish) {
        // The request deletes nothing, so a script need not agree yet.
        const warn = confirmLoss(options, warnOfLoss);
        const { untilMs, handle } = await inAccount(options, (session) => announceReset(session, warn));
        if (handleFile !== undefined) writeAtomically(handleFile, `${handle}\n`);
        const until = isoSeconds(untilMs);
        const elsewhere =
          handleFile === undefined ? '' : '\nOn another device, add --handle-file with that file.';
        if (options.json) printJson({ until });
        else
          print(
            `The reset is announced, and the owner can cancel it until ${until}.\nThen, on this device: holdfast passcode start-over --finish${elsewhere}`,
          );
        return;
      }
      const askNew = askForNew('New passcode', options.passcodeFd, '--passcode-fd');
      const handle = handleFile === undefined ? undefined : readText(handleFile, { key: '--handle-file' });
      const how = { given: await givenKey(options), confirm: confirmLoss(options) };
      const recipient = await inAccount(options, (session) => finishReset(session, askNew, how, handle));
      if (options.json) printJson({ recipient });
      else
        print(
          `${how.given ? 'Your' : 'A new'} backup key is deposited under your passcode.\nNext: holdfast recovery-code generate.`,
        );
    });
}
