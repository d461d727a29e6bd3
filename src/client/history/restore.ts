/**
 * Hands the items of a snapshot to the app. Adjacent items share requests, and damage fails only the item
 * that it affects.
 */
import { assert, concatBytes, fail } from '#protocol/base';
import { mapConcurrently } from './concurrency.ts';
import { WINDOW_BYTES } from './download-windows.ts';
import type { Keyring } from './format/epoch.ts';
import { chunkBytesOf, chunksOf, type ItemChunk, type Manifest, type StoredItem } from './format/manifest.ts';
import { type ReadChunk, readChunks } from './read-chunks.ts';
import type { Session } from './session.ts';
import type { FailedItem, ItemInfo } from './types.ts';

const BATCHES_AT_ONCE = 4;
/** The small chunks of a database reach the app in pieces of up to this size. */
const PIECE_BYTES = 256 << 10;

/**
 * Receives the content of an item. Iterating the pieces throws if the item is damaged, so keep the content
 * only after the last piece.
 */
export type ItemWriter = (item: ItemInfo, pieces: AsyncIterable<Uint8Array>) => Promise<unknown>;

/** An item to restore, and the byte offset at which to start. */
export interface Wanted {
  readonly item: StoredItem;
  readonly offset: number;
}

export function describeItem({ name, version, bytes, modifiedMs }: StoredItem): ItemInfo {
  return modifiedMs === undefined ? { name, version, bytes } : { name, version, bytes, modifiedMs };
}

/** Reads the chunks of one item from a stream that may continue with other items. */
export class ItemReader {
  /** True once all chunks of the item were read, so that the stream is positioned at the next item. */
  isComplete = false;
  /** How many bytes the reader has yielded. */
  bytes = 0;
  damage: string | undefined;
  /** Why the stream broke, if it did. */
  error: unknown;

  async *pieces(
    session: Session,
    stream: AsyncIterator<ReadChunk>,
    { item, offset }: Wanted,
  ): AsyncGenerator<Uint8Array> {
    const size = chunkBytesOf(item.inPlace);
    const gathered: Uint8Array[] = [];
    let isShared = false;
    try {
      for (let at = offset - (offset % size); at < item.bytes; at += size) {
        const { done, value } = await stream.next();
        assert(!done, 'the stream has all chunks of the item');
        if (value.content === undefined) {
          this.damage = value.why;
          fail('storage-unfaithful', `${JSON.stringify(item.name)} cannot be restored: ${value.why}`);
        }
        gathered.push(value.content.subarray(Math.max(0, offset - at)));
        isShared ||= value.chunk.count > 1;
        if ((at + size) % PIECE_BYTES !== 0 && at + size < item.bytes) continue;
        // Copy a chunk that shares its memory with others, because the app may change or transfer its pieces.
        const piece =
          isShared || gathered.length > 1 ? concatBytes(...gathered) : (gathered[0] as Uint8Array);
        gathered.length = 0;
        isShared = false;
        this.bytes += piece.length;
        session.advance('bytes', piece.length);
        yield piece;
      }
    } catch (error) {
      this.error = error;
      throw error;
    }
    this.isComplete = true;
  }
}

function batchesOf(all: readonly Wanted[]): Wanted[][] {
  const batches: Wanted[][] = [];
  let bytes = 0;
  for (const wanted of all) {
    if (batches.length === 0 || bytes >= WINDOW_BYTES) {
      batches.push([]);
      bytes = 0;
    }
    batches[batches.length - 1]?.push(wanted);
    bytes += wanted.item.bytes - wanted.offset;
  }
  return batches;
}

function* chunksOfAll(manifest: Manifest, all: readonly Wanted[]): Generator<ItemChunk> {
  for (const { item, offset } of all) yield* chunksOf(manifest, item, offset);
}

export async function restoreItems(
  session: Session,
  keys: Keyring,
  manifest: Manifest,
  all: readonly Wanted[],
  write: ItemWriter,
  { hashesAll }: { readonly hashesAll: boolean },
): Promise<FailedItem[]> {
  const restoreBatch = async (batch: readonly Wanted[]): Promise<FailedItem[]> => {
    const failed: FailedItem[] = [];
    let stream: AsyncIterator<ReadChunk> | undefined;
    for (const [at, wanted] of batch.entries()) {
      stream ??= readChunks(session, keys, chunksOfAll(manifest, batch.slice(at)), { hashesAll });
      const reader = new ItemReader();
      try {
        await write(describeItem(wanted.item), reader.pieces(session, stream, wanted));
      } catch (error) {
        if (reader.error === undefined) throw error;
      }
      // Take the outcome from the reader, because the app may have wrapped or swallowed its error.
      if (reader.damage !== undefined) failed.push({ name: wanted.item.name, why: reader.damage });
      else if (reader.error !== undefined) throw reader.error;
      // The app may still hold the pieces, so the next item must not share their stream.
      if (!reader.isComplete) stream = undefined;
      session.progress.totalBytes -= wanted.item.bytes - wanted.offset - reader.bytes;
      session.advance('done', 1);
    }
    return failed;
  };
  session.expectBytes(all.reduce((sum, { item, offset }) => sum + item.bytes - offset, 0));
  session.advance('total', all.length);
  return (await mapConcurrently(batchesOf(all), restoreBatch, BATCHES_AT_ONCE)).flat();
}
