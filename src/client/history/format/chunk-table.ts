/**
 * Provides `ChunkTable`, which lists chunks, and `ChunkIndex`, which finds them. Rows stay in their binary
 * form: as objects they would take five times the memory.
 */
import { systemRandom } from '#protocol/base';

const HASH_BYTES = 32;
export const ROW_BYTES = HASH_BYTES + 12;
const PAGE_ROWS = 1024;
const PAGE_BYTES = PAGE_ROWS * ROW_BYTES;

/** The most chunks in a block. */
export const BLOCK_CHUNKS_MAX = 32;
/** A row's offset and length have 24 bits each. The byte above each says how the chunk lies in its block. */
const LOW_BITS = 0xff_ffff;
const ZSTD_BIT = 0x80;

/** Where a chunk is stored. A block is the unit of compression and encryption, and has one or more chunks. */
export interface Place {
  readonly pack: string;
  /** Where the block begins in the pack. */
  readonly offset: number;
  /** The block's stored length, including the tag. */
  readonly length: number;
  /** How many chunks the block has. They all have the same size. */
  readonly count: number;
  /** Which of them this is, from 0. */
  readonly position: number;
  /** Whether the block is compressed with Zstandard. Otherwise it has DEFLATE, if it is shorter than its content. */
  readonly isZstd: boolean;
}

/** Tells whether a chunk is stored in a way that releases before 0.10 cannot read. */
export const needsBlockFormat = ({ count, isZstd }: Place): boolean => count > 1 || isZstd;

/** Returns a string that is the same for the chunks of one block. */
export const blockIdOf = ({ pack, offset, length, count, isZstd }: Place): string =>
  `${pack} ${offset} ${length} ${count} ${isZstd}`;

/** Returns a chunk's share of its block's stored length. */
export const storedBytesOf = ({ length, count }: Place): number => length / count;

export interface Chunk extends Place {
  /** The keyed hash of the chunk's content, under the epoch of its pack. */
  readonly hash: Uint8Array;
}

export type FindChunk = (hash: Uint8Array) => Chunk | undefined;

/** Consecutive chunks of an item. Each is given by its content, or by its place in the storage. */
export interface Slice {
  readonly chunks: readonly (Uint8Array | Chunk)[];
  /** The size of their content. */
  readonly bytes: number;
}

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns where a row begins in its page. */
const startOf = (row: number): number => (row % PAGE_ROWS) * ROW_BYTES;

export class ChunkTable {
  readonly packs: string[] = [];
  readonly #packNumbers = new Map<string, number>();
  readonly #pages: DataView[] = [];
  /** For each pack, the first row that names it. */
  readonly #firstRows: number[] = [];
  length = 0;

  /** Wraps stored rows without copying them. Nothing can be added to the result. */
  static over(rows: Uint8Array, packs: readonly string[]): ChunkTable {
    const table = new ChunkTable();
    for (const pack of packs) table.packs.push(pack);
    for (let at = 0; at < rows.length; at += PAGE_BYTES)
      table.#pages.push(viewOf(rows.subarray(at, at + PAGE_BYTES)));
    table.length = rows.length / ROW_BYTES;
    return table;
  }

  get(row: number): Chunk {
    const { buffer, byteOffset } = this.#pageOf(row);
    const { pack, offset, length, count, position, isZstd } = this.placeOf(row);
    const hash = new Uint8Array(buffer, byteOffset + startOf(row), HASH_BYTES);
    return { hash, pack, offset, length, count, position, isZstd };
  }

  /**
   * Returns a row without its hash, which is several times faster than `get`. `pack` is empty if the row names
   * none of the table's packs.
   */
  placeOf(row: number): Place {
    const page = this.#pageOf(row);
    const at = startOf(row) + HASH_BYTES;
    const layout = page.getUint8(at + 8);
    return {
      pack: this.packs[page.getUint32(at)] ?? '',
      offset: page.getUint32(at + 4) & LOW_BITS,
      length: page.getUint32(at + 8) & LOW_BITS,
      count: (layout & ~ZSTD_BIT) + 1,
      position: page.getUint8(at + 4),
      isZstd: layout >= ZSTD_BIT,
    };
  }

  hasHash(row: number, hash: Uint8Array): boolean {
    const page = this.#pageOf(row);
    const start = startOf(row);
    for (let at = 0; at < HASH_BYTES; at += 1) if (page.getUint8(start + at) !== hash[at]) return false;
    return true;
  }

