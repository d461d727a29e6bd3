/** Implements `prune`, `delete`, `deleteHistory` and `usage` of a history. */
import { fail } from '#protocol/base';
import { type Catalogue, chooseEntry, readCatalogue, readCurrentCatalogue } from '../catalogue.ts';
import { isObjectId, isStopRecord, keyIdOf } from '../format/epoch.ts';
import { checkKeyForPrune, requireConfirmedKey } from '../key-check.ts';
import type { Folder, Listing, Session } from '../session.ts';
import { FOLDERS } from '../storage/storage.ts';
import type { Pruned, PruneOptions, Usage } from '../types.ts';
import { Collector, deleteAll, freedOf } from './collector.ts';
import { activePins } from './pins.ts';
import { chooseRemoval } from './retention.ts';

const isCount = (value: number): boolean => Math.floor(value) === value && value >= 0;

export async function prune(session: Session, options: Partial<PruneOptions> = {}): Promise<Pruned> {
  const { keep = 0, keepDays = 0, dropUnfinished = false, isOwnSetting = false } = options;
  if (!Number.isInteger(keep) || keep < 1) fail('malformed', '"keep" must be a whole number, and at least 1');
  if (!isCount(keepDays)) fail('malformed', '"keepDays" must be a whole number, or Infinity');
  await checkKeyForPrune(session);
  const catalogue = await readCurrentCatalogue(session);
  const collector = new Collector(session, catalogue);
  const pins = activePins(catalogue, keepDays, session.setup.clock());
  const removal = await chooseRemoval(catalogue, { keep, keepDays, isOwnSetting, pins }, collector);
  return collector.run(removal, dropUnfinished);
}

/** Reads the catalogue, and then has a fleet confirm the key. */
export async function readForDeletion(session: Session): Promise<Catalogue> {
  const catalogue = await readCatalogue(session);
  await requireConfirmedKey(session);
  // Refuse to delete if the vault did not return the earlier keys. Without them, a part of this history would
  // look like another history.
  return catalogue.mayBeReplaced
    ? fail('unreachable', 'no fleet gave the earlier keys, so nothing was deleted')
    : catalogue;
}

export async function deleteSnapshot(session: Session, id: string): Promise<Pruned> {
  if (!isObjectId(id)) fail('malformed', '"id" must be that of a snapshot, as "list" gives it');
  const catalogue = await readForDeletion(session);
  if (!catalogue.tombstones.has(id)) chooseEntry(catalogue, id);
  return deleteSnapshots(session, catalogue, [id]);
}

/**
 * Deletes snapshots by their ids, unless that would make untrusted ones trusted.
 * @param catalogue from `readForDeletion`
 */
export function deleteSnapshots(
  session: Session,
  catalogue: Catalogue,
  ids: readonly string[],
): Promise<Pruned> {
  const others = catalogue.entries.filter(({ id }) => !ids.includes(id));
  const newestKey = keyIdOf(others[0]?.id ?? '');
  if (
    newestKey !== keyIdOf(catalogue.entries[0]?.id ?? '') &&
    others.some(({ status }) => status === 'untrusted')
  )
    fail('not-allowed', 'only this snapshot marks others as untrusted: delete those first');
  return new Collector(session, catalogue).run({ expired: [], deleted: ids }, false);
}

export async function listAll(session: Session): Promise<Map<Folder, Listing>> {
  return new Map(
    await Promise.all(FOLDERS.map(async (folder) => [folder, await session.list(folder)] as const)),
  );
}

export async function deleteHistory(session: Session, keyId: string | readonly string[]): Promise<Pruned> {
  const named = [keyId].flat();
  if (!named.every((id) => /^[0-9a-f]{16}$/.test(id)))
    fail('malformed', '"keyId" must be that of a history, as "usage" gives it');
  const listings = await listAll(session);
  const catalogue = await readForDeletion(session);
  const { keys, entries, manifests } = catalogue;
  if (String(named) === keys.current.keyId) {
    const deleted = [...entries.map(({ id }) => id), ...manifests.keys()].filter((id) =>
      keys.isAuthentic(id),
    );
    return new Collector(session, catalogue).run({ expired: [], deleted }, true);
  }
  if (named.some((id) => keys.epochOf(id)))
    fail('not-allowed', 'that names a key of this history: to delete it, name its current key alone');

  const namesIn = (folder: Folder): string[] =>
    [...(listings.get(folder)?.keys() ?? [])].filter((name) => named.includes(keyIdOf(name)));
  // Refuse if another unknown key may need these packs: a rotation leaves one history under two keys, and
  // only the later key shows that.
  const unnamed = [...manifests.keys()].map(keyIdOf).find((id) => !keys.epochOf(id) && !named.includes(id));
  if (unnamed !== undefined && namesIn('packs').length > 0)
    fail('not-allowed', `the snapshots of the key ${unnamed} may need this data: name that key too`, {
      keyId: unnamed,
    });
  for (const folder of FOLDERS) await deleteAll(session, folder, namesIn(folder));
  return {
    removed: namesIn('snapshots').filter((id) => !isStopRecord(id)),
    freedBytes: freedOf(session, catalogue, namesIn('packs')),
    blockedBy: [],
  };
}

export async function usage(session: Session): Promise<Usage> {
  const { keys } = await readCatalogue(session);
  const { keyId } = keys.current;
  const others = new Map<string, { keyId: string; bytes: number; snapshots: number }>();
  let total = 0;
  for (const [folder, listing] of await listAll(session))
    for (const [name, bytes] of listing) {
      total += bytes;
      if (keys.epochOf(name)) continue;
      const other = others.get(keyIdOf(name)) ?? { keyId: keyIdOf(name), bytes: 0, snapshots: 0 };
      other.bytes += bytes;
      if (folder === 'snapshots' && !isStopRecord(name)) other.snapshots += 1;
      others.set(other.keyId, other);
    }
  return { keyId, bytes: total, others: [...others.values()] };
}
