/** Splits a PIN into shares, and encodes them. src/hsm/pin/shares.ts has the scheme, and combines them. */
import { bech32m } from '@scure/base';
import { split } from 'shamir-secret-sharing';
import {
  CODE_MAX,
  checkOf,
  codeFields,
  FORMAT,
  type PinId,
  PREFIX,
  pinTagOf,
  SET_BYTES,
  type Share,
} from '#hsm/config';
import { concatBytes, fail, type Random, Secret, utf8 } from '#protocol/base';

/** The maximum number of shares of one PIN: more custodians than anybody would bring into one room. */
const SHARES_MAX = 16;

/**
 * Splits a PIN into one share for each custodian, in their order.
 * @param threshold how many shares give the PIN; at least two, because otherwise a single custodian holds the
 * PIN
 * @throws `malformed` if the numbers or names are not valid
 */
export async function splitPin(
  pin: Secret<string>,
  entrusted: PinId,
  custodians: readonly string[],
  threshold: number,
  random: Random,
): Promise<Share[]> {
  const count = custodians.length;
  if (!Number.isInteger(threshold) || threshold < 2 || count < threshold || count > SHARES_MAX)
    fail(
      'malformed',
      `custody needs 2 to ${SHARES_MAX} custodians, and a threshold between 2 and their number`,
      {
        count,
        threshold,
      },
    );
  if (new Set(custodians).size !== count) fail('malformed', 'one custodian is named twice');
  const secret = utf8(pin.reveal());
  const values = await split(concatBytes(checkOf(entrusted, secret), secret), count, threshold);
  const set = random(SET_BYTES).toHex();
  return values.map((value, i) => {
    const share = {
      ...entrusted,
      custodian: custodians[i] as string,
      index: i + 1,
      count,
      threshold,
      set,
      value: new Secret(value),
    };
    codeOf(share);
    return share;
  });
}

/** Encodes a share as the code on its card, with its prefix. */
export function codeOf(share: Share): string {
  const { threshold, count, index } = share;
  const value = share.value.reveal();
  const set = Uint8Array.fromHex(share.set);
  const bytes = codeFields(value.length).write({
    format: FORMAT,
    threshold,
    count,
    index,
    set,
    pinTag: pinTagOf(share),
    value,
  });
  const code = bech32m.encode(PREFIX.slice(0, -1), bech32m.toWords(bytes), false);
  if (code.length > CODE_MAX) fail('malformed', 'this PIN is too long for a card', { charactersMax: 64 });
  return code;
}
