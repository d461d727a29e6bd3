/**
 * A token's PIN in m-of-n custody (docs/spec/formats.md, "Custodian's card"). Shamir's scheme over GF(2^8) splits
 * it into one card per custodian. Fewer than m cards tell nothing about the PIN, and n-m cards may be lost. A
 * ceremony splits a PIN as soon as it is generated. A node that starts combines the shares. Whoever holds m
 * cards holds the PIN.
 *
 * The code on a card has a checksum and is bound to the words on the card (ceremony, token, which PIN). So
 * typing errors and cards of another token or splitting are refused before use. The PIN carries a check
 * inside, which detects a forged share. Shamir's scheme alone would not.
 */
import { bech32m } from '@scure/base';
import { combine } from 'shamir-secret-sharing';
import { concatBytes, equalBytes, fail, fromUtf8, idToBytes, Secret, utf8 } from '#protocol/base';
import { decode, type Field, struct, text, u8 } from '#protocol/fields';
import { hash } from '#protocol/statements';

/** Names a PIN: which PIN of which token, in which ceremony. */
export interface PinId {
  readonly ceremony: string;
  /** The token's label. */
  readonly token: string;
  readonly pin: 'user' | 'security officer';
}

export interface Share extends PinId {
  readonly custodian: string;
  /** 1 to `count`. */
  readonly index: number;
  readonly count: number;
  /** How many shares are needed to recover the PIN. */
  readonly threshold: number;
  /** 8 hex digits that identify the set of shares that were made together from this PIN. */
  readonly set: string;
  readonly value: Secret<Uint8Array>;
}

/** The prefix of every code. Cards do not print it. */
export const PREFIX = 'hfs1';
export const FORMAT = 1;
const CHECK_BYTES = 8;
const PIN_TAG_BYTES = 8;
export const SET_BYTES = 4;
/**
 * Maximum length of a code. bech32m detects up to four wrong characters in a code of at most 90 (BIP 350).
 * The code of a PIN of 24 characters has 89. A PIN that a vendor's tool set, such as `user:password`, may
 * have 64 characters, and such longer codes lose that guarantee.
 */
export const CODE_MAX = 153;

const DOMAIN = utf8('holdfast/v1/custody');
const pinIdFields = struct({ ceremony: text(255), token: text(255), pin: text(255) });

/** A short hash that says which PIN a share belongs to. */
export function pinTagOf({ ceremony, token, pin }: PinId): Uint8Array {
  const bytes = concatBytes(
    Uint8Array.of(DOMAIN.length),
    DOMAIN,
    pinIdFields.write({ ceremony, token, pin }),
  );
  return idToBytes(hash(bytes)).slice(0, PIN_TAG_BYTES);
}

export const checkOf = (entrusted: PinId, pin: Uint8Array): Uint8Array =>
  idToBytes(hash(concatBytes(pinTagOf(entrusted), pin))).slice(0, CHECK_BYTES);

/**
 * Combines shares into the PIN.
 * @param shares of one splitting; more than needed are allowed
 * @throws `malformed` if a share is missing, occurs twice, belongs to something else, or was forged
 */
export async function combineShares(shares: readonly Share[]): Promise<Secret<string>> {
  const [first, ...others] = shares;
  if (first === undefined) return fail('malformed', 'there is no share');
  const pinTag = pinTagOf(first);
  for (const { index, set, threshold, count, ...entrusted } of others) {
    if (!equalBytes(pinTagOf(entrusted), pinTag))
      fail('malformed', `share ${index} belongs to another ceremony, token or PIN`, {
        token: entrusted.token,
      });
    if (set !== first.set || threshold !== first.threshold || count !== first.count)
      fail('malformed', `share ${index} belongs to another splitting of this PIN`, {
        expected: first.set,
        got: set,
      });
  }
  if (new Set(shares.map(({ index }) => index)).size !== shares.length)
    fail('malformed', 'the same share was given twice');
  if (shares.length < first.threshold)
    fail('malformed', 'more shares are needed', { have: shares.length, needed: first.threshold });
  const whole = await combineValues(shares.slice(0, first.threshold));
  const check = whole.subarray(0, CHECK_BYTES);
  const pin = whole.subarray(CHECK_BYTES);
  if (!equalBytes(checkOf(first, pin), check))
    fail('malformed', 'these shares do not give the PIN that was split: one of them was altered');
  return new Secret(fromUtf8(pin));
}

async function combineValues(shares: readonly Share[]): Promise<Uint8Array> {
  try {
    return await combine(shares.map(({ value }) => value.reveal()));
  } catch (error) {
    return fail('malformed', 'these shares do not belong together', {}, error);
  }
}

const rest = (length: number): Field<Uint8Array> => ({
  form: `${length}`,
  write: (value) => value,
  read: (from) => from.take(length),
});
export const codeFields = (length: number) =>
  struct({
    format: u8,
    threshold: u8,
    count: u8,
    index: u8,
    set: rest(SET_BYTES),
    pinTag: rest(PIN_TAG_BYTES),
    value: rest(length),
  });
const CODE_HEAD_BYTES = 4 + SET_BYTES + PIN_TAG_BYTES;

/**
 * Parses the code of a card as somebody typed it. Case and spaces do not matter, and the leading `hfs1` may
 * be missing.
 * @param expected the PIN that the code must be a share of
 * @throws `malformed`
 */
export function readCode(typed: string, expected: PinId): Omit<Share, 'custodian'> {
  const bytes =
    decoded(codeIn(typed)) ??
    fail('malformed', 'the code on the card is mistyped: compare it with the paper');
  if (bytes.length <= CODE_HEAD_BYTES) fail('malformed', 'the code on the card is too short');
  const { format, set, pinTag, value, ...numbers } = decode(
    codeFields(bytes.length - CODE_HEAD_BYTES),
    bytes,
  );
  if (format !== FORMAT) fail('malformed', 'the card is of a later version', { format });
  if (!equalBytes(pinTag, pinTagOf(expected)))
    fail('malformed', 'this code belongs to another ceremony, token or PIN', {
      token: expected.token,
      pin: expected.pin,
    });
  return { ...expected, ...numbers, set: set.toHex(), value: new Secret(value) };
}

/** Whether the text is a complete code. It may still belong to another token. */
export function isCode(typed: string): boolean {
  return decoded(codeIn(typed)) !== undefined;
}

function codeIn(typed: string): string {
  const letters = typed.toLowerCase().replace(/[\s-]/g, '');
  return letters.startsWith(PREFIX) ? letters : `${PREFIX}${letters}`;
}

function decoded(code: string): Uint8Array | undefined {
  const found = code.length <= CODE_MAX ? bech32m.decodeUnsafe(code, CODE_MAX) : undefined;
  return found !== undefined && PREFIX === `${found.prefix}1`
    ? (bech32m.fromWordsUnsafe(found.words) ?? undefined)
    : undefined;
}
