/**
 * Uploads packs while the backup continues. It starts with small packs, so that an interrupted call keeps most of
 * what it sent.
 */
import { inBackground } from '../concurrency.ts';
import { PACK_BYTES, PackBuilder } from '../format/pack.ts';
import { free } from '../memory.ts';
import { type Session, unlessFailed } from '../session.ts';

const UPLOADS_AT_ONCE = 3;
/**
 * The size of the first packs. One uploads in under ten seconds at 500 kbit/s, and needs no further padding.
 */
export const FIRST_PACK_BYTES = 576 << 10;
/**
 * The time within which the bytes in flight should arrive, at the rate of the last upload. `fetch` reports no
 * upload progress, so a much longer upload would look like a dead connection, and so would each retry.
 */
const WINDOW_MS = 15_000;

export class Uploader {
  /** Maps a pack's original id, which its chunks still name, to the new id under which a retry stored it. */
  readonly renamed = new Map<string, string>();
  readonly #session: Session;
  readonly #newId: (earlierBytes: number) => string;
  readonly #isWorthReadingOn: () => boolean;
  readonly #running: { readonly bytes: number; readonly ended: Promise<void> }[] = [];
  readonly #spareBuffers: Uint8Array[] = [];
  #startedBytes = 0;
  #storedBytes = 0;
  #bytesPerMs = 0;
  #refusal: unknown;

  /**
   * @param newId makes the id of a pack that follows so many bytes in this backup
   * @param isWorthReadingOn tells whether the backup should keep reading items although the storage refuses every
   *   pack. While it returns true, only `finish` throws the refusal.
   */
  constructor(session: Session, newId: (earlierBytes: number) => string, isWorthReadingOn: () => boolean) {
    this.#session = session;
    this.#newId = newId;
    this.#isWorthReadingOn = isWorthReadingOn;
  }

  /** The most bytes that may be in flight. */
  get windowBytes(): number {
    return Math.max(FIRST_PACK_BYTES, Math.min(this.#storedBytes / 2, this.#bytesPerMs * WINDOW_MS));
  }

  get isRefused(): boolean {
    return this.#refusal !== undefined;
  }

  newPack(): PackBuilder {
    const epoch = this.#session.setup.keys.current;
    const id = this.#newId(this.#startedBytes);
    const buffer = this.#spareBuffers.pop() ?? new Uint8Array(PACK_BYTES);
    return new PackBuilder(id, this.#session.cipher(epoch, 'packs', id), buffer);
  }

  async start(pack: PackBuilder, isCached: boolean): Promise<void> {
    const sealed = await pack.finish();
    this.#startedBytes += sealed.length;
    while (!this.#hasRoomFor(sealed.length)) await this.#running.shift()?.ended;
    if (this.isRefused) {
      if (!this.#isWorthReadingOn()) throw this.#refusal;
      this.#spareBuffers.push(new Uint8Array(sealed.buffer));
      return;
    }
    const ended = this.#upload(pack, sealed, isCached).catch((error) => {
      if (this.#storedBytes > 0) throw error;
      this.#refusal = unlessFailed(error) ?? error;
    });
    this.#running.push({ bytes: sealed.length, ended: inBackground(ended) });
  }

  /** Waits until all packs are stored. */
  async finish(): Promise<void> {
    while (this.#running.length > 0) await this.#running.shift()?.ended;
    if (this.isRefused) throw this.#refusal;
    for (const buffer of this.#spareBuffers.splice(0)) free(buffer);
  }

  /** Waits for the running uploads and ignores their errors, so that the next try finds their packs. */
  async settle(): Promise<void> {
    for (const { ended } of this.#running) await ended.catch(() => undefined);
  }

  #hasRoomFor(more: number): boolean {
    const total = this.#running.reduce((sum, { bytes }) => sum + bytes, more);
    return (
      this.#running.length === 0 || (this.#running.length < UPLOADS_AT_ONCE && total <= this.windowBytes)
    );
  }

  /**
   * Uploads a pack, under a new name on each retry. A failed put may still arrive, and bring back a pack that
   * a prune has deleted.
   */
  #upload(first: PackBuilder, firstSealed: Uint8Array, isCached: boolean): Promise<void> {
    return this.#session.withRetries(async (isRetry) => {
      const pack = isRetry ? await first.copyTo(this.newPack()) : first;
      const sealed = isRetry ? await pack.finish() : firstSealed;
      await this.#put(pack.id, sealed);
      if (isRetry) this.renamed.set(first.id, pack.id);
      if (isCached) await this.#session.setup.cache.put('packs', pack.id, sealed);
      this.#spareBuffers.push(new Uint8Array(sealed.buffer));
    });
  }

  /**
   * Uploads a pack and measures the rate. The rate includes what other uploads have stored meanwhile, because
   * they share the link.
   */
  async #put(id: string, sealed: Uint8Array): Promise<void> {
    const { clock } = this.#session.setup;
    const beganMs = clock();
    const bytesBefore = this.#storedBytes;
    await this.#session.put('packs', id, sealed);
    this.#storedBytes += sealed.length;
    this.#bytesPerMs = (this.#storedBytes - bytesBefore) / Math.max(1, clock() - beganMs);
  }
}
