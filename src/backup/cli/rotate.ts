/** `holdfast rotate`. */

import type { Command } from 'commander';
import { EXIT, plainLine, print, printJson, say } from '#platform/output';
import { askFor, askForNew, confirmed } from '#platform/prompts';
import { fail } from '#protocol/base';
import { addRecoveryCode } from '../device/account/methods.ts';
import { type RotationDialog, type RotationResult, rotateKey } from '../device/account/rotate.ts';
import type { Session } from '../device/account/session.ts';
import { describeItem, methodName } from '../device/format.ts';
import { type ConfirmOptions, confirmLoss, yesOption } from './confirm.ts';
import {
  type CommonOptions,
  command,
  type PolicyOptions,
  policyOf,
  secretOption,
  type UnlockOptions,
  withPolicyOptions,
  withUnlockOptions,
} from './options.ts';
import { inAccount, unlockOf } from './unlock.ts';

interface Options extends CommonOptions, UnlockOptions, ConfirmOptions, PolicyOptions {
  readonly newPasscodeFd?: number;
  readonly finish?: true;
  readonly earlierCodeFd?: number;
  readonly deleteUnopened?: true;
  readonly dropOldestKeys?: true;
}

const BEFORE = `First end the lost device's login at your account service: with it, a thief can lock your new passcode.
This replaces your backup key. Choose a passcode that you have never used. It opens all your backups.
Your recovery code, passkeys and recovery contacts stop working.`;

const ROTATED = 'Your backup key is replaced. The new passcode opens all your backups.';
const RESUMED = `This only finished an earlier rotation, and made no further key. Its passcode opens all your backups.
If you have lost another device since then, run holdfast rotate again, with yet another passcode.`;
const AFTER = `Whoever has the lost device can still read the backups made so far.
On each of your other devices, run: holdfast key --adopt
Repositories of restic and the like keep their old passwords until you change them: holdfast exec --earlier 1 PROGRAM`;
const OUTDATED_SHEET =
  'If you have printed your key, that sheet is out of date: it opens no later backup. Print a new one: holdfast key --digits';

export function rotate(): Command {
  const cmd = command(
    'rotate',
    "replace your backup key after a device was lost or stolen. End that device's login first. If this is interrupted, run it again",
    'holdfast rotate',
    'holdfast rotate --recovery-code',
  );
  return withPolicyOptions(withUnlockOptions(cmd))
    .addOption(secretOption('new-passcode', 'the new passcode'))
    .option('--finish', 'only finish an interrupted rotation; asks for nothing but its new passcode')
    .addOption(secretOption('earlier-code', 'the recovery code of a still earlier key'))
    .option('--delete-unopened', 'agree to lose what belongs to a still earlier key that you cannot open')
    .option('--drop-oldest-keys', 'agree to lose the oldest keys, if the account has no room for more')
    .addOption(yesOption())
    .action(async (options: Options) => {
      const rotateHere = async (session: Session): Promise<void> => {
        // Do not ask again for a rotation that has begun: the person has already agreed to it.
        if (!options.finish) await confirmLoss(options)(BEFORE);
        const result = await rotateKey(session, dialogOf(options));
        if (options.json) printJson(result);
        else printResult(result);
        say(OUTDATED_SHEET);
        warnOfUnfinished(result);
        await offerCode(session, options);
      };
      await inAccount(options, rotateHere, { policy: policyOf(options) });
    });
}

const isScript = (options: Options): boolean =>
  options.yes === true || Object.keys(options).some((name) => name.endsWith('Fd'));

/** Asks a yes-or-no question. In a script, the answer is always no. */
const agrees = async (options: Options, question: string): Promise<boolean> =>
  !isScript(options) && (await confirmed(question)) === true;

function dialogOf(options: Options): RotationDialog {
  const unread = options.earlierCodeFd === undefined ? [] : [options.earlierCodeFd];
  const requireConsent = async (loss: string, hint: string): Promise<void> => {
    if (!(await agrees(options, `Careful: ${loss}. Go on?`))) fail('not-allowed', `${loss}. ${hint}`);
  };
  return {
    unlock: options.finish ? undefined : unlockOf(options),
    askNew: askForNew('New passcode', options.newPasscodeFd, '--new-passcode-fd'),
    async askEarlierCode() {
      const fd = unread.pop();
      const question =
        'Your recovery code may be the only way to a still earlier key. Do you have that code?';
      if (fd === undefined && !(await agrees(options, question))) return undefined;
      return askFor('Earlier recovery code', fd, '--earlier-code-fd')();
    },
    async confirmUnopened(kinds) {
      if (options.deleteUnopened) return;
      const names = kinds.map((kind) => methodName({ kind })).join(', ');
      await requireConsent(
        `the rotation would delete what it cannot open or carry over (${names}). Secrets, or the backups of a still earlier key, may be lost for good`,
        'Pass that recovery code with --earlier-code-fd, or first open that passkey with "holdfast key --keep --passkey". To agree to the loss, pass --delete-unopened',
      );
    },
    async confirmDrop() {
      if (options.dropOldestKeys) return;
      await requireConsent(
        'this account has no room for more earlier keys, so your passcode would no longer open the oldest backups',
        'Save the keys (holdfast key), and pass --drop-oldest-keys',
      );
    },
  };
}

function printResult({ resumed, ended }: RotationResult): void {
  print(resumed ? RESUMED : ROTATED);
  for (const item of ended) print(`Ended: ${plainLine(describeItem(item))}`);
  print(AFTER);
}

function warnOfUnfinished({ unfinished }: RotationResult): void {
  for (const { fleet, message } of unfinished) {
    say(
      `warning: NOT FINISHED: the old key may still have power in fleet ${fleet.slice(0, 8)}: ${plainLine(message)}. Later, run: holdfast rotate --finish`,
    );
    process.exitCode = EXIT.incomplete;
  }
}

async function offerCode(session: Session, options: Options): Promise<void> {
  if (options.json || !(await agrees(options, 'Make a new recovery code now, in place of any other?')))
    return say('Next, make a new recovery code: holdfast recovery-code generate');
  await addRecoveryCode(session, (code) => print(`\n  ${code}\n`), true);
  say('The recovery code above is active. Write it down or print it.');
}
