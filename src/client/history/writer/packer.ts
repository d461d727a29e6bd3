/** Gathers new blocks in packs. */
import type { Chunk, ChunkTable } from '../format/chunk-table.ts';
import type { Block, PackBuilder } from '../format/pack.ts';
import { FIRST_PACK_BYTES, type Uploader } from './uploader.ts';

/**
 * Each kind of chunk gets its own packs. Database pages and manifest parts are soon replaced, and would leave
 * holes between photos that stay.
 */
type Kind = 'files' | 'pages' | 'parts';

export class Packer {
  readonly #uploader: Uploader;
  readonly #open = new Map<Kind, PackBuilder>();

  constructor(uploader: Uploader) {
    this.#uploader = uploader;
  }

  /** @returns the block's chunks */
  async add(block: Block, kind: Kind): Promise<Chunk[]> {
    // Keep packs of manifest parts small: the cache downloads them completely, which must fit into a short
    // background run.
    const bytesMax = kind === 'parts' ? FIRST_PACK_BYTES : this.#uploader.windowBytes;
    let pack = this.#open.get(kind);
    if (!pack?.hasRoomFor(block, bytesMax)) {
      if (pack !== undefined) await this.#uploader.start(pack, kind === 'parts');
      pack = this.#uploader.newPack();
      this.#open.set(kind, pack);
    }
    return pack.add(block);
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
