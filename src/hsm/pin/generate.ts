/** Makes random PINs. */
import { fail, type Random, toBase64url } from '#protocol/base';
import type { PinFormat } from '../provisioning/locations.ts';

/** 18 random bytes as base64url. */
const PIN_BYTES = 18;
const USUAL: PinFormat = {
  characters: 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_',
  length: 24,
};
/**
 * Minimum length of a default PIN: 72 bits. Whether less is enough depends on how the HSM limits wrong PINs,
 * so its operator must decide.
 */
const LENGTH_MIN = 12;
/** The longest PIN that fits on a custodian's card. */
export const CARD_PIN_LENGTH_MAX = 64;

/**
 * Chooses the PIN format for a token that accepts this range of lengths.
 * @param chosen the operator's own format, if any
 * @throws `configuration` if the token would refuse such PINs
 */
export function fitPinFormat(
  chosen: PinFormat | undefined,
  [shortest, longest]: readonly [number, number],
): PinFormat {
  const limits = `the token takes PINs of ${shortest} to ${longest} characters`;
  if (chosen !== undefined)
    return chosen.length >= shortest && chosen.length <= longest
      ? chosen
      : fail('configuration', `${limits}, and "pins" asks for ${chosen.length}`);
  const length = Math.min(Math.max(USUAL.length, shortest), longest);
  if (length > CARD_PIN_LENGTH_MAX)
    fail('configuration', `${limits}, and a card holds ${CARD_PIN_LENGTH_MAX}`);
  if (length < LENGTH_MIN) fail('configuration', `${limits}: if so few are enough, say so in "pins"`);
  return { ...USUAL, length };
}

/** Generates a random PIN. It uses rejection sampling, so that all characters are equally likely. */
export function generatePin(random: Random, format: PinFormat | undefined): string {
  if (format === undefined) return toBase64url(random(PIN_BYTES));
  const { characters, length } = format;
  const unbiasedLimit = 256 - (256 % characters.length);
  let pin = '';
  while (pin.length < length) {
    const [byte = 255] = random(1);
    if (byte < unbiasedLimit) pin += characters[byte % characters.length];
  }
  return pin;
}
