/** Finds what a backup need not read or upload, because the storage has it. */
import { type Catalogue, isRecent } from '../catalogue.ts';
import { mapConcurrently } from '../concurrency.ts';
import { type Chunk, ChunkIndex, ChunkTable } from '../format/chunk-table.ts';
import type { Epoch } from '../format/epoch.ts';
import type { Manifest } from '../format/manifest.ts';
import { chunksInPack, loosePacks } from '../loose-packs.ts';
import { ManifestReader, type WholeManifest } from '../manifest-reader.ts';
import { type Session, unlessDamaged } from '../session.ts';
import type { Base, UnmarkedRules } from '../unmarked/index.ts';
import { sparsePacks } from './compaction.ts';

/** If checkpoints name this much of a pack, the rest is taken for padding. */
const KNOWN_PART = 7 / 8;

export interface Reusable {
  /** The manifests that were read, by their ids. */
  readonly bases: ReadonlyMap<string, Manifest>;
  /** The one that the new manifest will be most like. */
  readonly base: Manifest | undefined;
  /** The manifests whose versions of items are believed, the most trusted first. */
  readonly versions: readonly Manifest[];
  /** The earlier epochs in which `find` may have chunks. */
  readonly earlier: readonly Epoch[];
  /** Whether `find` leaves out chunks of these manifests. */
  readonly hasUnusable: boolean;
  /** The packs that this backup moves out of. */
  readonly sparse: ReadonlySet<string>;
  /** The recent packs that no base names. */
  readonly unfinishedPacks: readonly string[];
  find(hash: Uint8Array): Chunk | undefined;
  /** Where to look for the last copy of an unreadable item, in this order. */
  lastCopies(): readonly Manifest[];
}

interface BaseWithParts extends Base {
  readonly manifest: WholeManifest;
  readonly isSource: boolean;
}

const tablesOf = ({ chunks, parts }: WholeManifest): ChunkTable[] => (parts ? [chunks, parts] : [chunks]);

/** @param unfinished what earlier tries have stored under the current key */
export async function findReusable(
  session: Session,
  catalogue: Catalogue,
  unfinished: Manifest,
  unmarked: UnmarkedRules,
): Promise<Reusable> {
  const { keys, inventory } = catalogue;
  const reader = new ManifestReader(session, catalogue, () => true);
  const sources = await unmarked.sourcesIn(catalogue);
  const bases = await readBases(session, catalogue, reader, sources.ids);
  const tables = bases.flatMap(({ manifest }) => tablesOf(manifest));
  const named = new Set(tables.flatMap(({ packs }) => packs));
  const others = loosePacks(catalogue, named);
  const unfinishedPacks = others.filter((pack) => isRecent(catalogue, pack));
  const loose = await readIndexes(
    session,
    catalogue,
    bases.some(({ isWhole }) => isWhole) ? unfinishedPacks : others,
    unfinished,
  );

  const base = bases[0]?.manifest;
  const sparse = await choosePacksToCompact(session, catalogue, base);
  const isReusable = (chunk: Chunk): boolean =>
    inventory.isUsable(chunk) &&
    !sparse.has(chunk.pack) &&
    !reader.damagedPacks.has(chunk.pack) &&
    keys.epochOf(chunk.pack) !== undefined;
  // A restore trusts the tags of the current key. (Attack: a thief's row gives such a chunk the hash of another.)
  const mayBeForged = new Set(
    bases.flatMap(({ manifest, isBelieved }) => (isBelieved ? [] : tablesOf(manifest))),
  );
  let hasUnusable = false;
  const indexes = [...tables, unfinished.chunks, loose].map((table) => {
    const index = new ChunkIndex(table);
    for (let row = 0; row < table.length; row += 1) {
      const chunk = table.get(row);
      if (isReusable(chunk) && !(mayBeForged.has(table) && keys.isCurrent(chunk.pack))) index.include(row);
      else hasUnusable = true;
    }
    return index;
  });
  const epochs = new Set([...named].map((pack) => keys.epochOf(pack)));
  const believed = bases.filter(({ isBelieved }) => isBelieved);
  let lastCopies: readonly Manifest[] | undefined;
  return {
    bases: new Map(bases.filter(({ isWhole }) => isWhole).map(({ id, manifest }) => [id, manifest])),
    base,
    versions: [...believed.map(({ manifest }) => manifest), unfinished],
    earlier: keys.epochs.slice(1).filter((epoch) => epochs.has(epoch)),
    hasUnusable,
    sparse,
    unfinishedPacks,
    find: (hash) => indexes.reduce<Chunk | undefined>((found, index) => found ?? index.find(hash), undefined),
    lastCopies() {
      // It takes memory for each restored item, and most backups can read all items.
      lastCopies ??= sources.lastCopiesIn(bases);
      return lastCopies;
    },
  };
}

/** Reads the device's sources, the newest trusted manifest that opens, and the default. */
async function readBases(
  session: Session,
  catalogue: Catalogue,
  reader: ManifestReader,
  sources: readonly string[],
): Promise<BaseWithParts[]> {
  const { own } = await session.setup.state.read();
  const bases: BaseWithParts[] = [];
  for (const entry of catalogue.entries) {
    const { id, status, record } = entry;
    const isOwn = record?.digest === own;
    const isSource = isOwn || sources.includes(id);
    if (status !== 'ok' || !(bases.length === 0 || isSource || id === catalogue.ancestry.defaultId)) continue;
    const manifest = await reader.read(entry, true).catch(unlessDamaged);
    if (manifest === undefined) continue;
    // Attack: just after a rotation, the thief stores other content under the names and versions of real items.
    bases.push({
      id,
      manifest,
      isWhole: manifest.items.size === record?.content.items,
      isOwn,
      isSource,
      isBelieved: isOwn || catalogue.keys.isCurrent(id),
    });
  }
  return [...bases.filter(({ isSource }) => isSource), ...bases.filter(({ isSource }) => !isSource)];
}

/** If the last try did not finish, compaction may be what took its time or its room. */
async function choosePacksToCompact(
  { setup }: Session,
  { inventory }: Catalogue,
  base: WholeManifest | undefined,
): Promise<ReadonlySet<string>> {
  if (base === undefined || (await setup.activity.read()).isCompacting) return new Set();
  const sparse = new Set(tablesOf(base).flatMap((table) => [...sparsePacks(table, inventory.packs)]));
  await setup.activity.update(() => ({ isCompacting: sparse.size > 0 }));
  return sparse;
}

async function readIndexes(
  session: Session,
  catalogue: Catalogue,
  packs: readonly string[],
  unfinished: Manifest,
): Promise<ChunkTable> {
  const knownBytes = unfinished.chunks.bytesByPack();
  const hasMore = (pack: string): boolean =>
    (knownBytes.get(pack) ?? 0) < KNOWN_PART * (catalogue.inventory.packs.get(pack) ?? 0);
  const all = new ChunkTable();
  await mapConcurrently(packs.filter(hasMore), async (id) => {
    for (const chunk of await chunksInPack(session, catalogue, id)) all.add(chunk);
  });
  return all;
}
