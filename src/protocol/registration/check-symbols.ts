/**
 * Lines of 30 symbols that a person can copy by hand: 27 of data, and 3 that detect typing errors.
 *
 * The symbols are Crockford's Base32 (0-9 and A-Z without I, L, O, U). The three check symbols make the line
 * a word of the Reed-Solomon code over GF(32) (x^5 + x^2 + 1), whose polynomial has the roots 1, a, a^2 with
 * a = x, and the first symbol as its highest coefficient. Its distance is 4. So it detects up to three wrong
 * characters, and any two that were swapped, offline. It misses one in 32,768 of the worse errors.
 */
export const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
export const DATA_SYMBOLS = 27;
const CHECK_SYMBOLS = 3;
export const SYMBOLS = DATA_SYMBOLS + CHECK_SYMBOLS;
export const GROUP = 5;

/** The powers of a. a^31 = 1. */
const EXP: readonly number[] = powers();
const log = (value: number): number => EXP.indexOf(value);
const times = (a: number, b: number): number =>
  a === 0 || b === 0 ? 0 : (EXP[(log(a) + log(b)) % 31] as number);

function powers(): number[] {
  const all = [1];
  for (let i = 1; i < 31; i += 1) {
    const doubled = (all[i - 1] as number) << 1;
    all.push(doubled & 32 ? doubled ^ 0b100101 : doubled);
  }
  return all;
}

/**
 * The coefficients of (x - 1)(x - a)(x - a^2) from x^2 down: sums of products of the roots. In GF(32) minus
 * equals plus.
 */
const [ONE, A, A2, A3] = EXP as [number, number, number, number];
const GENERATOR: readonly number[] = [ONE ^ A ^ A2, A ^ A2 ^ A3, A3];

/** Appends the check symbols, and writes the line in groups. */
export const lineOf = (symbols: readonly number[]): string =>
  inGroups(toText([...symbols, ...remainder(symbols)]));

/** Returns the value of each character, or -1 for one that is no symbol. */
export const symbolsOf = (text: string): number[] =>
  [...text].map((character) => ALPHABET.indexOf(character));

/** Returns three values that are all 0 if the line has no error. */
export const syndromesOf = (symbols: readonly number[]): number[] =>
  EXP.slice(0, CHECK_SYMBOLS).map((root) => valueAt(symbols, root));

/** The remainder of the data symbols times x^3, divided by the generator. */
function remainder(symbols: readonly number[]): number[] {
  let rest = [0, 0, 0];
  for (const symbol of symbols) {
    const lead = symbol ^ (rest[0] as number);
    rest = [...rest.slice(1), 0].map((value, i) => value ^ times(lead, GENERATOR[i] as number));
  }
  return rest;
}

/** Horner's rule. The first symbol is the highest coefficient. */
function valueAt(symbols: readonly number[], at: number): number {
  return symbols.reduce((value, symbol) => times(value, at) ^ symbol, 0);
}

/**
 * Locates a single error. A symbol that is wrong by e at x^i gives the syndromes e, e a^i, e a^2i.
 * @returns its position from 0
 */
export function singleError([s0 = 0, s1 = 0, s2 = 0]: readonly number[]): number | undefined {
  if (s0 === 0 || s1 === 0 || times(s1, s1) !== times(s0, s2)) return undefined;
  const power = (log(s1) - log(s0) + 31) % 31;
  return power < SYMBOLS ? SYMBOLS - 1 - power : undefined;
}

const toText = (symbols: readonly number[]): string => symbols.map((symbol) => ALPHABET[symbol]).join('');
const inGroups = (text: string): string => (text.match(new RegExp(`.{${GROUP}}`, 'g')) ?? []).join('-');
export const groupOf = (position: number): number => Math.floor(position / GROUP) + 1;
export const positionInGroup = (position: number): number => (position % GROUP) + 1;
