/** Provides `Inventory`, which lists the packs in a storage, and tells which of them a backup may rely on. */
import type { Place } from './format/chunk-table.ts';
import { type Listing, type Session, subjectOf } from './session.ts';

export class Inventory {
  readonly packs: Listing;
  readonly intents: Listing;
  readonly damaged: Listing;
  readonly #condemned: ReadonlySet<string>;

  private constructor(packs: Listing, intents: Listing, damaged: Listing) {
    this.packs = packs;
    this.intents = intents;
    this.damaged = damaged;
    this.#condemned = new Set([...intents.keys()].map(subjectOf));
  }

  /**
   * Reads the inventory. It lists the packs last: a prune deletes a pack before its intent (the marker that
   * announces the deletion), so one of the two listings shows the deletion.
   */
  static async read(session: Session): Promise<Inventory> {
    const [intents, damaged] = await Promise.all([session.list('intents'), session.list('damaged')]);
    return new Inventory(await session.list('packs'), intents, damaged);
  }

  /** Tells whether the listings show the chunk as present and undamaged. */
  holds({ pack, offset, length }: Pick<Place, 'pack' | 'offset' | 'length'>): boolean {
    return offset + length <= (this.packs.get(pack) ?? 0) && !this.damaged.has(pack);
  }

  /** Tells whether a prune may be deleting this pack. */
  isCondemned(pack: string): boolean {
    return this.#condemned.has(pack);
  }

  isUsable(chunk: Place): boolean {
    return this.holds(chunk) && !this.isCondemned(chunk.pack);
  }
}
