/**
 * Chooses the packs that a backup stops using because they hold deleted data, so that a prune can delete them
 * (docs/spec/history.md, "The sweep"). Each pack belongs to one slot, and each day with a backup takes the next slot.
 */
import { type Catalogue, nextSequence } from '../catalogue.ts';
import { mapConcurrently } from '../concurrency.ts';
import { type ChunkTable, type Place, storedBytesOf } from '../format/chunk-table.ts';
import { firstRandomByteOf } from '../format/epoch.ts';
import { PACK_BYTES, readEndOfBlocks } from '../format/pack.ts';
import type { Session } from '../session.ts';

/**
 * Deleted data must be gone 30 days after `keepDays`. The seven newest snapshots stay even with a `keepDays` of one, and
 * the rest is a reserve for interrupted backups.
 */
const SLOTS = 21;

/** The work of one backup. Days are counted as in `Lineage.dayCount`. */
export interface Sweep {
  readonly packs: ReadonlySet<string>;
  /** The first day whose slot is still to be swept after this backup. */
  readonly nextDay: number;
}

export interface SweepRequest {
  /** The first day whose slot the parent snapshot has not swept. */
  readonly firstDay: number;
  readonly today: number;
  /** About how many bytes the backup may upload again. */
  readonly budgetBytes: number;
  /** The chunks of the parent snapshot. */
  readonly own: readonly ChunkTable[];
  /** The chunks of the other devices' backups. They are no deleted data, and keep their packs in the storage anyway. */
  readonly others: readonly ChunkTable[];
}

const slotOf = (pack: string): number => firstRandomByteOf(pack) % SLOTS;

/**
 * Makes the id of a new pack, in the slot that has just been swept, so that its chunks stay there for a whole round. A
 * large upload is spread over the slots before that one.
 * @param earlierBytes how much this backup has uploaded before the pack
 */
export function newPackId(catalogue: Catalogue, sweep: Sweep | undefined, earlierBytes: number): string {
  const slotsBack = 1 + (Math.floor(earlierBytes / PACK_BYTES) % SLOTS);
  const slot = sweep && ((sweep.nextDay % SLOTS) + SLOTS - slotsBack) % SLOTS;
  return catalogue.keys.current.newId(nextSequence(catalogue), slot);
}

/** The used chunks of a pack, by the offset of their block, and then by their position in it. */
type UsedChunks = Map<number, Map<number, Place>>;

function chunksIn(tables: readonly ChunkTable[], packs: readonly string[]): Map<string, UsedChunks> {
  const used = new Map<string, UsedChunks>(packs.map((pack) => [pack, new Map()]));
  for (const table of tables.filter((candidate) => candidate.packs.some((pack) => used.has(pack))))
    for (let row = 0; row < table.length; row += 1) {
      const place = table.placeOf(row);
      const blocks = used.get(place.pack);
      blocks?.set(place.offset, (blocks.get(place.offset) ?? new Map()).set(place.position, place));
    }
  return used;
}

/** @returns the length of a block if all of its chunks are used */
function lengthIfAllUsed(chunks: ReadonlyMap<number, Place> | undefined): number | undefined {
  const first = chunks?.get(0);
  return first?.count === chunks?.size ? first?.length : undefined;
}

/** Tells whether a pack has a chunk besides these. Blocks lie end to end, so only an unused last one needs a request. */
async function hasUnusedChunk(
  session: Session,
  { keys, inventory }: Catalogue,
  pack: string,
  used: UsedChunks,
): Promise<boolean> {
  let end = 0;
  for (let blocks = 0; blocks < used.size; blocks += 1) {
    const length = lengthIfAllUsed(used.get(end));
    if (length === undefined) return true;
    end += length;
  }
  const epoch = keys.epochOf(pack);
  if (epoch === undefined) return true;
  const bytes = inventory.packs.get(pack) ?? 0;
  const readFrom = async (offset: number): Promise<Uint8Array> =>
    (await session.get('packs', pack, { offset, length: bytes - offset })) ?? new Uint8Array();
  return (await readEndOfBlocks(bytes, session.cipher(epoch, 'packs', pack), readFrom)) !== end;
}

/** Takes the slots that are due, as far as the budget reaches. */
export async function planSweep(
  session: Session,
  catalogue: Catalogue,
  request: SweepRequest,
): Promise<Sweep> {
  const { today, own, others } = request;
  const packs = new Set<string>();
  let leftBytes = request.budgetBytes;
  let day = Math.min(Math.max(request.firstDay, today + 1 - SLOTS), today + 1);
  for (; day <= today; day += 1) {
    const inSlot = [...new Set(own.flatMap((table) => table.packs))].filter(
      (pack) => slotOf(pack) === day % SLOTS,
    );
    const used = [...chunksIn([...own, ...others], inSlot)];
    const hasUnused = await mapConcurrently(used, ([pack, chunks]) =>
      hasUnusedChunk(session, catalogue, pack, chunks),
    );
    for (const [pack, chunks] of used.filter((_, at) => hasUnused[at])) {
      if (leftBytes <= 0) return { packs, nextDay: day };
      packs.add(pack);
      for (const block of chunks.values())
        for (const place of block.values()) leftBytes -= storedBytesOf(place);
    }
  }
  return { packs, nextDay: day };
}
