/** Finds the items and chunks that the storage already has, so that a backup need not read or upload them. */

import { type Catalogue, isRecent } from '../catalogue.ts';
import { mapConcurrently } from '../concurrency.ts';
import type { Entry } from '../entry.ts';
import { type Chunk, ChunkIndex, ChunkTable, needsBlockFormat, type Place } from '../format/chunk-table.ts';
import type { Epoch } from '../format/epoch.ts';
import type { Manifest } from '../format/manifest.ts';
import type { Base } from '../lineage/base.ts';
import type { Descent } from '../lineage/descent.ts';
import type { LineageRules } from '../lineage/rules.ts';
import { chunksInPack, loosePacks } from '../loose-packs.ts';
import { type FullManifest, ManifestReader } from '../manifest-reader.ts';
import { type Session, unlessDamaged } from '../session.ts';
import { sparsePacks } from './compaction.ts';
import { allowsBlockFormat } from './old-releases.ts';
import type { BackupPolicy } from './policy.ts';
import { planSweep, type Sweep } from './sweep.ts';

/**
 * If checkpoints cover at least this fraction of a pack, the rest is assumed to be padding, and the pack's
 * index is not read.
 */
const KNOWN_PART = 7 / 8;
/** The most devices whose chunks a backup looks for. Each manifest takes time and memory. */
const SHARED_BASES_MAX = 4;
const ROWS_PER_TURN = 4096;

export interface Reusable {
  readonly descent: Descent;
  /** If false, the new snapshot has only chunks that releases before 0.10 can read. */
  readonly usesBlockFormat: boolean;
  /** The manifest that the new one will resemble most. */
  readonly base: Manifest | undefined;
  /** The manifests whose item versions are trusted, the most trusted first. */
  readonly versions: readonly Manifest[];
  /** The epochs of earlier backup keys whose chunks `find` may return. */
  readonly earlier: readonly Epoch[];
  /**
   * True if the manifests that were read have chunks that cannot be reused, and that `find` therefore omits.
   */
  readonly hasUnusable: boolean;
  /** The packs whose chunks this backup copies to new packs: mostly unused ones, and those of the sweep. */
  readonly sparse: ReadonlySet<string>;
  /** Set for a backup of `Backups`. */
  readonly sweep: Sweep | undefined;
  /** The recent packs that none of the read manifests names. */
  readonly unfinishedPacks: readonly string[];
  find(hash: Uint8Array): Chunk | undefined;
}

interface BaseWithParts extends Base {
  readonly manifest: FullManifest;
}

type ReadBaseWithParts = (id: string) => Promise<BaseWithParts | undefined>;

const tablesOf = ({ chunks, parts }: FullManifest): ChunkTable[] => (parts ? [chunks, parts] : [chunks]);

/**
 * Reads earlier manifests and pack indexes, and indexes the chunks that this backup can reuse.
 * @param unfinished the items that earlier attempts have stored under the current key
 */
export async function findReusable(
  session: Session,
  catalogue: Catalogue,
  unfinished: Manifest,
  rules: LineageRules,
  policy: BackupPolicy | undefined,
): Promise<Reusable> {
  const { keys, inventory } = catalogue;
  const reader = new ManifestReader(session, catalogue, () => true);
  const { own } = await session.setup.state.read();
  const read = baseReader(catalogue, reader, own);
  const descent = await rules.descentIn(catalogue, read);
  const bases = await readBases(
    catalogue,
    read,
    descent.kept,
    ({ id, record }) => record?.digest === own || descent.sources.includes(id),
  );
  const tables = bases.flatMap(({ manifest }) => tablesOf(manifest));
  const named = new Set(tables.flatMap(({ packs }) => packs));
  const others = loosePacks(catalogue, named);
  const unfinishedPacks = others.filter((pack) => isRecent(catalogue, pack));
  const loose = await readIndexes(
    session,
    catalogue,
    bases.some(({ isIntact }) => isIntact) ? unfinishedPacks : others,
    unfinished,
  );

  const base = bases[0]?.manifest;
  const { sparse, sweep } = await choosePacksToCompact(session, catalogue, bases, descent, policy);
  const usesBlockFormat = allowsBlockFormat(catalogue, session.setup.clock());
  const isReusable = (chunk: Place): boolean =>
    (usesBlockFormat || !needsBlockFormat(chunk)) &&
    inventory.isUsable(chunk) &&
    !sparse.has(chunk.pack) &&
    !reader.damagedPacks.has(chunk.pack) &&
    keys.epochOf(chunk.pack) !== undefined;
  // Never reuse a current-key chunk that only an untrusted manifest names, because a restore checks only the
  // chunk's authentication tag. (Attack: a thief's row gives such a chunk the hash of another.)
  const mayBeForged = new Set(
    bases.flatMap(({ manifest, isBelieved }) => (isBelieved ? [] : tablesOf(manifest))),
  );
  let hasUnusable = false;
  const indexes = [...tables, unfinished.chunks, loose].map((table) => new ChunkIndex(table));
  for (const index of indexes) {
    const { table } = index;
    for (let row = 0; row < table.length; row += 1) {
      if (row % ROWS_PER_TURN === 0) await policy?.yieldToEventLoop();
      const chunk = table.placeOf(row);
      if (isReusable(chunk) && !(mayBeForged.has(table) && keys.isCurrent(chunk.pack))) index.include(row);
      else hasUnusable = true;
    }
  }
  const epochs = new Set([...named].map((pack) => keys.epochOf(pack)));
  const believed = bases.filter(({ isBelieved }) => isBelieved);
  return {
    descent,
    usesBlockFormat,
    base,
    versions: [...believed.map(({ manifest }) => manifest), unfinished],
    earlier: keys.epochs.slice(1).filter((epoch) => epochs.has(epoch)),
    hasUnusable,
    sparse,
    sweep,
    unfinishedPacks,
    find: (hash) => indexes.reduce<Chunk | undefined>((found, index) => found ?? index.find(hash), undefined),
  };
}

