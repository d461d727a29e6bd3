/** Downloads chunks with few requests and little memory, and verifies each. */
import { equalBytes } from '#protocol/base';
import { inBackground } from './concurrency.ts';
import {
  download,
  type GetRange,
  type Span,
  type WantedChunk,
  WINDOW_BYTES,
  type Window,
  windowsOf,
} from './download-windows.ts';
import type { Epoch, Keyring } from './format/epoch.ts';
import { type ItemChunk, SMALL_CHUNK_BYTES } from './format/manifest.ts';
import { free } from './memory.ts';
import { unlessRefused, zstdDecoderOf } from './primitives.ts';
import type { Session } from './session.ts';

/** How many windows are downloaded while one is processed. With two, the link stays busy between requests. */
const WINDOWS_AHEAD = 2;
/** Where a frame says that it has a checksum (RFC 8878, section 3.1.1.1.1). */
const ZSTD_CHECKSUM = { at: 4, bit: 0x04 };

export interface IntactChunk {
  readonly chunk: ItemChunk;
  readonly content: Uint8Array;
  /** The content of its whole block. The other chunks in it are not verified. */
  readonly blockContent: Uint8Array;
}

export type ReadChunk =
  IntactChunk | { readonly chunk: ItemChunk; readonly content?: undefined; readonly why: string };

type OpenedBlock =
  | {
      readonly content: Uint8Array;
      readonly epoch: Epoch;
      /** False if a faulty compressor or decoder could have changed the content unnoticed. */
      readonly isAsWritten: boolean;
    }
  | { readonly content?: undefined; readonly why: string };

interface ReadOptions {
  /** Checks the hash even where the tag authenticates a chunk. That finds faults of the device that wrote it. */
  readonly hashesAll?: boolean;
  readonly get?: GetRange;
}

/**
 * Downloads and verifies chunks. It yields one result for each, in order. The caller may free the content, but must not
 * change it, because the chunks of a block share their memory.
 */
export async function* readChunks(
  session: Session,
  keys: Keyring,
  wanted: Iterable<ItemChunk>,
  { hashesAll = false, get = (pack, range) => session.get('packs', pack, range) }: ReadOptions = {},
): AsyncGenerator<ReadChunk> {
  const windows = windowsOf(wanted);
  const downloads: Promise<Window>[] = [];
  function downloadAhead(count: number): void {
    while (downloads.length < count) {
      const chunks = windows.next().value;
      if (chunks === undefined) return;
      downloads.push(inBackground(download(get, chunks)));
    }
  }

  let opening: Promise<ReadChunk[]> | undefined;
  downloadAhead(1);
  for (let arrived = 1; downloads.length > 0; arrived += 1) {
    const window = await (downloads.shift() as Promise<Window>);
    // Begin with one download at a time, so that a short run on a slow link finishes some.
    downloadAhead(Math.min(arrived, WINDOWS_AHEAD));
    const opener = new WindowOpener(session, keys, window, hashesAll);
    for (const group of groupsOf(window.chunks)) {
      // Start decrypting this group before yielding the previous one, so that other threads have work meanwhile.
      const earlier = opening;
      opening = inBackground(Promise.all(group.map((chunk) => opener.open(chunk))));
      for (const read of (await earlier) ?? []) yield read;
    }
    // Yield the last group now unless the next window has arrived, because that download may be slow, or fail.
    const isNextThere = await Promise.race([downloads[0], opening]).then(
      (first) => first !== undefined && 'spans' in first,
      () => false,
    );
    if (isNextThere) continue;
    for (const read of (await opening) ?? []) yield read;
    opening = undefined;
  }
}

/** Groups the chunks that are opened at once, so that a platform can use several cores. */
function* groupsOf(chunks: readonly WantedChunk[]): Generator<WantedChunk[]> {
  let group: WantedChunk[] = [];
  let bytes = 0;
  for (const wanted of chunks) {
    group.push(wanted);
    bytes += wanted.chunk.plainBytes;
    if (bytes < WINDOW_BYTES / 2) continue;
    yield group;
    group = [];
    bytes = 0;
  }
  if (group.length > 0) yield group;
}

const damageIn = (pack: string): { readonly why: string } => ({ why: `packs/${pack} is damaged` });

