/** Makes random PINs. */
import { type Random, toBase64url } from '#protocol/base';
import type { PinFormat } from '../provisioning/locations.ts';

/** 18 random bytes as base64url. */
const PIN_BYTES = 18;

/** Draws each character with the same chance: bytes above the last full range are drawn again. */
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
