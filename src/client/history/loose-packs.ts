/**
 * Reads packs without a manifest: those of an interrupted backup, or of a snapshot whose manifest is damaged.
 */

import { concatBytes } from '#protocol/base';
import { cacheNameOf } from './cache.ts';
import type { Catalogue } from './catalogue.ts';
import { alignDown } from './download-windows.ts';
import { type Chunk, ChunkTable } from './format/chunk-table.ts';
import { ObjectCipher } from './format/cipher.ts';
import { PACK_BYTES, readPackIndex } from './format/pack.ts';
import { free } from './memory.ts';
import type { Session } from './session.ts';
import type { ByteRange } from './storage/storage.ts';

/**
 * Lists the packs that no known manifest names. It omits packs of earlier keys, because a thief may have
 * written them.
 * @param named the packs that the known manifests name
 */
export const loosePacks = ({ keys, inventory }: Catalogue, named: ReadonlySet<string>): string[] =>
  [...inventory.packs.keys()].filter((pack) => keys.isCurrent(pack) && !named.has(pack));

const chunksIn = (index = new ChunkTable()): Chunk[] =>
  Array.from({ length: index.length }, (_, row) => index.get(row));

/**
 * Lists the chunks in a pack's index, or none if that is damaged. Indexes are cached, because a backup in
 * short background runs would otherwise spend them on downloading ever more indexes.
 */
export async function chunksInPack(session: Session, catalogue: Catalogue, id: string): Promise<Chunk[]> {
  const { cache, primitives } = session.setup;
  // Encrypt the cached index with a key of its own. A pack has only one index, so this key and nonce are
  // never used for another plaintext.
  const cipher = new ObjectCipher(primitives, catalogue.keys.current, cacheNameOf('indexes', id));
  const length = Math.min(catalogue.inventory.packs.get(id) || 1, PACK_BYTES);
  const sealed = await cache.get('indexes', id, { offset: 0, length });
  const rows = sealed && (await cipher.open(0, sealed));
  if (rows !== undefined) return chunksIn(ChunkTable.over(rows, [id]));
  // Try the cache first: it has the packs with this device's earlier manifest parts.
  const index =
    (await readIndex(session, catalogue, id, (range) => cache.get('packs', id, range))) ??
    (await readIndex(session, catalogue, id));
  if (index !== undefined)
    await cache.put('indexes', id, await cipher.seal(0, concatBytes(...index.encode())));
  return chunksIn(index);
}

function readIndex(
  session: Session,
  { keys, inventory }: Catalogue,
  id: string,
  get = (range: ByteRange) => session.get('packs', id, range),
): Promise<ChunkTable | undefined> {
  const bytes = inventory.packs.get(id) ?? 0;
  const readFrom = async (from: number): Promise<Uint8Array> => {
    const offset = alignDown(from);
    const tail = await get({ offset, length: bytes - offset });
    return tail?.subarray(from - offset) ?? new Uint8Array();
  };
  return readPackIndex({ id, bytes }, session.cipher(keys.current, 'packs', id), readFrom);
}

/** Tells whether this pack has a chunk that a backup could reuse, but that fails to decrypt. */
export async function offersDamage(
  session: Session,
  catalogue: Catalogue,
  id: string,
  isVerified: (chunk: Chunk) => boolean,
): Promise<boolean> {
  const chunks = chunksIn(await readIndex(session, catalogue, id));
  // Count an unreadable index as damage, because a checkpoint may still name the pack's chunks.
  if (chunks.length === 0) return true;
  if (chunks.every(isVerified)) return false;
  const cipher = session.cipher(catalogue.keys.current, 'packs', id);
  const whole = await session.get('packs', id, { offset: 0, length: catalogue.inventory.packs.get(id) ?? 0 });
  for (const { offset, length } of chunks.filter(({ position }) => position === 0)) {
    const content = whole && (await cipher.open(offset, whole.subarray(offset, offset + length)));
    if (content === undefined) return true;
    free(content);
  }
  session.release(whole);
  return false;
}
