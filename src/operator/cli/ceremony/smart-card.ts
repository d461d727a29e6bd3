/**
 * Stores a custodian's cards (PIN shares) on a PIN-protected smart card, and reads them back. Instead of the
 * cards, the custodian then gives a small file that names the smart card, as signers do for a key in a token
 * (signing-key.ts):
 *
 *   {"module": "/usr/lib/x86_64-linux-gnu/opensc-pkcs11.so", "label": "Eve"}
 */

import { readSmartCard, writeSmartCard } from '#hsm/provisioning';
import type { OpenConfig } from '#hsm/token';
import { fail, parseJsonText, Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import { cardOf, readCards, splitCards, withoutQrCode } from '../../ceremony/cards/print.ts';
import { identityOn } from '../../ceremony/cards/role-card.ts';
import type { LineReader } from './line-reader.ts';
import { requireInstalledModule } from './signing-key.ts';

const locationSchema = v.strictObject({
  module: v.string(),
  label: v.optional(v.string()),
  serial: v.optional(v.string()),
});

/**
 * Returns a custodian's cards, reading them from a smart card if needed.
 * @param text the cards themselves, or the JSON that names a smart card
 * @throws errors of the smart card
 */
export async function loadCards(text: string, reader: Pick<LineReader, 'ask'>): Promise<string> {
  if (!text.trimStart().startsWith('{')) return text;
  const cards = await readSmartCard(await withPin(parseLocation(text), reader));
  return cards.map((card) => card.reveal()).join('\n');
}

/**
 * Stores one custodian's cards on a smart card.
 * @param where the JSON that names the smart card
 * @returns the number of cards stored
 * @throws `malformed`, also for two cards of one PIN; errors of the smart card
 */
export async function storeCards(
  where: string,
  cards: string,
  reader: Pick<LineReader, 'ask'>,
): Promise<number> {
  const texts = new Map<string, Secret<string>>();
  const forRoles = splitCards(cards).filter((card) => identityOn(card) !== undefined);
  for (const card of forRoles) {
    const fields = [...card.matchAll(/^(?:Ceremony|Role|Custodian): +(.*)$/gm)].map(([, text]) => text);
    texts.set(fields.join(', '), new Secret(withoutQrCode(card)));
  }
  const others = splitCards(cards).filter((card) => !forRoles.includes(card));
  for (const share of forRoles.length > 0 && others.length === 0 ? [] : readCards(others.join(''))) {
    const name = `${share.ceremony}, ${share.token}, ${share.pin}, ${share.custodian}`;
    if (texts.has(name))
      fail('malformed', 'two of these cards are for one PIN: leave out the one that is no longer valid', {
        name,
      });
    texts.set(name, new Secret(withoutQrCode(cardOf(share).reveal())));
  }
  await writeSmartCard(await withPin(parseLocation(where), reader), texts);
  return texts.size;
}

async function withPin(
  where: v.Output<typeof locationSchema>,
  reader: Pick<LineReader, 'ask'>,
): Promise<OpenConfig> {
  return { ...where, pin: new Secret(await reader.ask('  PIN of your smart card> ', true)) };
}

function parseLocation(text: string): v.Output<typeof locationSchema> {
  const value = parseJsonText(text, 'the file that names the smart card');
  let location: v.Output<typeof locationSchema>;
  try {
    location = v.parse(locationSchema, value);
  } catch (error) {
    return fail(
      'malformed',
      'expected where the smart card is, as {"module": "FILE", "label": "NAME"}',
      {},
      error,
    );
  }
  return { ...location, module: requireInstalledModule(location.module) };
}