/**
 * Turns off all reuse, for a backup that must share no pack. The last copy of an unreadable item is then
 * downloaded and stored again.
 */
export const withoutPacks = (reusable: Reusable): Reusable => ({
  ...reusable,
  versions: [],
  earlier: [],
  find: () => undefined,
});

/** Returns a function that reads the manifest of a trusted snapshot, each at most once. */
function baseReader({ entries, keys }: Catalogue, reader: ManifestReader, own: string): ReadBaseWithParts {
  const known = new Map<string, BaseWithParts | undefined>();
  async function read(id: string): Promise<BaseWithParts | undefined> {
    const entry = entries.find((other) => other.id === id && other.status === 'ok');
    const manifest = entry && (await reader.read(entry, true).catch(unlessDamaged));
    if (entry?.record === undefined || manifest === undefined) return undefined;
    const isOwn = entry.record.digest === own;
    const isIntact = manifest.items.size === entry.record.content.items;
    // Trust only this device's snapshot, or one under the current key. (Attack: just after a rotation, the
    // thief stores other content under the names and versions of real items.)
    return { id, manifest, isIntact, isBelieved: isOwn || keys.isCurrent(id) };
  }
  return async (id) => {
    if (!known.has(id)) known.set(id, await read(id));
    return known.get(id);
  };
}

/**
 * Reads the manifests that the backup can reuse. The device's sources come first. The others are the newest
 * trusted snapshot that opens, other devices' backups, and the protected or pinned snapshots.
 */
async function readBases(
  { entries, backups, claimedAncestry }: Catalogue,
  read: ReadBaseWithParts,
  kept: readonly string[],
  isSource: (entry: Entry) => boolean,
): Promise<BaseWithParts[]> {
  const sources: BaseWithParts[] = [];
  const others: BaseWithParts[] = [];
  const shared = backups.filter(({ id }) => claimedAncestry.heads.includes(id)).slice(0, SHARED_BASES_MAX);
  for (const entry of entries) {
    const isNewest = sources.length + others.length === 0;
    if (!(isNewest || isSource(entry) || shared.includes(entry) || kept.includes(entry.id))) continue;
    const base = await read(entry.id);
    if (base !== undefined) (isSource(entry) ? sources : others).push(base);
  }
  return [...sources, ...others];
}

/**
 * Chooses the packs to compact. It chooses none if the last try did not finish, because compaction may have
 * used up that try's time or storage quota.
 */
async function choosePacksToCompact(
  session: Session,
  catalogue: Catalogue,
  bases: readonly BaseWithParts[],
  { sweepDays, vanished }: Descent,
  policy: BackupPolicy | undefined,
): Promise<Pick<Reusable, 'sparse' | 'sweep'>> {
  const { activity } = session.setup;
  const mayCompact = bases.length > 0 && !(await activity.read()).isCompacting;
  const tablesIn = (chosen: readonly BaseWithParts[]): ChunkTable[] =>
    chosen.flatMap(({ manifest }) => tablesOf(manifest));
  const parentId = vanished?.parent?.id;
  const sweep =
    policy &&
    (await planSweep(session, catalogue, {
      ...sweepDays,
      budgetBytes: mayCompact ? policy.sweepBytes : 0,
      own: tablesIn(bases.filter(({ id }) => id === parentId)),
      others: tablesIn(
        bases.filter(({ id }) => id !== parentId && catalogue.backups.some((backup) => backup.id === id)),
      ),
    }));
  if (!mayCompact) return { sparse: new Set(), sweep };
  const mostlyUnused = tablesIn(bases.slice(0, 1)).flatMap((table) => [
    ...sparsePacks(table, catalogue.inventory.packs),
  ]);
  const sparse = new Set([...mostlyUnused, ...(sweep?.packs ?? [])]);
  await activity.update(() => ({ isCompacting: sparse.size > 0 }));
  return { sparse, sweep };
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
