/** Formats recovery methods, times and sizes for people. */
import type { AccountItem, GuessCounts, RecoveryMethodId } from '#client';

const NAMES: Readonly<Record<RecoveryMethodId['kind'], string>> = {
  passcode: 'passcode',
  'recovery-code': 'recovery code',
  passkey: 'passkey',
  contacts: 'recovery contacts',
  secrets: 'app secrets',
  'key-history': 'key history',
};

export function methodName({ kind }: Pick<RecoveryMethodId, 'kind'>): string {
  return NAMES[kind];
}

/** Names an item of the account, such as `passkey “phone”`. */
export function describeItem({ kind, name }: Omit<AccountItem, 'fleet'>): string {
  if (name === undefined) return methodName({ kind });
  return `${kind === 'contacts' ? 'recovery contact' : methodName({ kind })} “${name}”`;
}

/** A shorter wait is given to the second. */
const SHORT_WAIT_SECONDS = 120;

const twoDigits = (value: number): string => String(value).padStart(2, '0');

/** Describes a wait by this device's clock and time zone, such as `in 4 minutes, at 14:05`. */
export function describeWait(seconds: number, nowMs: number): string {
  const at = new Date(nowMs + seconds * 1000);
  const [date, minute] = formatDate(at.getTime()).split(' ');
  const time = seconds < SHORT_WAIT_SECONDS ? `${minute}:${twoDigits(at.getSeconds())}` : minute;
  const today = new Date(nowMs).toDateString() === at.toDateString();
  return `in ${describeSeconds(seconds)}, at ${today ? '' : `${date} `}${time}`;
}

/** Rounds up, and uses the largest unit of which there are at least two. */
export function describeSeconds(seconds: number): string {
  for (const [unit, length] of [
    ['days', 86_400],
    ['hours', 3600],
    ['minutes', 60],
  ] as const) {
    if (seconds >= 2 * length) return `${Math.ceil(seconds / length)} ${unit}`;
  }
  const whole = Math.ceil(seconds);
  return `${whole} ${whole === 1 ? 'second' : 'seconds'}`;
}

/** A recipient as people see it: enough to tell two apart. */
export const shortRecipient = (recipient: string): string => recipient.slice(0, 16);

/**
 * Describes what a backup lacks, such as `INCOMPLETE: 2 left out, 1 changed while read`. @returns the empty
 * string for a complete backup
 */
export function describeGaps(leftOut: number, changed: number): string {
  const gaps = [
    ...(leftOut > 0 ? [`${leftOut} left out`] : []),
    ...(changed > 0 ? [`${changed} changed while read`] : []),
  ];
  return gaps.length === 0 ? '' : `INCOMPLETE: ${gaps.join(', ')}`;
}

/** Formats a time in this device's time zone. */
export function formatDate(ms: number): string {
  const at = new Date(ms);
  return `${at.getFullYear()}-${twoDigits(at.getMonth() + 1)}-${twoDigits(at.getDate())} ${twoDigits(at.getHours())}:${twoDigits(at.getMinutes())}`;
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function formatBytes(bytes: number): string {
  const unit = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return unit === 0 ? `${bytes} B` : `${(bytes / 1024 ** unit).toFixed(1)} ${UNITS[unit]}`;
}

/** Says in a sentence where the skipped guesses went. */
export function describeSkipped({ count, readmitted }: NonNullable<GuessCounts['guessesSkipped']>): string {
  const guesses = count === 1 ? '1 guess' : `${count} guesses`;
  return readmitted
    ? `A repair of the service (a readmission) took ${guesses} away, as a precaution.`
    : `The count lacks ${guesses} of which there is no record, as after a repair of the service (a readmission).`;
}

/** Says why the passcode is not locked, although all guesses are used. */
export function describeUnsettled(nodes: GuessCounts['lockAwaits']): string {
  if (nodes === undefined) return 'the nodes have not settled yet whether the last one was right';
  const are = nodes.missing === 1 ? 'is' : 'are';
  return `${nodes.missing} of ${nodes.of} nodes ${are} missing, so the others cannot settle whether the last one was right`;
}

/** Says how many contacts must help after a change. */
export function describeThreshold(neededBefore: number, needed: number, contacts: number): string {
  if (contacts === 0) return 'Then you have no recovery contacts.';
  return `Then ${needed} of ${contacts} must help${needed === neededBefore ? '' : `, instead of ${neededBefore}`}.`;
}
