/**
 * Checkpoints are manifests of the items that a long backup has finished. Without them, each try would read all
 * those again, and an app that gets a minute at a time would stop advancing. They are hints: anybody may delete one.
 */
import { type Catalogue, isRecent, nextSequence } from '../catalogue.ts';
import { CHECKPOINT, readDocument, writeDocument } from '../documents.ts';
import { encodeManifest, type Manifest } from '../format/manifest.ts';
import { type Session, unlessDamaged } from '../session.ts';

const INTERVAL_BYTES_MIN = 16 << 20;
/** Checkpoints add about one part in this many to an upload. */
const INTERVAL_FACTOR = 100;
const LOADED_MAX = 2;

export class Checkpoints {
  readonly #session: Session;
  readonly #catalogue: Catalogue;
  /** How many items each has, by its id. */
  readonly #stored = new Map<string, number>();
  #dueAtBytes = INTERVAL_BYTES_MIN;

  constructor(session: Session, catalogue: Catalogue) {
    this.#session = session;
    this.#catalogue = catalogue;
  }

  /** Reads those that came furthest. They may name packs that never arrived. */
  async load(): Promise<Manifest[]> {
    const listing = await this.#session.list('checkpoints');
    const largest = [...listing]
      .filter(([id]) => isRecent(this.#catalogue, id))
      .sort(([, one], [, other]) => other - one);
    const manifests: Manifest[] = [];
    for (const [id] of largest.slice(0, LOADED_MAX)) {
      const found = await readDocument(this.#session, this.#catalogue.keys, CHECKPOINT, listing, id).catch(
        unlessDamaged,
      );
      if (found !== undefined) manifests.push(found.content);
      this.#stored.set(id, found?.content.items.size ?? 0);
    }
    return manifests;
  }

  /** @param rereadBytes count too, because on a slow network no single try uploads a whole interval */
  async saveIfDue(manifest: Manifest, rereadBytes: number): Promise<void> {
    const bytes = this.#session.progress.uploadedBytes + rereadBytes;
    if (bytes < this.#dueAtBytes) return;
    const encoded = encodeManifest(manifest);
    this.#dueAtBytes = bytes + Math.max(INTERVAL_BYTES_MIN, INTERVAL_FACTOR * encoded.length);
    const id = this.#catalogue.keys.current.newId(nextSequence(this.#catalogue));
    await writeDocument(this.#session, 'checkpoints', id, encoded);
    await this.discard(manifest.items.size);
    this.#stored.set(id, manifest.items.size);
  }

  /** @param itemsMax spares those of earlier tries that came further */
  async discard(itemsMax = Number.POSITIVE_INFINITY): Promise<void> {
    for (const [id, items] of this.#stored) {
      if (items > itemsMax) continue;
      this.#stored.delete(id);
      await this.#session.discard('checkpoints', id);
    }
  }
}
