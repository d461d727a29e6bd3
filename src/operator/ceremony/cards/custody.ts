/**
 * Manages the PINs of a ceremony's tokens. They are generated here, split among the custodians at once, and
 * kept in memory while the ceremony runs. If a new process continues an interrupted ceremony, it asks for the
 * cards. PINs are never shown or stored. A custodian's cards are in clear only in a file that exists while
 * that custodian copies it.
 */

import { identityToRecipient } from 'age-encryption';
import { combineShares, generatePin, type PinFormat, type PinId, type Share } from '#hsm/config';
import { fail, jsonText, type Random, Secret, systemRandom, toBase64url, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { type AttendedParameters, type Custodian, type CustodyRole, custodiansOf } from '../participants.ts';
import type { Facts } from '../plan.ts';
import type { Folder } from '../run/folder.ts';
import type { CeremonySession } from '../run/session.ts';
import { sealCards } from './encryption.ts';
import { cardOf, readCards, withoutQrCode } from './print.ts';
import { type ReadBack, readBackOf } from './read-back.ts';
import { collectRemotely } from './remote-cards.ts';
import { identityOn, makeRoleCard } from './role-card.ts';
import { openShares, type ShareFile, shareFileName } from './share-files.ts';
import { splitPin } from './split.ts';

type PinKind = PinId['pin'];
const KINDS: readonly PinKind[] = ['user', 'security officer'];
export const HANDOVER = 'custody/handover';

const nameOf = ({ token, pin }: Pick<PinId, 'token' | 'pin'>): string => `${token} ${pin}`;

interface CustodyParameters extends AttendedParameters {
  /** For each existing token whose cards come from an earlier ceremony: that ceremony's name. */
  readonly earlier: Readonly<Record<string, string>>;
  /**
   * Returns the recorded facts of the step that hands out the cards, or undefined if it is not recorded yet.
   */
  readonly handover: () => Facts | undefined;
  /** Folders with the encrypted shares of existing tokens (share-files.ts). */
  readonly shares?: readonly string[] | undefined;
  /** The socket at which custodians who attend remotely give their cards. */
  readonly socket?: string | undefined;
}

interface CustodyFolder extends Folder {
  pinFormat(token: string): Promise<PinFormat | undefined>;
}

interface CardsFile {
  readonly key: string;
  /** The file's name without its extension. */
  readonly base: string;
  readonly cards: Secret<string>;
  readonly readBack: ReadBack;
}

export class Custody {
  readonly #ceremony: string;
  readonly #params: CustodyParameters;
  readonly #tokens: readonly string[];
  readonly #session: CeremonySession;
  readonly #folder: CustodyFolder;
  readonly #random: Random;
  readonly #pins = new Map<string, Secret<string>>();
  #distribution: Facts | undefined;

  constructor(
    params: CustodyParameters,
    tokens: readonly string[],
    session: CeremonySession,
    folder: CustodyFolder,
    random: Random = systemRandom,
  ) {
    this.#ceremony = params.custody.ceremony ?? params.ceremony;
    this.#params = params;
    this.#tokens = tokens;
    this.#session = session;
    this.#folder = folder;
    this.#random = random;
  }

  /**
   * Generates the PINs, splits them, and hands out the cards. An interruption loses nothing, because no token has
   * these PINs yet, and the next run makes new ones.
   * @param unchangeable the user PINs that cannot be replaced, by token
   * @param officers the security officer PINs that cannot be replaced, by token
   */
  async distribute(
    unchangeable: ReadonlyMap<string, Secret<string>> = new Map(),
    officers: ReadonlyMap<string, Secret<string>> = new Map(),
  ): Promise<void> {
    const { threshold } = this.#params.custody;
    const splittings: Record<string, string> = {};
    const shares: Share[] = [];
    const created = this.#tokens.filter((token) => !Object.hasOwn(this.#params.earlier, token));
    for (const required of this.#pinsOf(created)) {
      const own = (required.pin === 'user' ? unchangeable : officers).get(required.token);
      const format = unchangeable.has(required.token)
        ? undefined
        : await this.#folder.pinFormat(required.token);
      const value = own ?? new Secret(generatePin(this.#random, format));
      const names = custodiansOf(this.#params, required.token).map(({ name }) => name);
      const split = await splitPin(value, required, names, threshold, this.#random);
      splittings[nameOf(required)] = split[0]?.set ?? fail('alarm', 'a splitting without shares');
      shares.push(...split);
      this.#pins.set(nameOf(required), value);
    }
    this.#distribution = {
      threshold,
      splittings,
      ...(await this.#handOut(shares)),
      ...(unchangeable.size > 0 && { keptPins: [...unchangeable.keys()] }),
    };
  }

  /** Returns what `distribute` recorded (such as the threshold), or undefined if it has not run in this process. */
  distribution(): Facts | undefined {
    return this.#distribution;
  }

  /**
   * Restores the PINs of these tokens from the cards of enough custodians, and uses them from then on.
   * @returns the names of those custodians
   */
  async restorePins(tokens: readonly string[]): Promise<string[]> {
    if (this.#params.attendance === 'remote') return this.#restoreRemotely(tokens);
    const brought: string[] = [];
    // Ask for the cards group by group, because those of each role, and of each earlier token, may be in a
    // separate file.
    const cardOfToken = (token: string) =>
      this.#roleOf(token) ?? (Object.hasOwn(this.#params.earlier, token) ? token : undefined);
    for (const group of Map.groupBy(tokens, cardOfToken).values())
      brought.push(...(await this.#restore(group)));
    return [...new Set(brought)];
  }

  /** Restores PINs from cards given over a socket. It asks only for the user's PIN, which is all that signing needs. */
  async #restoreRemotely(tokens: readonly string[]): Promise<string[]> {
    const { socket = this.#folder.path('custodians') } = this.#params;
    const brought: string[] = [];
    for (const wanted of this.#pinsOf(tokens).filter(({ pin }) => pin === 'user')) {
      const custodians = custodiansOf(this.#params, wanted.token).map(({ name }) => name);
      const print = (text: string): void => this.#session.prompter.print(text);
      const { pin, names } = await collectRemotely(wanted, custodians, socket, print);
      this.#pins.set(nameOf(wanted), pin);
      brought.push(...names);
    }
    return [...new Set(brought)];
  }

  /**
   * Restores the PINs of tokens from their cards.
   * @param tokens must all belong to one role or, if they have none, to one ceremony
   */
  async #restore(tokens: readonly string[]): Promise<string[]> {
    const { threshold } = this.#params.custody;
    const required = this.#pinsOf(tokens);
    const [first = ''] = tokens;
    const role = this.#roleOf(first);
    const names = custodiansOf(this.#params, first).map(({ name }) => name);
    if (role !== undefined)
      this.#session.prompter.print(`Bring the cards for the role "${role}", of ${names.join(', ')}.`);
    else if (Object.keys(this.#params.earlier).length > 0)
      this.#session.prompter.print(
        `Bring the cards of ${tokens.join(', ')}, from the ceremony "${this.#ceremonyOf(first)}".`,
      );
    const collected = new Map<string, Share[]>();
    const sharesOf = (pinId: PinId): Share[] =>
      [...collected.values()].flat().filter((share) => nameOf(share) === nameOf(pinId));
    const folders = [this.#folder.folder, ...(this.#params.shares ?? [])];
    const accept = async (text: string): Promise<void> => {
      const read = this.#read(await openShares(text, required, folders), tokens);
      // Merge the shares with those that this custodian has already given. While a role's custody changes
      // site by site, a custodian has two cards for that role.
      for (const [custodian, shares] of Map.groupBy(read, (share) => share.custodian)) {
        const others = collected
          .get(custodian)
          ?.filter((share) => !shares.map(nameOf).includes(nameOf(share)));
        collected.set(custodian, [...(others ?? []), ...shares]);
      }
    };
    while (required.some((pinId) => sharesOf(pinId).length < threshold))
      await this.#session.prompter.collectCards(
        [...collected.keys()],
        threshold,
        required,
        accept,
        role !== undefined,
      );
    for (const pinId of required) this.#pins.set(nameOf(pinId), await combineShares(sharesOf(pinId)));
    return [...collected.keys()];
  }

  /** Returns a PIN from memory, or asks the custodians for their cards if an earlier process generated it. */
  async pin(token: string, pin: PinKind): Promise<Secret<string>> {
    if (!this.#pins.has(nameOf({ token, pin }))) {
      const brought = await this.restorePins(
        this.#tokens.filter((other) => this.#ceremonyOf(other) === this.#ceremonyOf(token)),
      );
      // Record who gave cards again, because they may be other custodians than before the interruption.
      if (this.#params.attendance) this.#session.recordCardsGivenAgain(brought);
    }
    return (
      this.#pins.get(nameOf({ token, pin })) ??
      fail('alarm', 'the custodians gave a different PIN from the one requested', { token })
    );
  }

  #ceremonyOf(token: string): string {
    return new Map(Object.entries(this.#params.earlier)).get(token) ?? this.#ceremony;
  }

  #roleOf(token: string): string | undefined {
    return this.#params.custody.roles?.find(({ tokens }) => tokens.includes(token))?.name;
  }

  #pinsOf(tokens: readonly string[]): PinId[] {
    return tokens.flatMap((token) => KINDS.map((pin) => ({ ceremony: this.#ceremonyOf(token), token, pin })));
  }

  /**
   * Writes the roles' share files, and hands out all cards. @returns the record of which custodian took which cards
   */
  async #handOut(shares: readonly Share[]): Promise<Facts> {
    const { custodians, roles = [], inOneTurn } = this.#params.custody;
    const made = await Promise.all(roles.map((role) => custodyOfRole(role, shares, this.#random)));
    const digests: Record<string, string> = {};
    for (const file of made.flatMap(({ files }) => files)) {
      const text = jsonText(file);
      this.#folder.write([shareFileName(file.token)], text);
      digests[file.token] = hash(utf8(text));
    }
    const taken: Record<string, Facts> = {};
    for (const [i, custodian] of custodians.entries()) {
      const { name } = custodian;
      const baseOf = (title: string): string => `${i + 1}-${title.toLowerCase().replace(/[^a-z0-9]+/g, '-')}`;
      const own = shares.filter(
        (share) => share.custodian === name && this.#roleOf(share.token) === undefined,
      );
      const single = new Secret(own.map((share) => cardOf(share).reveal()).join('\n'));
      const held = made
        .flatMap(({ cards }) => cards)
        .filter((card) => card.custodian === name)
        .map(({ role, card }) => {
          const wanted = this.#pinsOf(this.#tokens.filter((token) => this.#roleOf(token) === role));
          const readBack = readBackOf(name, card, wanted, role);
          return { key: role, base: baseOf(`${name} ${role}`), cards: card, readBack };
        });
      const byRole: Record<string, Facts> = {};
      for (const turn of inOneTurn ? [held] : held.map((card) => [card]))
        Object.assign(byRole, await this.#handOver(custodian, turn));
      const ownPins = own.map(({ ceremony, token, pin }) => ({ ceremony, token, pin }));
      const file = {
        key: 'single',
        base: baseOf(name),
        cards: single,
        readBack: readBackOf(name, single, ownPins),
      };
      const rest = roles.length > 0 && own.length === 0 ? [] : [file];
      taken[name] = {
        ...(await this.#handOver(custodian, rest))['single'],
        ...(roles.length > 0 && { roles: byRole }),
      };
    }
    return { taken, ...(roles.length > 0 && { shareFiles: digests }) };
  }

  /**
   * Hands one custodian their cards, and has them read their copy back before the files are removed.
   * @returns the record of each file that they took, by `CardsFile.key`
   */
  async #handOver(
    { name, recipient }: Custodian,
    files: readonly CardsFile[],
  ): Promise<Record<string, Facts>> {
    const isEncrypted = recipient !== undefined;
    const pathOf = ({ base }: CardsFile): string[] => [
      'custody',
      `${base}.cards${isEncrypted ? '.age' : ''}`,
    ];
    const taken: Record<string, Facts> = {};
    using cleanup = new DisposableStack();
    cleanup.defer(() => {
      if (!isEncrypted) for (const file of files) this.#folder.remove(...pathOf(file));
    });
    for (const file of files) {
      const bytes = isEncrypted ? await sealCards(file.cards, recipient) : utf8(file.cards.reveal());
      this.#folder.write(pathOf(file), bytes);
      const how: Facts = isEncrypted ? { file: pathOf(file).join('/'), recipient } : { printed: true };
      taken[file.key] = { ...how, digest: hash(bytes) };
    }
    const paths = files.map((file) => this.#folder.path(...pathOf(file)));
    if (paths.length === 0) return taken;
    const person = { role: 'custodian', name } as const;
    await this.#session.handOver(person, paths, isEncrypted, HANDOVER);
    for (const { readBack } of files)
      await this.#session.prompter.readBack?.(person, readBack, isEncrypted ? [] : paths);
    return taken;
  }

  /**
   * Parses the cards for the given tokens. A custodian has one file for all tokens of a ceremony.
   * @throws `malformed` for a card from another split of the PIN, which would open nothing, or from somebody who is
   *   not a custodian
   */
  #read(text: string, tokens: readonly string[]): Share[] {
    const shares = readCards(text).filter(({ token }) => tokens.includes(token));
    if (shares.length === 0)
      fail('malformed', 'no card of a token that is opened here', { tokens: tokens.join(' ') });
    const isEarlier = tokens.some((token) => Object.hasOwn(this.#params.earlier, token));
    const handover = isEarlier ? undefined : this.#params.handover();
    const expected = handover?.['splittings'] as Facts | undefined;
    const isExpected = ({ ceremony, token, pin, set }: Share): boolean =>
      ceremony === this.#ceremonyOf(token) && (expected?.[nameOf({ token, pin })] ?? set) === set;
    // A smart card may also hold cards for the same PIN from another ceremony or split. Skip such a card if a
    // matching one is present, and refuse it otherwise.
    const names = new Set(shares.filter(isExpected).map(nameOf));
    return shares.filter((share) => {
      const { token, pin, set, ceremony, custodian } = share;
      if (!isExpected(share) && names.has(nameOf(share))) return false;
      if (ceremony !== this.#ceremonyOf(token))
        fail('malformed', 'a card of another ceremony', { custodian, ceremony });
      if (!custodiansOf(this.#params, token).some(({ name }) => name === custodian))
        fail('malformed', 'a card of someone who is no custodian of this token', { custodian, token });
      if (isExpected(share)) return true;
      return fail(
        'malformed',
        'this card is from an attempt that was given up, or from another ceremony of the same name',
        {
          custodian,
          token,
          splitting: set,
          expected: String(expected?.[nameOf({ token, pin })]),
        },
      );
    });
  }
}

// The shares of one role, packaged as one card for each custodian and one share file for each token.

interface RoleCustody {
  /** The new cards. A custodian who is listed in the role's `recipients` has a card already, and gets none. */
  readonly cards: readonly {
    readonly custodian: string;
    readonly role: string;
    readonly card: Secret<string>;
  }[];
  readonly files: readonly ShareFile[];
}

/**
 * Builds the cards and share files of one role.
 * @param all the shares of one ceremony; those of other roles are ignored
 */
export async function custodyOfRole(
  { name: role, tokens, recipients = {} }: CustodyRole,
  all: readonly Share[],
  random: Random,
): Promise<RoleCustody> {
  const shares = all.filter(({ token }) => tokens.includes(token));
  const known = new Map(Object.entries(recipients));
  const cards: RoleCustody['cards'][number][] = [];
  for (const { ceremony, custodian } of shares) {
    if (known.has(custodian)) continue;
    const card = makeRoleCard(ceremony, role, custodian, random);
    const identity = identityOn(card.reveal()) ?? fail('alarm', 'a new card cannot be read');
    known.set(custodian, await identityToRecipient(identity.reveal()));
    cards.push({ custodian, role, card });
  }
  const encrypt = async ([custodian, own]: [string, Share[]]): Promise<ShareFile['shares'][number]> => {
    const recipient = known.get(custodian) as string;
    const text = own.map((share) => withoutQrCode(cardOf(share).reveal())).join('\n');
    return { custodian, recipient, encrypted: toBase64url(await sealCards(new Secret(text), recipient)) };
  };
  const files: ShareFile[] = [];
  for (const [token, own] of Map.groupBy(shares, (share) => share.token)) {
    const { ceremony, threshold } = own[0] as Share;
    const byCustodian = [...Map.groupBy(own, (share) => share.custodian)];
    files.push({ ceremony, token, role, threshold, shares: await Promise.all(byCustodian.map(encrypt)) });
  }
  return { cards, files };
}
