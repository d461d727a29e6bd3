/** Compares a custodian's copy of their cards with the original, while a faulty copy can still be made again. */
import type { PinId } from '#hsm/config';
import { fail, type Secret } from '#protocol/base';
import { readCards, splitCards } from './print.ts';
import { identityOn } from './role-card.ts';
import { codeOf } from './split.ts';

/** One file of a handover, which its custodian must read back. */
export interface ReadBack {
  /** The role's name, if the file is a card for a role. */
  readonly role: string | undefined;
  /** The PINs whose cards are in the file. A single card for a role covers all of them. */
  readonly wanted: readonly PinId[];
  /** @throws `malformed` unless the text has every card of the file */
  readonly accept: (text: string) => Promise<void>;
}

/** Extracts the secret of each card in a string, whether it was typed, scanned or read from a file. */
const secretsOn = (text: string): string[] =>
  splitCards(text).flatMap((card) => identityOn(card)?.reveal() ?? readCards(card).map(codeOf));

export function readBackOf(
  custodian: string,
  cards: Secret<string>,
  wanted: readonly PinId[],
  role?: string,
): ReadBack {
  const accept = async (text: string): Promise<void> => {
    const copied = secretsOn(text);
    if (secretsOn(cards.reveal()).every((secret) => copied.includes(secret))) return;
    const what = role === undefined ? 'set of cards' : `card for the role "${role}"`;
    fail('malformed', `this is not the ${what} that ${custodian} has just been given`);
  };
  return { role, wanted, accept };
}
