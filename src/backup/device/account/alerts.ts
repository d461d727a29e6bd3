/** Names the command for each alert of the account. */
import type { AccountAlert, AccountReading, AccountState } from '#client';
import { mayAskForPasscode } from './reminder.ts';
import type { Session } from './session.ts';

export type Alert = AccountAlert & {
  /** The command that resolves the alert. Absent if there is none. */
  readonly command?: string;
};

/** Returns the alerts of the last reading, each with its command. It sends no request. */
export async function alertsOf({ account }: Session): Promise<readonly Alert[]> {
  const reading = await account.lastReading();
  const { alerts, screen, needsUnlock } = account.state;
  return alerts.map((alert) => {
    const command = reading && commandFor(alert, reading, screen === 'on' && !needsUnlock);
    return { ...alert, ...(command && { command }) };
  });
}

/** Tells whether `holdfast status --dismiss` ends an alert. The others need a decision about a key. */
export const isDismissible = (alert: AccountAlert): boolean =>
  alert.actions.includes('dismiss') &&
  alert.kind !== 'key-deleted' &&
  !(alert.kind === 'fleet-restored' && alert.conflicts.length > 0);

export function describeAlert(alert: Alert): string {
  const { message, command, isUrgent } = alert;
  const isReminder = alert.kind === 'passcode-reminder';
  if (isReminder && command !== undefined && !mayAskForPasscode(alert))
    return `${message} If you have forgotten it, run: ${command}`;
  if (!isUrgent || !isDismissible(alert) || isReminder)
    return command === undefined ? message : `${message} Run: ${command}`;
  const otherwise = command === undefined ? '' : `. Otherwise: ${command}`;
  return `${message} If all is well, run: holdfast status --dismiss${otherwise}`;
}

/** Warns of the urgent alerts of these kinds. */
export async function warnOfAlerts(session: Session, kinds: readonly Alert['kind'][]): Promise<void> {
  for (const alert of await alertsOf(session))
    if (alert.isUrgent && kinds.includes(alert.kind)) session.log(`warning: ${describeAlert(alert)}`);
}

/** Prefers a way to the key that still works, because a new key opens no old backup. */
export function newPasscodeCommand({ methods }: Pick<AccountState, 'methods'>, hasKey: boolean): string {
  const has = (wanted: string): boolean => methods.some(({ kind }) => kind === wanted);
  if (hasKey || has('passcode')) return 'holdfast passcode change';
  if (has('recovery-code')) return 'holdfast passcode change --recovery-code';
  if (has('passkey')) return 'holdfast passcode change --passkey';
  return has('contacts') ? 'holdfast contact recover' : 'holdfast passcode start-over';
}

function commandFor(alert: AccountAlert, reading: AccountReading, hasKey: boolean): string | undefined {
  switch (alert.kind) {
    case 'pending-change':
      if (isContactRequest(alert)) return 'holdfast contact recover';
      return alert.isOwn && reading.resetAtMs !== undefined && !hasKey
        ? 'holdfast passcode start-over --finish'
        : 'holdfast cancel';
    case 'reset-cancelled':
      return 'holdfast passcode start-over';
    // The last four need the option `remote`, which the CLI does not pass.
    case 'reset-order':
    case 'printed-key-reminder':
    case 'other-key':
    case 'passcode-available':
    case 'fleet-has-other-key':
      return undefined;
    case 'passcode-reminder':
      return reminderCommand(alert, reading);
    case 'fleet-restored':
      return alert.conflicts.length > 0 ? 'holdfast key --adopt' : undefined;
    case 'key-replaced':
    case 'wrong-guesses':
    case 'key-missing':
    case 'outdated-fleet-keys':
      return 'holdfast key --adopt';
    case 'key-deleted':
      return 'holdfast passcode set --new-key';
    case 'unfinished-rotation':
      return alert.needsNewKey ? 'holdfast rotate' : 'holdfast rotate --finish';
    case 'key-given-out':
    case 'method-added':
    case 'method-changed':
    case 'method-removed':
    case 'left-software-fleet':
      return 'holdfast rotate';
    case 'interrupted-change':
      return alert.method === 'passcode'
        ? newPasscodeCommand(reading, hasKey)
        : 'holdfast recovery-code generate';
    case 'passcode-locked':
    case 'no-recovery-method':
      // A lost record may come back, so a reset would be premature.
      if (reading.passcode?.isRecordLost && reading.methods.length === 0 && !hasKey) return 'holdfast status';
      return newPasscodeCommand(reading, hasKey);
    case 'fleet-retiring':
      return 'holdfast move';
    case 'no-second-method':
      return reading.hasRecoveryCode ? 'holdfast passkey add' : 'holdfast recovery-code generate';
  }
}

function reminderCommand(reminder: AccountAlert, { methods }: AccountReading): string | undefined {
  if (mayAskForPasscode(reminder)) return 'holdfast passcode check';
  const others = methods.filter(({ kind }) => kind !== 'passcode');
  return others.length > 0 ? newPasscodeCommand({ methods: others }, false) : undefined;
}

/** Tells this device's recovery by contacts from its reset, which are the two requests that it can have made. */
export const isContactRequest = (alert: AccountAlert): boolean =>
  alert.kind === 'pending-change' &&
  alert.isOwn &&
  alert.change !== 'deletion' &&
  !alert.methods.includes('passcode');
