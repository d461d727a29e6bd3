/**
 * Refuses new passcodes that are easy to guess. Existing passcodes are not checked.
 *
 * An attacker has ten guesses, so this refuses what attackers try first. It estimates with zxcvbn-ts, whose
 * list of leaked passwords also has the common PINs. The estimator is ten times as large as the rest of the
 * client, so it is loaded on first use.
 */
import { loadScript } from '#protocol/base';
import { refuseInput } from '#protocol/client';

/**
 * The minimum strength of a PIN: it must not be among an attacker's first 10,000 guesses. That rules out one PIN in
 * a hundred, and an attacker's ten guesses are mostly among them. For a four-digit PIN the limit is 1,000.
 */
const PIN_GUESSES_MIN = 1e4;
/** A password must be as hard to guess as a random six-digit PIN. */
const PASSWORD_GUESSES_MIN = 1e6;

const DAY = '(0[1-9]|[12]\\d|3[01])';
const MONTH = '(0[1-9]|1[0-2])';
const YEAR = '(19|20)?\\d\\d';
/**
 * Dates of six or eight digits in any common order. They are a tenth of all PINs, and attackers try them first.
 * With four digits it matches a day and month, or a year.
 */
const DATE = new RegExp(`^((${DAY}${MONTH}|${MONTH}${DAY})(${YEAR})?|${YEAR}${MONTH}${DAY}|(19|20)\\d\\d)$`);

/** The middle column and the corners of a keypad. The estimator takes them for random. */
const KEYPAD = /^(2580|0852|1379|1397|7931|9731)$/;

type Pattern =
  | 'bruteforce'
  | 'date'
  | 'dictionary'
  | 'regex'
  | 'repeat'
  | 'separator'
  | 'sequence'
  | 'spatial'
  | 'wordSequence';

type Weakness = readonly [reason: string, explanation: string];

const WEAKNESSES: Partial<Readonly<Record<Pattern, Weakness>>> = {
  date: ['date', 'it is a date, and dates are tried first'],
  dictionary: ['common', 'it is among the most common ones, or close to one'],
  repeat: ['repeat', 'it repeats itself'],
  sequence: ['sequence', 'it counts up or down'],
  spatial: ['keyboard', 'it is a line on the keyboard'],
  regex: ['date', 'it is a year'],
};
const COMPOSED: Weakness = ['predictable', 'it is made of parts that attackers try first'];

/**
 * Rejects a passcode that is too easy to guess.
 * @param text the normalised passcode
 * @param about what an attacker may know of the person, such as their name at the account service
 * @throws `weak-passcode` with the evidence `reason`, without the passcode
 */
export async function refuseWeak(text: string, about: readonly string[]): Promise<void> {
  const pin = /^\d+$/.test(text);
  const { guesses, sequence } = (await estimator())(text, about);
  const weak = guesses < (pin ? Math.min(PIN_GUESSES_MIN, 10 ** (text.length - 1)) : PASSWORD_GUESSES_MIN);
  const obviousPattern = DATE.test(text) ? 'date' : KEYPAD.test(text) && 'spatial';
  if (!weak && !obviousPattern) return;
  const pattern = weak
    ? sequence.length === 1 && (sequence[0]?.pattern as Pattern | undefined)
    : obviousPattern;
  const [reason, explanation] = (pattern && WEAKNESSES[pattern]) || COMPOSED;
  refuseInput('weak-passcode', `this passcode is too easy to guess: ${explanation}`, { pin, reason });
}

/**
 * Estimates how strong a passcode is, for a meter beside its field. `choosePasscode` decides whether it is
 * accepted.
 * @param text as the person typed it
 * @param about what an attacker may know of the person, such as the name
 * @returns about how many guesses an attacker needs
 */
export async function guessesNeeded(text: string, about: readonly string[]): Promise<number> {
  return (await estimator())(text, about).guesses;
}

type Estimate = (
  text: string,
  about: readonly string[],
) => { guesses: number; sequence: readonly { pattern: string }[] };
let loaded: Estimate | undefined;

async function estimator(): Promise<Estimate> {
  loaded ??= await load();
  return loaded;
}

async function load(): Promise<Estimate> {
  const [{ ZxcvbnFactory }, { adjacencyGraphs, dictionary }] = await Promise.all([
    loadScript(() => import('@zxcvbn-ts/core')),
    loadScript(() => import('@zxcvbn-ts/language-common')),
  ]);
  const factory = new ZxcvbnFactory({ graphs: adjacencyGraphs, dictionary });
  return (text, about) => factory.check(text, [...about]);
}
