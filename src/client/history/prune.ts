/** Removes old snapshots, and the packs that no other needs, while other devices go on (docs/spec/history.md). */
import { fail, systemRandom, toHex } from '#protocol/base';
import { type Catalogue, isRecent, readCurrentCatalogue, readManifest } from './catalogue.ts';
import { mapConcurrently } from './concurrency.ts';
import { MANIFEST, readDocument } from './documents.ts';
import { keyIdOf } from './format/epoch.ts';
import type { Manifest } from './format/manifest.ts';
import { requireCurrentKey } from './key-check.ts';
import { type Folder, type Listing, type Session, subjectOf, unlessDamaged } from './session.ts';
import type { Pruned } from './types.ts';

/** The packs that some manifests name. */
class References {
  readonly packs = new Set<string>();
  readonly unreadable: string[] = [];
  readonly #read = new Set<string>();

  add(id: string, manifest: Manifest | undefined): void {
    this.#read.add(id);
    if (manifest === undefined) this.unreadable.push(id);
    for (const pack of manifest?.chunks.packs ?? []) this.packs.add(pack);
  }

  /** Adds listed manifests, also those without a record: their backup may be about to write it. */
  async addListed(session: Session, { keys, keyIds }: Catalogue, listing: Listing): Promise<void> {
    for (const id of listing.keys()) {
      // A key that appears only now may be a later one, whose snapshots use these packs.
      const mayUsePacks = keys.isAuthentic(id) || !keyIds.has(keyIdOf(id));
      if (this.#read.has(id) || !mayUsePacks) continue;
      try {
        const found = await readDocument(session, keys, MANIFEST, listing, id);
        if (found !== undefined) this.add(id, found.content);
      } catch (error) {
        this.add(id, unlessDamaged(error));
      }
    }
  }
}

export async function prune(session: Session, keep: number): Promise<Pruned> {
  if (!Number.isInteger(keep) || keep < 1) fail('malformed', '"keep" must be a whole number, and at least 1');
  await requireCurrentKey(session);
  const catalogue = await readCurrentCatalogue(session);
  const { keys, inventory } = catalogue;
  const needed = new References();
  const floor = await findFloor(session, catalogue, keep, needed);
  const isExpired = (id: string): boolean =>
    floor !== undefined && keys.isAuthentic(id) && keys.isBefore(id, floor);

  const manifests = [...catalogue.manifests];
  await needed.addListed(session, catalogue, new Map(manifests.filter(([id]) => !isExpired(id))));
  // Recent packs are spared for backups that are unfinished, which those of these manifests are not.
  const released = new References();
  await released.addListed(
    session,
    catalogue,
    new Map(manifests.filter(([id]) => isExpired(id) && isRecent(catalogue, id))),
  );
  if (floor !== undefined) await removeSnapshots(session, catalogue, floor, isExpired);

  const isSpared = (pack: string): boolean =>
    isRecent(catalogue, pack) && !released.packs.has(pack) && !inventory.isCondemned(pack);
  const unused = [...inventory.packs.keys()].filter(
    (pack) => !needed.packs.has(pack) && !isSpared(pack) && keys.isAuthentic(pack),
  );
  const deleted = await deletePacks(session, catalogue, unused, needed);
  await removeLeftovers(session, catalogue, new Set(deleted));
  return {
    removed: catalogue.entries.map(({ id }) => id).filter(isExpired),
    freedBytes: deleted.reduce((sum, pack) => sum + (inventory.packs.get(pack) ?? 0), 0),
    blockedBy: needed.unreadable,
  };
}

/**
 * Counts good snapshots from the newest on, and adds all that it passes to `needed`.
 * @returns the oldest snapshot to keep, or undefined if there are too few good ones
 */
async function findFloor(
  session: Session,
  catalogue: Catalogue,
  keep: number,
  needed: References,
): Promise<string | undefined> {
  const { entries, keys, inventory } = catalogue;
  let good = 0;
  for (const entry of entries) {
    const manifest = await readManifest(session, catalogue, entry).catch(unlessDamaged);
    needed.add(entry.id, manifest);
    // Attack if earlier keys counted: just after a rotation, the thief adds snapshots that push out the real ones.
    if (keys.isCurrent(entry.id) && manifest?.chunks.every((chunk) => inventory.holds(chunk))) good += 1;
    if (good === keep) return entry.id;
  }
  return undefined;
}

const deleteAll = (session: Session, folder: Folder, names: readonly string[]): Promise<unknown> =>
  mapConcurrently(names, (name) => session.delete(folder, name));

/** The floor comes first, so that no device takes these snapshots for hidden. */
async function removeSnapshots(
  session: Session,
  { keys, records, manifests, floors }: Catalogue,
  floor: string,
  isExpired: (id: string) => boolean,
): Promise<void> {
  const name = keys.current.floorAt(floor);
  if (!floors.includes(name)) await session.put('floors', name);
  await deleteAll(session, 'snapshots', [...records.keys()].filter(isExpired));
  await deleteAll(session, 'manifests', [...manifests.keys()].filter(isExpired));
  await deleteAll(
    session,
    'floors',
    floors.filter((one) => isExpired(subjectOf(one))),
  );
}

/** @returns the packs that it deleted */
async function deletePacks(
  session: Session,
  catalogue: Catalogue,
  unused: readonly string[],
  needed: References,
): Promise<string[]> {
  if (unused.length === 0 || needed.unreadable.length > 0) return [];
  session.advance('total', unused.length);
  const author = toHex(systemRandom(12));
  await mapConcurrently(unused, (pack) => session.put('intents', `${pack}.${author}`));
  // A backup whose manifest is not in this listing will see the intents.
  await needed.addListed(session, catalogue, await session.list('manifests'));
  const mayGo = (pack: string): boolean => needed.unreadable.length === 0 && !needed.packs.has(pack);
  await mapConcurrently(unused, async (pack) => {
    // If this fails, the intent must stay: the delete may yet arrive.
    if (mayGo(pack)) await session.delete('packs', pack);
    await session.delete('intents', `${pack}.${author}`);
    session.advance('done', 1);
  });
  return unused.filter(mayGo);
}

/** No pack comes back, so anybody may remove the markers of one that is gone. */
async function removeLeftovers(
  session: Session,
  catalogue: Catalogue,
  deleted: ReadonlySet<string>,
): Promise<void> {
  const { inventory, keys } = catalogue;
  const isObsolete = (marker: string): boolean =>
    deleted.has(subjectOf(marker)) || !inventory.packs.has(subjectOf(marker));
  await deleteAll(session, 'intents', [...inventory.intents.keys()].filter(isObsolete));
  await deleteAll(session, 'damaged', [...inventory.damaged.keys()].filter(isObsolete));
  const checkpoints = [...(await session.list('checkpoints')).keys()];
  await deleteAll(
    session,
    'checkpoints',
    checkpoints.filter((id) => keys.isAuthentic(id) && !isRecent(catalogue, id)),
  );
}
