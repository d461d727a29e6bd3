/** Estimates what a deletion would free, and what an upload would need. It changes nothing. */

import type { Catalogue } from '../../history/catalogue.ts';
import type { Entry } from '../../history/entry.ts';
import { ChunkIndex, storedBytesOf } from '../../history/format/chunk-table.ts';
import { chunkBytesOf, chunksOf } from '../../history/format/manifest.ts';
import { Collector } from '../../history/prune/collector.ts';
import { activePins, PIN_DAYS } from '../../history/prune/pins.ts';
import { chooseRemoval } from '../../history/prune/retention.ts';
import type { Session } from '../../history/session.ts';
import { splitInto } from '../../history/source.ts';
import type { ByteSource } from '../../history/types.ts';

export class StorageSpace {
  readonly #session: Session;
  readonly #catalogue: Catalogue;
  readonly #collector: Collector;

  constructor(session: Session, catalogue: Catalogue) {
    this.#session = session;
    this.#catalogue = catalogue;
    this.#collector = new Collector(session, catalogue);
  }

  /** Lists the snapshots that an intact one descends from, except devices' last backups and protected snapshots. */
  async earlierSnapshots(withPinned: boolean): Promise<readonly string[]> {
    const pins = withPinned ? [] : activePins(this.#catalogue, PIN_DAYS, this.#session.setup.clock());
    const policy = { keep: 1, keepDays: 0, pins };
    return (await chooseRemoval(this.#catalogue, policy, this.#collector)).expired;
  }

  /** Adds up the packs that these snapshots use. */
  async bytesOf(ids: readonly string[]): Promise<number> {
    return this.#sizeOf(await this.#packsOf(({ id }) => ids.includes(id)));
  }

  /** Adds up the packs that only these snapshots use. */
  async bytesFreedBy(ids: readonly string[]): Promise<number> {
    const needed = await this.#packsOf(({ id }) => !ids.includes(id));
    const named = await this.#packsOf(({ id }) => ids.includes(id));
    return this.#sizeOf([...named].filter((pack) => !needed.has(pack)));
  }

  /** Estimates the upload of a database's pages that differ from those in a snapshot. */
  async bytesToUpdate(snapshot: string | undefined, name: string, content: ByteSource): Promise<number> {
    const { entries, keys } = this.#catalogue;
    const entry = entries.find(({ id }) => id === snapshot);
    const manifest = entry && (await this.#collector.manifestOf(entry));
    const item = manifest?.items.get(name);
    const stored = new ChunkIndex();
    let storedBytes = 0;
    for (const chunk of manifest && item ? chunksOf(manifest, item) : []) {
      stored.add(chunk);
      storedBytes += storedBytesOf(chunk);
    }
    let changedBytes = 0;
    for await (const pages of splitInto(new Uint8Array(chunkBytesOf(true)), content, this.#session.signal)) {
      const hashes = await Promise.all(keys.epochs.map((epoch) => this.#session.hash(epoch, pages)));
      if (!hashes.some((hash) => stored.find(hash))) changedBytes += pages.length;
    }
    // Assume that the changed pages compress as well as the stored ones.
    return Math.ceil(changedBytes * (item?.bytes ? storedBytes / item.bytes : 1));
  }

  async #packsOf(isChosen: (entry: Entry) => boolean): Promise<Set<string>> {
    const packs = new Set<string>();
    for (const entry of this.#catalogue.entries.filter(isChosen))
      for (const pack of (await this.#collector.extentsOf(entry))?.keys() ?? []) packs.add(pack);
    return packs;
  }

  #sizeOf(packs: Iterable<string>): number {
    return [...packs].reduce((sum, pack) => sum + (this.#catalogue.inventory.packs.get(pack) ?? 0), 0);
  }
}
