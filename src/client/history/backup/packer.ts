/** Compresses new chunks, gathers them in packs, and uploads those while the backup goes on. */
import { inBackground } from '../concurrency.ts';
import type { Chunk } from '../format/chunk-table.ts';
import { PACK_BYTES, PackBuilder } from '../format/pack.ts';
import { free } from '../memory.ts';
import type { Primitives } from '../primitives.ts';
import type { Session } from '../session.ts';
import type { Item } from '../types.ts';

const UPLOADS_AT_ONCE = 2;
const SAMPLE_BYTES = 2048;
const SAMPLED_FROM_BYTES = 16_384;

/** Photos and videos do not shrink, and a sample shows that in a hundredth of the time. */
async function compressIfSmaller({ deflate }: Primitives, content: Uint8Array): Promise<Uint8Array> {
  if (content.length >= SAMPLED_FROM_BYTES) {
    const middle = content.length >> 1;
    const sample = await deflate(content.subarray(middle, middle + SAMPLE_BYTES));
    const shrinks = sample.length < SAMPLE_BYTES;
    free(sample);
    if (!shrinks) return content;
  }
  const compressed = await deflate(content);
  if (compressed.length < content.length) return compressed;
  free(compressed);
  return content;
}

export class Packer {
  readonly #session: Session;
  readonly #sequence: number;
  /** By `inPlace`. Pages of a database are soon replaced, and would leave holes between photos that stay. */
  readonly #open = new Map<boolean, PackBuilder>();
  readonly #uploads: Promise<unknown>[] = [];
  readonly #spareBuffers: Uint8Array[] = [];

  constructor(session: Session, sequence: number) {
    this.#session = session;
    this.#sequence = sequence;
  }

  async add(
    hash: Uint8Array,
    content: Uint8Array,
    { inPlace = false, compress = true }: Item,
  ): Promise<Chunk> {
    const stored = compress ? await compressIfSmaller(this.#session.setup.primitives, content) : content;
    let pack = this.#open.get(inPlace);
    if (!pack?.hasRoomFor(stored)) {
      if (pack !== undefined) await this.#upload(pack);
      pack = this.#newPack();
      this.#open.set(inPlace, pack);
    }
    const chunk = await pack.add(hash, stored);
    if (stored !== content) free(stored);
    return chunk;
  }

  /** Returns when all chunks are stored. */
  async flush(): Promise<void> {
    for (const pack of this.#open.values()) await this.#upload(pack);
    this.#open.clear();
    await Promise.all(this.#uploads);
    for (const buffer of this.#spareBuffers.splice(0)) free(buffer);
  }

  /** Waits for the uploads under way, so that the next try finds them. */
  async settle(): Promise<void> {
    for (const upload of this.#uploads) await upload.catch(() => undefined);
  }

  #newPack(): PackBuilder {
    const epoch = this.#session.setup.keys.current;
    const id = epoch.newId(this.#sequence);
    const buffer = this.#spareBuffers.pop() ?? new Uint8Array(PACK_BYTES);
    return new PackBuilder(id, this.#session.cipher(epoch, 'packs', id), buffer);
  }

  async #upload(pack: PackBuilder): Promise<void> {
    const bytes = await pack.finish();
    if (this.#uploads.length === UPLOADS_AT_ONCE) await this.#uploads.shift();
    const stored = this.#session.put('packs', pack.id, bytes);
    this.#uploads.push(
      inBackground(stored.then(() => this.#spareBuffers.push(new Uint8Array(bytes.buffer)))),
    );
  }
}