/** Opens the chunks of a downloaded window. It decrypts and decompresses each block once. */
class WindowOpener {
  readonly #session: Session;
  readonly #keys: Keyring;
  readonly #spans: Window['spans'];
  readonly #hashesAll: boolean;
  readonly #joinedBlocks = new Map<ItemChunk, Promise<OpenedBlock>>();

  constructor(session: Session, keys: Keyring, { spans }: Window, hashesAll: boolean) {
    this.#session = session;
    this.#keys = keys;
    this.#spans = spans;
    this.#hashesAll = hashesAll;
  }

  async open({ chunk, block }: WantedChunk): Promise<ReadChunk> {
    const opening = this.#joinedBlocks.get(block) ?? this.#openAndRelease(block);
    if (block.count > 1) this.#joinedBlocks.set(block, opening);
    const opened = await opening;
    if (opened.content === undefined) return { chunk, why: opened.why };
    const { pack, position, plainBytes } = chunk;
    const content = opened.content.subarray(position * plainBytes, (position + 1) * plainBytes);
    // Under the current key the tag is enough: whoever can forge it could also forge the manifest with its hashes.
    const isAuthenticated = this.#keys.isCurrent(pack) && opened.isAsWritten && !this.#hashesAll;
    if (isAuthenticated || (await isContentOf(this.#session, opened.epoch, chunk, content)))
      return { chunk, content, blockContent: opened.content };
    return { chunk, ...damageIn(pack) };
  }

  async #openAndRelease(block: ItemChunk): Promise<OpenedBlock> {
    const span = this.#spans.get(block) as Span;
    const opened = await this.#openBlock(block, span);
    span.unread -= 1;
    if (span.unread === 0) this.#session.release(span.bytes);
    return opened;
  }

  async #openBlock(block: ItemChunk, span: Span): Promise<OpenedBlock> {
    const { pack, offset, length, count, plainBytes } = block;
    const epoch = this.#keys.epochOf(pack);
    if (span.bytes === undefined) return { why: `packs/${pack} is missing` };
    if (epoch === undefined) return { why: `packs/${pack} has an unknown key` };
    // Only small chunks share a block. (Attack: a thief's manifest makes each block inflate to 32 MiB.)
    if (count > 1 && plainBytes !== SMALL_CHUNK_BYTES) return damageIn(pack);
    span.cipher ??= this.#session.cipher(epoch, 'packs', pack);
    const at = offset - span.start;
    const stored = await span.cipher.open(offset, span.bytes.subarray(at, at + length));
    if (stored === undefined) return damageIn(pack);
    const contentBytes = count * plainBytes;
    const isCompressed = stored.length < contentBytes;
    const isAsWritten = !isCompressed || this.#verifiesChecksum(block, stored);
    const content = isCompressed ? await this.#decompress(block, stored, contentBytes) : stored;
    return content?.length === contentBytes ? { content, epoch, isAsWritten } : damageIn(pack);
  }

  /** Tells whether the block is a Zstandard frame with a checksum, and the platform's own decoder reads it. */
  #verifiesChecksum({ isZstd }: ItemChunk, stored: Uint8Array): boolean {
    const hasChecksum = ((stored[ZSTD_CHECKSUM.at] ?? 0) & ZSTD_CHECKSUM.bit) !== 0;
    return isZstd && hasChecksum && this.#session.setup.primitives.decompressZstd !== undefined;
  }

  async #decompress(
    { isZstd }: ItemChunk,
    stored: Uint8Array,
    bytes: number,
  ): Promise<Uint8Array | undefined> {
    const { primitives } = this.#session.setup;
    const decompress = isZstd ? zstdDecoderOf(primitives) : primitives.inflate;
    const content = await unlessRefused(() => decompress(stored, bytes));
    free(stored);
    return content;
  }
}

/**
 * Checks content against its chunk's size and hash. (Attack: a thief with an earlier key makes valid tags for
 * the packs of that key.)
 */
export async function isContentOf(
  session: Session,
  epoch: Epoch,
  { hash, plainBytes }: ItemChunk,
  content: Uint8Array,
): Promise<boolean> {
  return content.length === plainBytes && equalBytes(await session.hash(epoch, content), hash);
}
