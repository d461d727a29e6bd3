/**
 * A custodian's card for a role, which is a group of tokens (docs/spec/formats.md, "Card for a role"). It holds a
 * private key, to which the custodian's shares of all PINs of that role are encrypted (share-files.ts). So one card
 * serves many tokens, including later ones, and a node still gets only shares of its own PIN.
 */
import { bech32, bech32m } from '@scure/base';
import { codeOn, PREFIX } from '#hsm/config';
import { concatBytes, idToBytes, type Random, Secret, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { codeLines } from './print.ts';

const FORMAT = 2;
/** The size of a card's seed. With format and checksum, the code then fills two rows. */
const SEED_BYTES = 20;
const DOMAIN = utf8('holdfast/v1/custody/role');

export const isRoleCard = (text: string): boolean => /^Role: /m.test(text);

export function makeRoleCard(
  ceremony: string,
  role: string,
  custodian: string,
  random: Random,
): Secret<string> {
  const bytes = concatBytes(Uint8Array.of(FORMAT), random(SEED_BYTES));
  return new Secret(`HOLDFAST CUSTODIAN'S CARD
Ceremony:  ${ceremony}
Role:      ${role}
Custodian: ${custodian}
${codeLines(bech32m.encode(PREFIX.slice(0, -1), bech32m.toWords(bytes)))}`);
}

/**
 * Derives the age identity from a role's card.
 * @param text one card, or the code on it
 * @returns undefined if the card is not for a role
 * @throws `malformed` naming the row that is mistyped
 */
export function identityOn(text: string): Secret<string> | undefined {
  const letters = (isRoleCard(text) ? codeOn(text) : text).toLowerCase().replace(/[\s-]/g, '');
  const found = bech32m.decodeUnsafe(letters.startsWith(PREFIX) ? letters : `${PREFIX}${letters}`);
  const bytes = found && bech32m.fromWordsUnsafe(found.words);
  if (!bytes || bytes[0] !== FORMAT || bytes.length !== 1 + SEED_BYTES) return undefined;
  const key = idToBytes(hash(concatBytes(DOMAIN, bytes)));
  return new Secret(bech32.encodeFromBytes('age-secret-key-', key).toUpperCase());
}
