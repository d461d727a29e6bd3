/** The English texts of alerts. Each names the thing, gives the date, and offers the action. Pure. */
import type { AccountReading, MethodKind } from '../../vault/reading/reading.ts';
import type { AccountScreen, AlertDetails } from './types.ts';

type Details<Kind> = Extract<AlertDetails, { kind: Kind }>;

const MONTHS = 'January February March April May June July August September October November December'.split(
  ' ',
);

const METHOD_NAMES: Readonly<Record<MethodKind, string>> = {
  passcode: 'passcode',
  'recovery-code': 'recovery code',
  passkey: 'passkey',
  contacts: 'recovery contacts',
};

/**
 * Formats a date such as `11 January`, in the device's time zone. It avoids `Intl`, which the engines on
 * phones lack.
 */
export function formatDay(timeMs: number): string {
  const date = new Date(timeMs);
  return `${date.getDate()} ${MONTHS[date.getMonth()]}`;
}

/** Formats a time such as `11 January at 09:30`. */
export function formatTime(timeMs: number): string {
  const date = new Date(timeMs);
  const clock = [date.getHours(), date.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
  return `${formatDay(timeMs)} at ${clock}`;
}

export const counted = (count: number, one: string, several: string): string =>
  `${count} ${count === 1 ? one : several}`;

const namesOf = (kinds: readonly string[]): string =>
  [...new Set(kinds.map((kind) => METHOD_NAMES[kind as MethodKind] ?? 'app’s secrets'))].join(' and ') ||
  'app’s secrets';

/** The messages that depend on nothing but the kind of the alert. */
const FIXED_MESSAGES = {
  'reset-cancelled':
    'Your reset was cancelled on a device that has your key, or it has expired. If you still need it, request it again.',
  'key-replaced':
    'Your key was replaced on another device, so backups have stopped here. Unlock to continue.',
  'key-deleted':
    'Backups were turned off on another device. If that was not you, change your account’s password, and turn them on again.',
  'key-given-out':
    'Somebody has asked for your key with the help of your contacts, and may have it now. If that was not you, replace your key as after a lost device.',
  'left-software-fleet':
    'Your key has moved to new servers, but the disks of the old ones could still reveal it. Choose a new passcode to replace your key.',
  'passcode-locked':
    'Your passcode no longer opens your backups. Choose a new one. If somebody else has used up its guesses, change your account’s password first.',
  'no-recovery-method':
    'Backups are paused, because nothing would open them on a new device. Add a recovery code or a passkey, or choose a passcode.',
  'outdated-fleet-keys':
    'You can restore your backups. New ones are paused until the service’s keys can be verified.',
  'printed-key-reminder':
    'Do you still have your printed key? Enter it to check. If it is lost, replace your key while this device has it.',
  'other-key':
    'Your storage has backups of another key, so space may not be freed. If you made that key on another device, use the same printed key on both. If not, change your account’s password, and enter no key that somebody else gives you.',
  'passcode-available': 'You can now choose a passcode, which opens your backups without the printed key.',
  'fleet-has-other-key':
    'Somebody has set a passcode for another key. If that was you, unlock with it. If not, change your account’s password, and choose your own passcode.',
} as const;

/** Returns an alert's message for an account in which the storage decides, if it differs from the usual one. */
export function describeWithoutFleet(
  alert: AlertDetails,
  { source, isDeposited }: AccountReading,
): string | undefined {
  if (source !== 'storage') return undefined;
  // The device also shows this alert if its key was turned off while another is in use.
  if (alert.kind === 'key-replaced')
    return 'Your key was replaced on another device, or turned off, so backups have stopped here. Unlock with your current key. If that was not you, change your account’s password, and start over.';
  if (alert.kind !== 'unfinished-rotation') return undefined;
  if (!alert.needsNewKey)
    return 'Your new key is in use, but your other devices have not been told yet. This will be tried again.';
  const nextStep = isDeposited
    ? 'Update this app to replace it, or start over.'
    : 'Make a new printed key to replace it.';
  return `Backups are paused, because a lost device may have your key. ${nextStep}`;
}

/** @param needsUnlock whether the device has only the owner key */
export function describeAlert(
  alert: AlertDetails,
  screen: AccountScreen,
  nowMs: number,
  needsUnlock = false,
): string {
  switch (alert.kind) {
    case 'pending-change':
      return alert.isOwn ? describeOwnChange(alert, screen, nowMs) : describeChange(alert, nowMs);
    case 'reset-order':
      return `Your organisation ordered a reset of your account on ${formatDay(alert.requestedAtMs)}. If you did not ask for it, contact them now.`;
    case 'fleet-restored':
      return describeRestore(alert);
    case 'key-missing':
      return screen === 'unavailable'
        ? 'This device cannot read your key, so backups have stopped. If that lasts, sign out, and sign in again.'
        : 'This device no longer has your key, so backups have stopped. Open your backup settings to continue.';
    case 'unfinished-rotation':
      return describeUnfinishedRotation(alert);
    case 'method-added':
    case 'method-changed':
    case 'method-removed':
      return describeMethodChange(alert);
    case 'wrong-guesses':
      return describeWrongGuesses(alert);
    case 'interrupted-change':
      return `Saving your new ${METHOD_NAMES[alert.method]} was interrupted, so it may or may not work. Repeat it to be sure.`;
    case 'passcode-reminder':
      return needsUnlock
        ? 'Do you still know your passcode? This device does not keep your key, so it cannot open your backups for you.'
        : 'Do you still know your passcode? Enter it to check, or choose a new one while this device has your key.';
    case 'fleet-retiring':
      return screen === 'on' && !needsUnlock
        ? 'Your key must move to newer servers. That has not worked yet, and will be tried again.'
        : 'Your key is on servers that will be shut down. Unlock to move it.';
    case 'no-second-method':
      return alert.method === 'recovery-code'
        ? 'Only your recovery code opens your backups. Choose a passcode too, or add a passkey.'
        : 'You have only one way to open your backups. Add a recovery code or a passkey.';
    default:
      return FIXED_MESSAGES[alert.kind];
  }
}

function describeUnfinishedRotation({ isLeftover, needsNewKey }: Details<'unfinished-rotation'>): string {
  if (isLeftover)
    return 'An earlier key still has a part of your account, and may control all of it. Replace your key to end that. If you have the recovery code, a passkey or a copy of the earlier key, use it first: it may be the only way to older backups.';
  const nextStep = needsNewKey
    ? 'Choose a new passcode to replace it.'
    : 'Finish it with the passcode that you chose.';
  return `Replacing your key is not finished, so a lost device may still control your account. ${nextStep}`;
}

function describeWrongGuesses({ count, lastGuessAtMs }: Details<'wrong-guesses'>): string {
  const when = lastGuessAtMs === undefined ? '' : `, most recently on ${formatTime(lastGuessAtMs)}`;
  return `${counted(count, 'wrong passcode was', 'wrong passcodes were')} entered on another device${when}. If that was not you, change your account’s password.`;
}

/** Describes another device's change. It omits a passkey's name, which a thief may have chosen to mislead. */
function describeMethodChange({
  kind,
  method,
  noticedAtMs,
}: Extract<AlertDetails, { noticedAtMs: number }>): string {
  const what = method === 'passkey' ? 'a passkey' : `your ${METHOD_NAMES[method]}`;
  const done = {
    'method-added': method === 'contacts' ? 'added recovery contacts' : `added a ${METHOD_NAMES[method]}`,
    'method-changed': `changed ${what}`,
    'method-removed': `removed ${what}`,
  }[kind];
  return `Another device ${done} on or before ${formatDay(noticedAtMs)}. If that was not you, sign out that device, and replace your key as after a lost device.`;
}

function nameChange({ change, methods }: Details<'pending-change'>): string {
  if (change === 'recovery') return 'A recovery with the help of your contacts';
  if (change === 'deletion' && methods.includes('passcode')) return 'A reset or a deletion of your account';
  if (change === 'unknown' && methods.includes('contacts'))
    return 'A recovery with the help of your contacts, or their removal,';
  const what = { deletion: 'removal', replacement: 'replacement', unknown: 'replacement or removal' }[change];
  return `A ${what} of your ${namesOf(methods)}`;
}

function describeChange(alert: Details<'pending-change'>, nowMs: number): string {
  const when = alert.effectiveAtMs > nowMs ? `by ${formatTime(alert.effectiveAtMs)}` : 'now';
  return `${nameChange(alert)} was requested on ${formatDay(alert.requestedAtMs)}. If it was not you, cancel it ${when} to keep your backups safe.`;
}

function describeOwnChange(alert: Details<'pending-change'>, screen: AccountScreen, nowMs: number): string {
  const when = alert.effectiveAtMs > nowMs ? `on ${formatTime(alert.effectiveAtMs)}` : 'now';
  if (alert.change === 'recovery' || (alert.change === 'unknown' && !alert.methods.includes('passcode')))
    return `You asked your contacts for help. You can continue ${when}, with the same codes.`;
  if (screen === 'reset-ready')
    return 'Your reset is ready. Finish it to get a new key. Your old backups will be lost, unless you have a copy of the old key.';
  if (screen === 'reset-pending') return `Reset requested. You can finish it ${when}.`;
  return `You requested a reset on ${formatDay(alert.requestedAtMs)}. Cancel it if you no longer need it.`;
}

function describeRestore({ conflicts, snapshot }: Details<'fleet-restored'>): string {
  const from =
    snapshot?.takenMs === undefined ? 'an earlier state' : `its state of ${formatTime(snapshot.takenMs)}`;
  const restored = `The service was restored to ${from}.`;
  if (conflicts.length > 0)
    return `${restored} It lacks a change of your ${namesOf(conflicts.map(({ kind }) => kind))}. Open your backups on your other devices, and then repeat what is still missing.`;
  if (snapshot?.isLater) return `${restored} A passcode that you chose later has come back, so use that one.`;
  const unless =
    snapshot?.isLater === undefined ? ', unless one of your devices has brought back a later one' : '';
  return `${restored} Use the passcode of that time${unless}.`;
}
