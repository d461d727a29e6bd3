/** Applies the rules without marks in a prune, which must judge snapshots by their contents. */
import type { Catalogue, Entry } from '../catalogue.ts';
import type { ReadManifest } from './continuation.ts';
import { differenceOf } from './difference.ts';
import { LARGE_DATABASE_BYTES, losesMost } from './verdict.ts';

interface Manifests {
  readonly manifestOf: ReadManifest;
}

/**
 * Tells whether a later snapshot of release 0.5 descends from this one. That release recorded no lineage, so
 * the content must show it.
 * @param continued the later good snapshots, and all their ancestors
 */
export async function isContinuedInContent(
  { ancestry, entries }: Catalogue,
  entry: Entry,
  continued: ReadonlySet<string>,
  read: Manifests,
): Promise<boolean> {
  const id = ancestry.guessedSuccessors.get(entry.id);
  const successor = id && continued.has(id) && entries.find((other) => other.id === id);
  if (!successor) return false;
  const before = await read.manifestOf(entry);
  const after = await read.manifestOf(successor);
  return before === undefined || (after !== undefined && !losesMost(differenceOf(before, after)));
}

interface Survivors {
  readonly rivals: readonly Entry[];
  /** All snapshots that have not expired, newest first. */
  readonly remaining: readonly Entry[];
  isGood(entry: Entry): Promise<boolean>;
}

/**
 * Ranks the conflicting snapshots by how much data their removal would lose.
 * @returns the ids of the rivals, the most valuable first
 */
export async function rankRivals(
  catalogue: Catalogue,
  { rivals, remaining, isGood }: Survivors,
  read: Manifests,
): Promise<string[]> {
  const sized: SizedRival[] = [];
  for (const entry of rivals) {
    const next = nextOfDevice(entry, remaining);
    const sharedBytes = next && (await isGood(next)) ? await bytesInCommon(entry, next, read) : 0;
    const bytes = entry.record?.content.bytes ?? 0;
    const isNearCopy = bytes - sharedBytes < LARGE_DATABASE_BYTES;
    sized.push({ entry, bytes: isNearCopy ? bytes - sharedBytes : bytes });
  }
  return byWorth(catalogue, sized);
}

interface SizedRival {
  readonly entry: Entry;
  /**
   * The snapshot's size. If it is nearly a copy of its device's next snapshot, only the bytes that differ
   * count. Such copies are kept when the rules are unsure about a small database.
   */
  readonly bytes: number;
}

/**
 * Finds the next snapshot that the same device made.
 * @param entries the newest first
 */
function nextOfDevice(entry: Entry, entries: readonly Entry[]): Entry | undefined {
  const device = entry.record?.content.lineage?.device;
  if (device === undefined) return undefined;
  const later = entries.slice(0, entries.indexOf(entry));
  return later.filter(({ record }) => record?.content.lineage?.device === device).pop();
}

async function bytesInCommon(earlier: Entry, later: Entry, read: Manifests): Promise<number> {
  const before = await read.manifestOf(earlier);
  const after = await read.manifestOf(later);
  return before && after ? differenceOf(before, after).sharedBytes : 0;
}

/**
 * Orders conflicting snapshots by size, alternating between former defaults and the others. Many near copies
 * of one default must not push out a lost phone's only snapshot.
 */
function byWorth({ ancestry }: Catalogue, rivals: readonly SizedRival[]): string[] {
  const counts = { formerDefault: 0, other: 0, continued: rivals.length };
  const kindOf = ({ id, record }: Entry): keyof typeof counts => {
    if (record !== undefined && !ancestry.heads.includes(id)) return 'continued';
    return record?.content.lineage?.isDefault ? 'formerDefault' : 'other';
  };
  return [...rivals]
    .sort((first, second) => second.bytes - first.bytes)
    .map(({ entry }) => ({ id: entry.id, rank: counts[kindOf(entry)]++ }))
    .sort((first, second) => first.rank - second.rank)
    .map(({ id }) => id);
}
