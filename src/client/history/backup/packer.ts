/** Compresses new chunks, and gathers them in packs. */
import type { Chunk, ChunkTable } from '../format/chunk-table.ts';
import type { PackBuilder } from '../format/pack.ts';
import { free } from '../memory.ts';
import type { Primitives } from '../primitives.ts';
import { FIRST_PACK_BYTES, type Uploader } from './uploader.ts';

/**
 * Each kind of chunk gets its own packs. Database pages and manifest parts are soon replaced, and would leave
 * holes between photos that stay.
 */
type Kind = 'files' | 'pages' | 'parts';

const SAMPLE_BYTES = 2048;
const SAMPLED_FROM_BYTES = 16_384;

/**
 * Compresses a chunk unless it would not shrink. It tries a sample first: that detects photos and videos in a
 * hundredth of the time.
 */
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
  readonly #primitives: Primitives;
  readonly #uploader: Uploader;
  readonly #open = new Map<Kind, PackBuilder>();

  constructor(primitives: Primitives, uploader: Uploader) {
    this.#primitives = primitives;
    this.#uploader = uploader;
  }

  async add(hash: Uint8Array, content: Uint8Array, kind: Kind, compress = true): Promise<Chunk> {
    const stored = compress ? await compressIfSmaller(this.#primitives, content) : content;
    // Keep packs of manifest parts small: the cache downloads them completely, which must fit into a short
    // background run.
    const bytesMax = kind === 'parts' ? FIRST_PACK_BYTES : this.#uploader.windowBytes;
    let pack = this.#open.get(kind);
    if (!pack?.hasRoomFor(stored, bytesMax)) {
      if (pack !== undefined) await this.#uploader.start(pack, kind === 'parts');
      pack = this.#uploader.newPack();
      this.#open.set(kind, pack);
    }
    const chunk = await pack.add(hash, stored);
    if (stored !== content) free(stored);
    return chunk;
  }

  /**
   * Uploads the open packs and waits for all uploads. Then it updates the rows of packs that were stored
   * under a new id.
   */
  async flush(rows: ChunkTable): Promise<void> {
    for (const [kind, pack] of this.#open) await this.#uploader.start(pack, kind === 'parts');
    this.#open.clear();
    await this.#uploader.finish();
    rows.renamePacks(this.#uploader.renamed);
  }
}
