/**
 * Keeps a person from losing their backups to a forgotten passcode. The account decides when a reminder is due. Only a
 * person at a terminal is asked anything, and nothing here changes a command's exit code.
 */
import { print, say } from '#platform/output';
import { askForNew, confirmed, endWaiting } from '#platform/prompts';
import { HoldfastError } from '#protocol/base';
import { type Alert, alertsOf, describeAlert } from '../device/account/alerts.ts';
import { addRecoveryCode } from '../device/account/methods.ts';
import { askAsReminder, changePasscode, checkPasscode } from '../device/account/passcode.ts';
import { mayAskForPasscode } from '../device/account/reminder.ts';
import { warnOf } from '../device/account/results.ts';
import { readState, type Session } from '../device/account/session.ts';
import type { Unlock } from '../device/account/unlock.ts';
import type { CommonOptions } from './options.ts';
import { byPasscode, byRecoveryCode, inAccount } from './unlock.ts';

/** Tells whether a person runs the command by hand. A script may have a terminal too, but shows itself by its options. */
function isAttended(options: object): boolean {
  const isScript = Object.entries(options).some(
    ([name, value]) => value !== undefined && (name.endsWith('Fd') || ['json', 'environment'].includes(name)),
  );
  return !isScript && [process.stdin, process.stdout, process.stderr].every(({ isTTY }) => isTTY);
}

/** Adds a recovery code to a key that the command has just made, if a person is there to write it down. */
export async function makeFirstCode(session: Session, options: object): Promise<void> {
  if (!isAttended(options) || (await session.account.lastReading())?.hasRecoveryCode) return;
  const show = (code: string): void =>
    print(`Your recovery code opens your backups if you forget the passcode:\n\n  ${code}\n`);
  try {
    await addRecoveryCode(session, show, false);
    say('The recovery code above is active. Write it down or print it: it is not shown again.');
  } catch (error) {
    warnOf(say)(error);
    say('warning: the recovery code above may not work. Make another: holdfast recovery-code generate');
  }
}

/** Reminds the person of their passcode if that is due. Call it after the command's work. */
export function remindOwner<Options extends CommonOptions>(options: Options): Promise<void> {
  return inAccount(options, async (session) => {
    let reminder = await reminderOf(session);
    if (reminder !== undefined && isAttended(options)) {
      // Somebody may have used a guess during the command's work.
      await readState(session);
      reminder = await reminderOf(session);
      if (reminder && mayAskForPasscode(reminder)) return askForPasscode(session, reminder, options);
    }
    if (reminder !== undefined) say(`note: ${describeAlert(reminder)}`);
  }).catch(warnOf(say));
}

const reminderOf = async (session: Session): Promise<Alert | undefined> =>
  (await alertsOf(session)).find(({ kind }) => kind === 'passcode-reminder');

async function askForPasscode(session: Session, reminder: Alert, options: CommonOptions): Promise<void> {
  endWaiting();
  if (!(await confirmed(`${reminder.message}\nType it now?`))) {
    await session.account.dismiss(reminder.id);
    return;
  }
  const how = byPasscode(undefined, options);
  const asReminder = { ...how, ask: askAsReminder(session, how.ask) };
  if (await checkOrReplacePasscode(session, options, asReminder)) print('That is your passcode.');
}

/**
 * Checks the passcode. After a wrong answer, it offers a person at a terminal a new passcode.
 * @returns whether the answer was right; false if the person has chosen a new passcode instead
 * @throws `wrong-passcode` otherwise
 */
export async function checkOrReplacePasscode(
  session: Session,
  options: CommonOptions & { readonly passcodeFd?: number },
  how: Unlock = byPasscode(options.passcodeFd, options),
): Promise<boolean> {
  try {
    await checkPasscode(session, how);
    return true;
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'wrong-passcode') throw error;
    if (!(await replaceForgotten(session, options, error))) throw error;
    return false;
  }
}

/** @returns whether the person has chosen a new passcode */
async function replaceForgotten(session: Session, options: object, wrong: HoldfastError): Promise<boolean> {
  const { methods, needsUnlock } = session.account.state;
  const hasCode = methods.some(({ kind }) => kind === 'recovery-code');
  if (!isAttended(options) || (needsUnlock && !hasCode)) {
    if (hasCode) say('If you have forgotten your passcode: holdfast passcode change --recovery-code');
    return false;
  }
  const offer = needsUnlock ? 'Choose a new passcode, with your recovery code?' : 'Choose a new passcode?';
  if (!(await confirmed(`${wrong.message}\n${offer}`))) return false;
  const how = { ...byRecoveryCode(undefined), mayUseKept: true };
  await changePasscode(session, how, askForNew('New passcode', undefined, '--new-passcode-fd'));
  print('Your passcode is changed. Backups made so far open with the new one.');
  return true;
}
