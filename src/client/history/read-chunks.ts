/** Downloads chunks with few requests and little memory, and verifies each. */
import { equalBytes } from '#protocol/base';
import { inBackground, mapConcurrently } from './concurrency.ts';
import { type ObjectCipher, roundUp } from './format/cipher.ts';
import type { Epoch, Keyring } from './format/epoch.ts';
import type { ItemChunk } from './format/manifest.ts';
import { free } from './memory.ts';
import { unlessRefused } from './primitives.ts';
import type { Session } from './session.ts';
import type { ByteRange } from './storage/storage.ts';

/** Downloaded ranges begin and end at multiples of this. (Attack: an exact range reveals a photo's size.) */
const ALIGNMENT = 16 << 10;
/** How many bytes are downloaded together, while the previous window is processed. */
export const WINDOW_BYTES = 2 << 20;
/**
 * The most chunks in a window. Each chunk has objects that live as long as its window, and so burden the
 * garbage collector.
 */
const WINDOW_CHUNKS = 256;

export const alignDown = (offset: number): number => offset - (offset % ALIGNMENT);

export type ReadChunk =
  | { readonly chunk: ItemChunk; readonly content: Uint8Array }
  | { readonly chunk: ItemChunk; readonly content?: undefined; readonly why: string };

/** The byte range of a pack that one request downloads. */
interface Span {
  readonly pack: string;
  readonly start: number;
  end: number;
  /** How many of the span's chunks are yet to be decrypted. */
  unread: number;
  bytes?: Uint8Array | undefined;
  cipher?: ObjectCipher;
}

interface Window {
  readonly chunks: readonly ItemChunk[];
  readonly spans: ReadonlyMap<ItemChunk, Span>;
}

/**
 * Downloads and verifies chunks. It yields one result for each, in order, and the caller owns the content.
 * @param hashesAll checks the hash even where the tag authenticates a chunk. That finds faults of the device
 *   that wrote it.
 */
export async function* readChunks(
  session: Session,
  keys: Keyring,
  wanted: Iterator<ItemChunk>,
  { hashesAll = false, get = (pack: string, range: ByteRange) => session.get('packs', pack, range) } = {},
): AsyncGenerator<ReadChunk> {
  let window = await download(get, takeWindow(wanted));
  let opening: Promise<ReadChunk>[] = [];
  while (window.chunks.length > 0) {
    const next = inBackground(download(get, takeWindow(wanted)));
    const { spans } = window;
    const openAndRelease = async (chunk: ItemChunk): Promise<ReadChunk> => {
      const span = spans.get(chunk) as Span;
      const read = await open(session, keys, chunk, span, hashesAll);
      span.unread -= 1;
      if (span.unread === 0) session.release(span.bytes);
      return read;
    };
    for (const group of groupsOf(window.chunks)) {
      // Start decrypting this group before yielding the previous one, so that other threads have work meanwhile.
      const earlier = opening;
      opening = group.map((chunk) => inBackground(openAndRelease(chunk)));
      for (const read of earlier) yield read;
    }
    // Yield the last group now unless the next window has arrived, because that download may be slow, or fail.
    const isNextThere = await Promise.race([next, opening[0]]).then(
      (first) => first && 'spans' in first,
      () => false,
    );
    if (!isNextThere) for (const read of opening.splice(0)) yield read;
    window = await next;
  }
  for (const read of opening) yield read;
}

/** Groups the chunks that are opened at once, so that a platform can use several cores. */
function* groupsOf(chunks: readonly ItemChunk[]): Generator<ItemChunk[]> {
  let group: ItemChunk[] = [];
  let bytes = 0;
  for (const chunk of chunks) {
    group.push(chunk);
    bytes += chunk.plainBytes;
    if (bytes < WINDOW_BYTES / 2) continue;
    yield group;
    group = [];
    bytes = 0;
  }
  if (group.length > 0) yield group;
}

function takeWindow(wanted: Iterator<ItemChunk>): ItemChunk[] {
  const chunks: ItemChunk[] = [];
  for (let bytes = 0; bytes < WINDOW_BYTES && chunks.length < WINDOW_CHUNKS;) {
    const step = wanted.next();
    if (step.done) break;
    chunks.push(step.value);
    bytes += step.value.length;
  }
  return chunks;
}

async function download(
  get: (pack: string, range: ByteRange) => Promise<Uint8Array | undefined>,
  chunks: readonly ItemChunk[],
): Promise<Window> {
  const spans = new Map<ItemChunk, Span>();
  const lastInPack = new Map<string, Span>();
  for (const chunk of [...chunks].sort((first, other) => first.offset - other.offset)) {
    const { pack, offset, length } = chunk;
    const start = alignDown(offset);
    const last = lastInPack.get(pack);
    // Merge ranges across a small gap, which costs less than another request.
    const span =
      last !== undefined && start <= last.end + ALIGNMENT ? last : { pack, start, end: start, unread: 0 };
    span.end = Math.max(span.end, roundUp(offset + length, ALIGNMENT));
    span.unread += 1;
    lastInPack.set(pack, span);
    spans.set(chunk, span);
  }
  await mapConcurrently([...new Set(spans.values())], async (span) => {
    span.bytes = await get(span.pack, { offset: span.start, length: span.end - span.start });
  });
  return { chunks, spans };
}

async function open(
  session: Session,
  keys: Keyring,
  chunk: ItemChunk,
  span: Span,
  hashesAll: boolean,
): Promise<ReadChunk> {
  const { pack, offset, length } = chunk;
  const epoch = keys.epochOf(pack);
  if (span.bytes === undefined) return { chunk, why: `packs/${pack} is missing` };
  if (epoch === undefined) return { chunk, why: `packs/${pack} has an unknown key` };
  span.cipher ??= session.cipher(epoch, 'packs', pack);
  const at = offset - span.start;
  const stored = await span.cipher.open(offset, span.bytes.subarray(at, at + length));
  // Under the current key the tag is enough: whoever can forge it could also forge the manifest with its
  // hashes.
  const isAuthenticated = keys.isCurrent(pack) && stored?.length === chunk.plainBytes;
  if (isAuthenticated && !hashesAll) return { chunk, content: stored };
  const content = stored && (await decompress(session, stored, chunk.plainBytes));
  if (content !== undefined && (await isContentOf(session, epoch, chunk, content))) return { chunk, content };
  return { chunk, why: `packs/${pack} is damaged` };
}

async function decompress(
  session: Session,
  stored: Uint8Array,
  plainBytes: number,
): Promise<Uint8Array | undefined> {
  if (stored.length >= plainBytes) return stored;
  const content = await unlessRefused(() => session.setup.primitives.inflate(stored, plainBytes));
  free(stored);
  return content;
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