  /**
   * Appends a chunk.
   * @returns its row
   */
  add({ hash, pack, offset, length, count, position, isZstd }: Chunk): number {
    const start = startOf(this.length);
    if (start === 0) this.#pages.push(new DataView(new ArrayBuffer(PAGE_BYTES)));
    const page = this.#pageOf(this.length);
    for (let at = 0; at < HASH_BYTES; at += 1) page.setUint8(start + at, hash[at] as number);
    page.setUint32(start + HASH_BYTES, this.#packNumbers.get(pack) ?? this.#addPack(pack));
    page.setUint32(start + HASH_BYTES + 4, offset);
    page.setUint8(start + HASH_BYTES + 4, position);
    page.setUint32(start + HASH_BYTES + 8, length);
    page.setUint8(start + HASH_BYTES + 8, (isZstd ? ZSTD_BIT : 0) + count - 1);
    return this.length++;
  }

  /** Removes all rows from index `length` on. */
  truncate(length: number): void {
    this.length = length;
    this.#pages.length = Math.ceil(length / PAGE_ROWS);
    while ((this.#firstRows[this.packs.length - 1] ?? -1) >= length)
      this.#packNumbers.delete(this.packs.pop() as string);
    this.#firstRows.length = this.packs.length;
  }

  /** Replaces pack ids. Nothing can be added to the table afterwards. */
  renamePacks(names: ReadonlyMap<string, string>): void {
    for (const [at, pack] of this.packs.entries()) this.packs[at] = names.get(pack) ?? pack;
  }

  /** Returns how many bytes the chunks take in each pack, including their rows in its index. */
  bytesByPack(): Map<string, number> {
    const bytes = new Map<string, number>();
    for (let row = 0; row < this.length; row += 1) {
      const place = this.placeOf(row);
      bytes.set(place.pack, (bytes.get(place.pack) ?? 0) + storedBytesOf(place) + ROW_BYTES);
    }
    return bytes;
  }

  every(holds: (place: Place) => boolean): boolean {
    for (let row = 0; row < this.length; row += 1) if (!holds(this.placeOf(row))) return false;
    return true;
  }

  /** Returns the rows in their stored form. */
  encode(): Uint8Array[] {
    return this.#pages.map(({ buffer, byteOffset }, page) => {
      const rows = Math.min(PAGE_ROWS, this.length - page * PAGE_ROWS);
      return new Uint8Array(buffer, byteOffset, rows * ROW_BYTES);
    });
  }

  #pageOf(row: number): DataView {
    return this.#pages[Math.floor(row / PAGE_ROWS)] as DataView;
  }

  /** @returns the pack's index in `packs` */
  #addPack(pack: string): number {
    this.#packNumbers.set(pack, this.packs.length);
    this.#firstRows.push(this.length);
    return this.packs.push(pack) - 1;
  }
}

/** Finds chosen rows of a table by their hash: a hash table with linear probing. */
export class ChunkIndex {
  readonly table: ChunkTable;
  /** Random factors of the hash function, so that whoever wrote a manifest cannot make its rows collide. */
  readonly #factors = new Uint32Array(systemRandom(4 * HASH_BYTES).buffer);
  /** Each slot holds a row number plus one, or zero if it is free. */
  #slots: Uint32Array;
  #count = 0;

  constructor(table = new ChunkTable()) {
    this.table = table;
    this.#slots = new Uint32Array(2 ** Math.ceil(Math.log2(2 * table.length + 16)));
  }

  find(hash: Uint8Array): Chunk | undefined {
    const row = this.#count === 0 ? -1 : this.rowOf(hash);
    return row < 0 ? undefined : this.table.get(row);
  }

  /**
   * Returns the row of the chunk with this hash.
   * @returns -1 if there is none
   */
  rowOf(hash: Uint8Array): number {
    return (this.#slots[this.#slotOf(hash)] ?? 0) - 1;
  }

  /** Adds a chunk to the table, and makes it findable. */
  add(chunk: Chunk): void {
    this.include(this.table.add(chunk));
  }

  include(row: number): void {
    this.#count += 1;
    if (2 * this.#count > this.#slots.length) {
      const entries = this.#slots;
      this.#slots = new Uint32Array(2 * entries.length);
      for (const entry of entries) if (entry > 0) this.#place(entry - 1);
    }
    this.#place(row);
  }

  #place(row: number): void {
    this.#slots[this.#slotOf(this.table.get(row).hash)] = row + 1;
  }

  #slotOf(hash: Uint8Array): number {
    let sum = 0;
    for (let at = 0; at < HASH_BYTES; at += 1)
      sum = (sum + Math.imul(hash[at] as number, this.#factors[at] as number)) | 0;
    const mask = this.#slots.length - 1;
    for (let slot = sum >>> Math.clz32(mask); ; slot = (slot + 1) & mask) {
      const entry = this.#slots[slot];
      if (!entry || this.table.hasHash(entry - 1, hash)) return slot;
    }
  }
}
