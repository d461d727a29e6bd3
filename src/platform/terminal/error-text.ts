/**
 * Formats an error for a person at a terminal: its message, the details that add something, and advice that
 * fits its cause. Programs pass `--json`, and get all evidence under its own names.
 */
import { codes, type Evidence, type HoldfastError, isOutOfDate } from '#protocol/base';
import { plain, plainLine } from './error-codes.ts';

/**
 * Formats `error: CODE: what happened (details)`, and the next step if the message does not give it. For a
 * bug of this program it adds the stack trace.
 */
export function describeError(error: HoldfastError): string {
  const { code, message, cause } = error;
  const details = describeEvidence(detailsOf(error));
  const next = adviceForPerson(error);
  const where =
    code === 'alarm' && cause instanceof Error
      ? `\n${(cause.stack ?? '').split('\n').slice(1).join('\n')}`
      : '';
  return plain(
    `error: ${code}: ${message}${details && ` (${details})`}${next && `\n  next: ${next}`}${where}`,
  );
}

/** Formats evidence as `label: value` pairs, with labels in plain words. */
export function describeEvidence(evidence: Evidence): string {
  return Object.entries(evidence)
    .map(([name, value]) => plainLine(`${labelOf(name)}: ${value}`))
    .join(', ');
}

/** Labels for the evidence whose name would mean little to a person. */
const LABELS = new Map([
  ['accountsMax', 'account limit'],
  ['again', 'to try again'],
  ['at', 'position'],
  ['can', 'supported'],
  ['cwd', 'folder'],
  ['errno', 'system error'],
  ['got', 'found'],
  ['have', 'given'],
  ['max', 'at most'],
  ['min', 'at least'],
  ['n', 'nodes'],
  ['others', 'permissions of others'],
  ['pid', 'process id'],
  ['refused', 'nodes answered'],
  ['request', 'request id'],
  ['secondsLeft', 'seconds to wait'],
  ['self', 'this node'],
  ['sqlstate', 'SQL error code'],
  ['t', 'threshold'],
  ['trace', 'log file'],
  ['uid', 'user id'],
]);

/** Turns a name into words: `bytesMax` becomes "maximum bytes", and `deadlineMs` "deadline in ms". */
function labelOf(name: string): string {
  const words = name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return LABELS.get(name) ?? words.replace(/^(.+) max$/, 'maximum $1').replace(/ ms$/, ' in ms');
}

/**
 * Evidence that is hidden from people: only a program can use it, or the error's message always states it
 * too.
 */
const JSON_ONLY = new Set([
  'allowedAt',
  'anonymous',
  'call',
  'earlierKeys',
  'generation',
  'guessesLeft',
  'passwordLength',
  'pinDigits',
  'timedOut',
  'untilMs',
]);

/** Evidence that reports a measured value, so that even `true` or `false` tells a person something. */
const MEASURED = new Set(['actual', 'expected', 'found', 'got', 'value', 'wanted']);

/** Tells whether evidence is a flag or a keyword on which programs branch. */
function isForPrograms(name: string, value: Evidence[string]): boolean {
  if (typeof value === 'boolean') return !MEASURED.has(name);
  return JSON_ONLY.has(name) || (name === 'reason' && /^[a-z-]+$/.test(String(value)));
}

/**
 * Minimum length of a value that counts as repeated in the message. A shorter one may occur there by chance.
 */
const DISTINCT_LENGTH_MIN = 6;

/** Tells whether the error's message already contains the information of this evidence field. */
function isInMessage({ code, message, evidence }: HoldfastError, name: string): boolean {
  const value = evidence[name];
  if (message.includes(`${name} ${value}`)) return true;
  if (name === 'code' && 'call' in evidence) return true;
  if (name === 'cause' && message.includes('cannot be read: ')) return true;
  if (name === 'secondsLeft')
    return value === 0 || 'allowedAt' in evidence || code === 'cooling-off' || message.includes('the clock');
  // Always show measured values such as `expected` and `found`, because only their labels say which is which.
  if (typeof value !== 'string' || MEASURED.has(name)) return false;
  return (value.length >= DISTINCT_LENGTH_MIN || name === 'answer') && message.includes(value);
}

/** Returns the evidence that tells a person more than the message does. */
function detailsOf(error: HoldfastError): Evidence {
  return Object.fromEntries(
    Object.entries(error.evidence).filter(
      ([name, value]) => !isForPrograms(name, value) && !isInMessage(error, name),
    ),
  );
}

const OUT_OF_DATE =
  "Whoever runs the service must renew it, so tell them, and try again later. Your backups are not affected. Also check this device's date.";
const NEWER_KEYS_SERVED =
  'Another publication has overtaken this one. Run "holdfast doctor" to see what the nodes serve.';
const IN_DOUBT = 'The change may already have taken effect.';

/** Returns the next step for `--json`: the registry's, unless the fleet's keys are out of date. */
export const adviceForProgram = (error: HoldfastError): string =>
  isOutOfDate(error) ? OUT_OF_DATE : codes[error.code].next;

/** Returns the next step for a person, or an empty string if the message says it all. */
function adviceForPerson(error: HoldfastError): string {
  const doubt = error.evidence['mayBeInForce'] === true ? IN_DOUBT : '';
  return `${adviceByCause(error)} ${doubt}`.trim();
}

/** Prefers advice for the error's own cause to the general advice for its code. */
function adviceByCause(error: HoldfastError): string {
  const { code, message, evidence } = error;
  if (message.includes('. Run: ')) return '';
  if (isOutOfDate(error)) return OUT_OF_DATE;
  // An old passcode is refused however strong it is, and the message asks for another.
  if (evidence['isOld'] === true) return '';
  if (code === 'superseded' && 'offered' in evidence) return NEWER_KEYS_SERVED;
  return codes[code].forPerson ?? codes[code].next;
}
