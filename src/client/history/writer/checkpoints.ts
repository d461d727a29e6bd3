/**
 * Saves and loads checkpoints. A checkpoint is a manifest of the items that a long backup has read since the
 * previous checkpoint. Without them, each try would read those items again, and an app that runs for a minute
 * at a time would never finish. Checkpoints are only hints, so deleting one is safe.
 */
import { type Catalogue, isRecent, nextSequence } from '../catalogue.ts';
import { mapConcurrently } from '../concurrency.ts';
import { CHECKPOINT, readDocument, writeDocument } from '../documents.ts';
import { chunksOf, encodeManifest, type Manifest, rowsOf, type StoredItem } from '../format/manifest.ts';
import { excerpt, JoinedManifest } from '../format/parts.ts';
import { type Session, unlessDamaged, unlessFailed } from '../session.ts';

/**
 * A checkpoint is due after this many bytes were read, or this fraction of all that the call has read,
 * whichever is more.
 */
const INTERVAL = { bytes: 4 << 20, part: 1 / 8 };
/** The most rows in a checkpoint: about 200 kB, so that writing it takes little of a short background run. */
const ROWS_MAX = 2048;

export class Checkpoints {
  readonly #session: Session;
  readonly #catalogue: Catalogue;
  readonly #stored: string[] = [];
  #pending = { items: [] as StoredItem[], bytes: 0, rows: 0 };

  constructor(session: Session, catalogue: Catalogue) {
    this.#session = session;
    this.#catalogue = catalogue;
  }

  /**
   * Loads the recent checkpoints of earlier tries.
   * @returns the checkpointed items whose packs are all in the storage
   */
  async load(): Promise<Manifest> {
    const { keys, inventory } = this.#catalogue;
    const listing = await this.#session.list('checkpoints');
    const joined = new JoinedManifest();
    const recent = [...listing.keys()].filter((id) => isRecent(this.#catalogue, id));
    await mapConcurrently(recent, async (id) => {
      this.#stored.push(id);
      const found = await readDocument(this.#session, keys, CHECKPOINT, listing, id, true).catch(
        unlessDamaged,
      );
      if (found === undefined) return;
      for (const item of found.content.items.values()) {
        const hasArrived = [...chunksOf(found.content, item)].every((chunk) => inventory.isUsable(chunk));
        if (hasArrived && !joined.items.has(item.name)) joined.addItem(found.content, item);
      }
    });
    return joined;
  }

  /**
   * Notes an item that was read, and writes a checkpoint if one is due. An item without a version is skipped,
   * because every try reads it anyway.
   */
  async add(item: StoredItem, manifestSoFar: () => Promise<Manifest>): Promise<void> {
    if (item.version === undefined || rowsOf(item) > ROWS_MAX) return;
    const pending = this.#pending;
    pending.items.push(item);
    pending.bytes += item.bytes;
    pending.rows += rowsOf(item) || 1;
    const dueBytes = Math.max(INTERVAL.bytes, INTERVAL.part * this.#session.progress.bytes);
    if (pending.bytes < dueBytes && pending.rows < ROWS_MAX) return;
    this.#pending = { items: [], bytes: 0, rows: 0 };
    const id = this.#catalogue.keys.current.newId(nextSequence(this.#catalogue));
    this.#stored.push(id);
    const content = encodeManifest(excerpt(await manifestSoFar(), pending.items));
    await writeDocument(this.#session, CHECKPOINT, id, content).catch(unlessFailed);
  }

  async discard(): Promise<void> {
    await mapConcurrently(this.#stored, (id) => this.#session.discard('checkpoints', id));
  }
}
