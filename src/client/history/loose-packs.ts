/** Reads packs without a manifest: those of a backup that was cut, or of a snapshot whose manifest is damaged. */
import type { Catalogue } from './catalogue.ts';
import type { Chunk } from './format/chunk-table.ts';
import { readPackIndex } from './format/pack.ts';
import { free } from './memory.ts';
import { alignDown } from './read-chunks.ts';
import type { Session } from './session.ts';

/** Never gives packs of an earlier key: a thief can have written them. @param named the packs of some manifests */
export const loosePacks = ({ keys, inventory }: Catalogue, named: ReadonlySet<string>): string[] =>
  [...inventory.packs.keys()].filter((pack) => keys.isCurrent(pack) && !named.has(pack));

/** @returns none if the pack's index is damaged */
export async function chunksInPack(
  session: Session,
  { keys, inventory }: Catalogue,
  id: string,
): Promise<Chunk[]> {
  const bytes = inventory.packs.get(id) ?? 0;
  const readFrom = async (from: number): Promise<Uint8Array> => {
    const offset = alignDown(from);
    const tail = await session.get('packs', id, { offset, length: bytes - offset });
    return tail?.subarray(from - offset) ?? new Uint8Array();
  };
  const index = await readPackIndex({ id, bytes }, session.cipher(keys.current, 'packs', id), readFrom);
  return index === undefined ? [] : Array.from({ length: index.length }, (_, row) => index.get(row));
}

/** Whether a backup could take a chunk from this pack that does not open. */
export async function offersDamage(
  session: Session,
  catalogue: Catalogue,
  id: string,
  isVerified: (chunk: Chunk) => boolean,
): Promise<boolean> {
  const chunks = await chunksInPack(session, catalogue, id);
  // Even without an index, a checkpoint may name its chunks.
  if (chunks.length === 0) return true;
  if (chunks.every(isVerified)) return false;
  const cipher = session.cipher(catalogue.keys.current, 'packs', id);
  const whole = await session.get('packs', id, { offset: 0, length: catalogue.inventory.packs.get(id) ?? 0 });
  for (const { offset, length } of chunks) {
    const content = whole && (await cipher.open(offset, whole.subarray(offset, offset + length)));
    if (content === undefined) return true;
    free(content);
  }
  session.release(whole);
  return false;
}
