/**
 * Prompts the participants of a ceremony on one terminal. Every question names the person who answers it, and
 * takes "yes", "no" or "exception". An exception needs a name and a reason, and is recorded before the
 * question is asked again.
 */

import { existsSync, realpathSync } from 'node:fs';
import { type PinId, readCode } from '#hsm/config';
import { say } from '#platform/output';
import { readBytes } from '#platform/system';
import { fail, HoldfastError, Secret } from '#protocol/base';
import { decodeText } from '#protocol/text';
import { openCards } from '../../ceremony/cards/encryption.ts';
import { cardOf } from '../../ceremony/cards/print.ts';
import type { ReadBack } from '../../ceremony/cards/read-back.ts';
import { identityOn } from '../../ceremony/cards/role-card.ts';
import { allParticipants, type Participants, type Person, signersOf } from '../../ceremony/participants.ts';
import type { Exception, Prompter, Reply } from '../../ceremony/run/session.ts';
import type { Signer } from '../../signer.ts';
import { readCardCode } from './card-code.ts';
import type { LineReader } from './line-reader.ts';
import { openSigningKey } from './signing-key.ts';
import { loadCards } from './smart-card.ts';

/** Errors of cards, smart cards and signing keys, after which the person tries again. */
const RETRYABLE: ReadonlySet<string> = new Set([
  'malformed',
  'missing',
  'configuration',
  'token-unavailable',
  'pin-refused',
]);

export class TerminalPrompter implements Prompter {
  readonly #reader: LineReader;
  readonly #participants: Participants;
  /** Files of signing keys by the person's name, from the command line. */
  readonly #files: ReadonlyMap<string, string>;
  readonly #signers = new Map<string, Signer>();
  /** Those who have agreed to their next signature with their last confirmation. */
  readonly #haveAgreedToSign = new Set<string>();

  constructor(reader: LineReader, participants: Participants, files: ReadonlyMap<string, string>) {
    this.#reader = reader;
    this.#participants = participants;
    this.#files = files;
  }

  print(text: string): void {
    say(`\n${text}`);
  }

