/** Asks custodians for their cards at this terminal, outside ceremonies. */
import { isCode, ShareCollector, type UnlockState } from '#hsm/config';
import { say } from '#platform/output';
import { readText } from '#platform/system';
import { HoldfastError, Secret } from '#protocol/base';
import { cardAmong, splitCards } from '../ceremony/cards/print.ts';
import { identityOn } from '../ceremony/cards/role-card.ts';
import { openShares } from '../ceremony/cards/share-files.ts';
import { readCardCode } from './ceremony/card-code.ts';
import { LineReader } from './ceremony/line-reader.ts';
import { loadCards } from './ceremony/smart-card.ts';

export type WantedPin = Pick<UnlockState, 'ceremony' | 'token'>;

/** Where share files are looked for: on a node's host, and beside a deployment file. */
export const SHARE_FOLDERS = ['/etc/holdfast', 'ceremonies'];

export async function withReader<T>(ask: (reader: LineReader) => Promise<T>): Promise<T> {
  using reader = new LineReader();
  return await ask(reader);
}

/** Reads a custodian's cards from a file descriptor. Without one, they type a card, or the path of a file with cards. */
export async function readCardText(reader: LineReader, cardFd?: number): Promise<Secret<string>> {
  const readFile = (file: string | number): Promise<string> => loadCards(readText(file), reader);
  return cardFd === undefined
    ? readCardCode(reader, undefined, readFile)
    : new Secret(await readFile(cardFd));
}

/** Returns the custodian's share of a token's PIN. @param folders where the share files are */
export async function shareOn(
  text: Secret<string>,
  wanted: WantedPin,
  folders: readonly string[],
): Promise<Secret<string>> {
  const cards = await openShares(text.reveal(), [wanted], folders);
  return isCode(cards) ? text : cardAmong(cards, { ...wanted, pin: 'user' });
}

/** Reports a wrong card and continues, so that the custodians who wait their turn can still give theirs. */
export function reportWrongCard(error: unknown): true {
  if (!isWrongCard(error)) throw error;
  say(`  ${error.message}`);
  return true;
}

const isWrongCard = (error: unknown): error is HoldfastError =>
  error instanceof HoldfastError && error.code === 'malformed';

const hasRoleCard = (text: Secret<string>): boolean => splitCards(text.reveal()).some(identityOn);

/** Rebuilds PINs from cards that custodians type in turn. A card for a role is asked for only once. */
export class CardPrompt {
  readonly #reader: LineReader;
  readonly #folders: readonly string[];
  readonly #roleCards: Secret<string>[] = [];

  constructor(reader: LineReader, folders: readonly string[]) {
    this.#reader = reader;
    this.#folders = folders;
  }

  async pinOf(wanted: WantedPin): Promise<Secret<string>> {
    const collector = new ShareCollector({ ...wanted, pin: 'user' });
    const known = [...this.#roleCards];
    for (;;) {
      const remembered = known.shift();
      if (remembered === undefined)
        say(`The next custodian of ${wanted.token} (ceremony ${wanted.ceremony}), please.`);
      try {
        const card = remembered ?? (await readCardText(this.#reader));
        const pin = await collector.take((await shareOn(card, wanted, this.#folders)).reveal());
        if (remembered === undefined && hasRoleCard(card)) this.#roleCards.push(card);
        if (pin !== undefined) return pin;
      } catch (error) {
        // Do not report a remembered card as wrong: it may simply be for another role.
        if (remembered === undefined || !isWrongCard(error)) reportWrongCard(error);
      }
    }
  }
}

/** Rebuilds one PIN, for a command that opens a token itself. */
export const pinFromCards = (
  wanted: WantedPin,
  folders: readonly string[] = SHARE_FOLDERS,
): Promise<Secret<string>> => withReader((reader) => new CardPrompt(reader, folders).pinOf(wanted));
