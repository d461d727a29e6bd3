/**
 * Collects the shares of a token's PIN until there are enough. It uses no socket and no token. The unlock
 * socket (unlock-socket.ts) calls it.
 *
 * It never tries a PIN on a token, because tokens lock after a few wrong PINs. Instead each share has a checksum
 * and names the PIN that it belongs to, and the PIN holds a check that all shares must agree on (shares.ts). If the
 * PIN was split more than once, it keeps each set of shares separate, so that an old card cannot block the current
 * ones. It overwrites shares after use.
 */
import { fail, type Secret } from '#protocol/base';
import { readCard } from './card.ts';
import { combineShares, type PinId, readCode, type Share } from './shares.ts';

type Given = Omit<Share, 'custodian'> & { readonly custodian: string };

export interface Progress {
  /** The shares of the splitting that is closest to its threshold. */
  readonly given: readonly { readonly index: number; readonly custodian: string }[];
  /** How many shares are needed. 0 until the first share arrives, which states the threshold. */
  readonly needed: number;
}

/**
 * Maximum number of different splittings whose shares are kept, to bound memory. Nobody has this many old
 * cards.
 */
const SPLITTINGS_MAX = 8;
/** The custodian's name if somebody typed only the code. */
const UNNAMED = '';

export class ShareCollector {
  readonly entrusted: PinId;
  readonly #splittings = new Map<string, Given[]>();
  #used: readonly number[] = [];

  constructor(entrusted: PinId) {
    this.entrusted = entrusted;
  }

  get progress(): Progress {
    const [closest] = [...this.#splittings.values()].sort((a, b) => missing(a) - missing(b));
    return {
      given: (closest ?? []).map(({ index, custodian }) => ({ index, custodian })),
      needed: closest?.[0]?.threshold ?? 0,
    };
  }

  /** The numbers of the shares from which the PIN was reconstructed. */
  get used(): readonly number[] {
    return this.#used;
  }

  /**
   * Takes one share. Do not call it again before it resolves.
   * @param text a card, or the code on it as somebody typed it
   * @returns the PIN if this was the last share needed
   * @throws `malformed` if this share is wrong; it is ignored then. Also if all shares together give no PIN;
   *   then they must be given again.
   */
  async take(text: string): Promise<Secret<string> | undefined> {
    const share = this.#read(text);
    const { set, threshold, count, index } = share;
    const splitting = `${set} ${threshold} ${count}`;
    const shares = this.#splittings.get(splitting) ?? [];
    if (shares.some((share) => share.index === index))
      fail('malformed', `share ${index} of ${count} was given already`, { splitting: set });
    if (shares.length === 0 && this.#splittings.size >= SPLITTINGS_MAX)
      fail(
        'malformed',
        'shares of too many splittings were given: start the node again, and use the newest cards',
        { splitting: set },
      );
    this.#splittings.set(splitting, [...shares, share]);
    if (shares.length + 1 < threshold) return undefined;
    this.#splittings.delete(splitting);
    try {
      const pin = await combineShares([...shares, share]);
      this.#used = [...shares, share].map((given) => given.index);
      this.clear();
      return pin;
    } catch (error) {
      return fail(
        'malformed',
        `the shares of splitting ${set} do not give the PIN: one was altered. All of them must be given again`,
        {},
        error,
      );
    } finally {
      erase([...shares, share]);
    }
  }

  /** Erases all shares. */
  clear(): void {
    for (const shares of this.#splittings.values()) erase(shares);
    this.#splittings.clear();
  }

  #read(text: string): Given {
    if (!text.includes('Code:')) return { ...readCode(text, this.entrusted), custodian: UNNAMED };
    const card = readCard(text);
    for (const what of ['token', 'pin', 'ceremony'] as const) {
      if (card[what] !== this.entrusted[what])
        fail('malformed', `this card belongs to another ${what}`, {
          card: card[what],
          expected: this.entrusted[what],
        });
    }
    return card;
  }
}

const missing = (shares: readonly Given[]): number =>
  (shares[0]?.threshold ?? Number.POSITIVE_INFINITY) - shares.length;

function erase(shares: readonly Given[]): void {
  for (const { value } of shares) value.reveal().fill(0);
}