  async confirm(person: Person, statement: string, isLast = false): Promise<Reply> {
    const { name, role } = person;
    const takesKey = isLast && !this.#signers.has(name) && !this.#files.has(name);
    const question = takesKey
      ? `  Give your key to confirm that and to sign the transcript. Otherwise answer no or exception.\n${keyQuestion(person)}`
      : `  ${isLast ? 'Yes also signs the transcript. ' : ''}yes, no or exception> `;
    const exceptions: Exception[] = [];
    for (;;) {
      const answer = await this.#reader.ask(`\n${name} (${role}): ${statement}\n${question}`);
      if (answer === 'no') return { confirmed: false, exceptions };
      if (answer === 'exception') exceptions.push(await this.#readException());
      else if (answer === 'yes' || (takesKey && (await this.#tryKey(name, answer)))) break;
      else if (!takesKey) say(`  "${answer}" is no answer to this question.`);
    }
    if (isLast) this.#haveAgreedToSign.add(name);
    return { confirmed: true, exceptions };
  }

  async requestException(problem: string): Promise<Exception | undefined> {
    say(`\nNot as it must be: ${problem}`);
    for (;;) {
      const answer = await this.#reader.ask(
        '  Stop here, or go on with an exception on record? stop or exception> ',
      );
      if (answer === 'stop') return undefined;
      if (answer === 'exception') return this.#readException();
      say(`  "${answer}" is no answer to this question.`);
    }
  }

  async signer(person: Person, what = 'the transcript so far'): Promise<Signer> {
    const { name, role } = person;
    const signs = `\n${name} (${role}) signs ${what}.`;
    // A signer who is asked for the path of their key agrees by giving it, so no further question is needed.
    const isAskedForPath = !this.#signers.has(name) && !this.#files.has(name);
    if (isAskedForPath) say(signs);
    const found = this.#signers.get(name) ?? (await this.#open(person));
    this.#signers.set(name, found);
    const hasAgreed = this.#haveAgreedToSign.delete(name);
    if (!isAskedForPath && !hasAgreed) await this.#reader.ask(`${signs} Enter> `);
    return found;
  }

  async handOver(to: Person, files: readonly string[], encrypted: boolean): Promise<Reply> {
    const file = files.join('\n  and ');
    const each = files.length > 1 ? 'each file' : undefined;
    const what = encrypted
      ? `my cards are in ${file}, encrypted to me: I have a copy of ${each ?? 'that file'}`
      : `my cards are in ${file}: I have printed or copied ${each ?? 'it'}`;
    return this.confirm(to, what);
  }

  readBack(
    { name }: Person,
    { role, wanted, accept }: ReadBack,
    originals: readonly string[],
  ): Promise<void> {
    say(`\n${name} now reads their own copy back. If it is faulty, they make it again.`);
    if (role !== undefined) say(`Bring the cards for the role "${role}", of ${name}.`);
    return this.#askForCards(wanted, accept, role !== undefined, originals);
  }

  async collectCards(
    brought: readonly string[],
    needed: number,
    wanted: readonly PinId[],
    accept: (text: string) => Promise<void>,
    isForRole = false,
  ): Promise<void> {
    say(
      `\nCards of ${needed} custodians are needed. ${brought.length === 0 ? 'None is here yet.' : `Here: ${brought.join(', ')}.`}`,
    );
    await this.#askForCards(wanted, accept, isForRole);
  }

  /** @param originals the handed-out files, which are refused because they are about to be removed */
  #askForCards(
    wanted: readonly PinId[],
    accept: (text: string) => Promise<void>,
    isForRole: boolean,
    originals: readonly string[] = [],
  ): Promise<void> {
    return retryOnInputError(async () => {
      const path = await (isForRole
        ? this.#reader.ask(
            '  A custodian types their card, or the path of its file. The screen shows neither.\n  All rows may go into one answer.\n  Row 1> ',
            true,
          )
        : this.#reader.ask('  A custodian gives the path of their cards, or "type" to type them> '));
      if (existsSync(path) && originals.some((file) => realpathSync(file) === realpathSync(path)))
        fail('malformed', 'this file is about to be removed: use your own copy');
      // No name is asked for a role's card, because the card identifies its custodian.
      if (isForRole && path !== 'type' && !existsSync(path))
        return accept((await readCardCode(this.#reader, path)).reveal());
      await accept(path === 'type' ? await this.#readTypedCards(wanted) : await this.#fromFile(path));
    });
  }

  async #fromFile(path: string): Promise<string> {
    const bytes = read(path);
    if (!bytes.toString('latin1').startsWith('age-encryption.org/'))
      return loadCards(decodeText(bytes, path), this.#reader);
    const identity = read(await this.#reader.ask('  Path of the age identity that opens it> '));
    return openCards(bytes, new Secret(decodeText(identity, 'the age identity')));
  }

  async #readTypedCards(wanted: readonly PinId[]): Promise<string> {
    const custodian = await this.#reader.ask('  Name of the custodian, as on the cards> ');
    const { custodians } = this.#participants;
    const { tokens } =
      custodians.find(({ name }) => name === custodian) ??
      fail('malformed', `the custodians are ${custodians.map(({ name }) => name).join(', ')}`);
    const cards: string[] = [];
    for (const entrusted of wanted.filter(({ token }) => tokens?.includes(token) ?? true)) {
      const card = async (): Promise<string> => {
        say(`\n  The card for ${entrusted.token}, ${entrusted.pin} PIN, or the one for its role:`);
        const code = await readCardCode(this.#reader);
        if (identityOn(code.reveal()) !== undefined) return code.reveal();
        return cardOf({ ...readCode(code.reveal(), entrusted), custodian }).reveal();
      };
      // Allow one try for the first card, and three for later ones. A wrong first card suggests that all are
      // wrong, and another custodian can then step in.
      const typed = await retryOnInputError(card, cards.length === 0 ? 1 : 3);
      if (identityOn(typed) !== undefined) return typed;
      cards.push(typed);
    }
    return cards.join('\n');
  }

  async #readException(): Promise<Exception> {
    const everyone = allParticipants(this.#participants);
    for (;;) {
      const name = await this.#reader.ask('    Who answers for it (name)> ');
      const by = everyone.find((person) => person.name === name);
      if (by === undefined) {
        say(`    In the room are: ${everyone.map((person) => person.name).join(', ')}`);
        continue;
      }
      const text = await this.#reader.ask('    What happened> ');
      if (text !== '') return { by, text };
    }
  }

  async #open(person: Person): Promise<Signer> {
    const given = this.#files.get(person.name);
    if (given !== undefined) return openSigningKey(given, this.#reader);
    return retryOnInputError(async () =>
      this.#openOwnKey(person.name, await this.#reader.ask(keyQuestion(person))),
    );
  }

  /** Opens a person's key for their next signature. @returns false if they must answer again */
  async #tryKey(name: string, path: string): Promise<boolean> {
    try {
      this.#signers.set(name, await this.#openOwnKey(name, path));
      return true;
    } catch (error) {
      reportInputError(error);
      return false;
    }
  }

  async #openOwnKey(name: string, path: string): Promise<Signer> {
    const signer = await openSigningKey(path, this.#reader);
    const isTheirs = signersOf(this.#participants).some(
      (person) => person.name === name && person.key === signer.key,
    );
    return isTheirs ? signer : fail('configuration', `the parameters name another key for ${name}`);
  }
}

const keyQuestion = ({ name, role }: Person): string => `${name} (${role}): path of your signing key> `;

/** Says what is wrong and asks again, so that a typing error does not interrupt the ceremony. */
async function retryOnInputError<T>(attempt: () => Promise<T>, tries = Infinity): Promise<T> {
  for (let left = tries - 1; ; left -= 1) {
    try {
      return await attempt();
    } catch (error) {
      if (left === 0) throw error;
      reportInputError(error);
    }
  }
}

/** @throws the error, unless the person can try again */
function reportInputError(error: unknown): void {
  if (!(error instanceof HoldfastError && RETRYABLE.has(error.code))) throw error;
  const found = Object.entries(error.evidence).map(([name, value]) => `, ${name}: ${value}`);
  say(`  ${error.message}${found.join('')}`);
}

function read(path: string): Buffer {
  try {
    return readBytes(path);
  } catch (error) {
    return fail('malformed', (error as Error).message, {}, error);
  }
}
