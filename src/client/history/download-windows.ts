/** Divides the chunks that a reader wants into windows, and downloads the blocks of a window with few requests. */
import { mapConcurrently } from './concurrency.ts';
import { blockIdOf } from './format/chunk-table.ts';
import { type ObjectCipher, roundUp } from './format/cipher.ts';
import type { ItemChunk } from './format/manifest.ts';
import type { ByteRange } from './storage/storage.ts';

/** Downloaded ranges begin and end at multiples of this. (Attack: an exact range reveals a photo's size.) */
const ALIGNMENT = 16 << 10;
/** How many stored bytes are downloaded together. */
export const WINDOW_BYTES = 2 << 20;
/**
 * The other limits of a window. Each chunk has objects that live as long as its window, and so burden the garbage
 * collector. So does the content of a block with several chunks.
 */
const WINDOW_MAX = { blocks: 256, chunks: 1024, joinedChunks: 768 };

export const alignDown = (offset: number): number => offset - (offset % ALIGNMENT);

export type GetRange = (pack: string, range: ByteRange) => Promise<Uint8Array | undefined>;

/** The byte range of a pack that one request downloads. */
export interface Span {
  readonly pack: string;
  readonly start: number;
  end: number;
  /** How many of the span's blocks are yet to be decrypted. */
  unread: number;
  bytes?: Uint8Array | undefined;
  cipher?: ObjectCipher;
}

export interface WantedChunk {
  readonly chunk: ItemChunk;
  /** The first wanted chunk of the same block, which stands for that block. */
  readonly block: ItemChunk;
}

export interface Window {
  readonly chunks: readonly WantedChunk[];
  readonly spans: ReadonlyMap<ItemChunk, Span>;
}

export function* windowsOf(wanted: Iterable<ItemChunk>): Generator<WantedChunk[], undefined> {
  let chunks: WantedChunk[] = [];
  let size = { bytes: 0, blocks: 0, joinedChunks: 0 };
  const joined = new Map<string, ItemChunk>();
  for (const chunk of wanted) {
    const id = chunk.count > 1 ? `${blockIdOf(chunk)} ${chunk.plainBytes}` : '';
    const hasRoomForBlock =
      size.bytes < WINDOW_BYTES &&
      size.blocks < WINDOW_MAX.blocks &&
      size.joinedChunks < WINDOW_MAX.joinedChunks;
    if (chunks.length === WINDOW_MAX.chunks || !(hasRoomForBlock || joined.has(id))) {
      yield chunks;
      chunks = [];
      size = { bytes: 0, blocks: 0, joinedChunks: 0 };
      joined.clear();
    }
    const block = joined.get(id) ?? chunk;
    chunks.push({ chunk, block });
    if (block !== chunk) continue;
    size.bytes += chunk.length;
    size.blocks += 1;
    if (chunk.count === 1) continue;
    size.joinedChunks += chunk.count;
    joined.set(id, chunk);
  }
  if (chunks.length > 0) yield chunks;
}

export async function download(get: GetRange, chunks: readonly WantedChunk[]): Promise<Window> {
  const spans = new Map<ItemChunk, Span>();
  const lastInPack = new Map<string, Span>();
  const blocks = [...new Set(chunks.map(({ block }) => block))];
  for (const block of blocks.sort((first, other) => first.offset - other.offset)) {
    const { pack, offset, length } = block;
    const start = alignDown(offset);
    const last = lastInPack.get(pack);
    // Merge ranges across a small gap, which costs less than another request.
    const span =
      last !== undefined && start <= last.end + ALIGNMENT ? last : { pack, start, end: start, unread: 0 };
    span.end = Math.max(span.end, roundUp(offset + length, ALIGNMENT));
    span.unread += 1;
    lastInPack.set(pack, span);
    spans.set(block, span);
  }
  await mapConcurrently([...new Set(spans.values())], async (span) => {
    span.bytes = await get(span.pack, { offset: span.start, length: span.end - span.start });
  });
  return { chunks, spans };
}
