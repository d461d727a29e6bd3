/**
 * Removes snapshots, and the packs that no other snapshot needs. It is safe while other devices back up
 * (docs/spec/history.md).
 */
import { systemRandom, toHex } from '#protocol/base';
import { type Catalogue, isRecent, sweepCache } from '../catalogue.ts';
import { mapConcurrently } from '../concurrency.ts';
import type { Entry } from '../entry.ts';
import type { Manifest } from '../format/manifest.ts';
import { type Extents, ManifestReader } from '../manifest-reader.ts';
import { type Folder, type Listing, type Session, subjectOf, unlessDamaged } from '../session.ts';
import type { Pruned } from '../types.ts';
import { activePins, PIN_DAYS, type Pin } from './pins.ts';
import { foreignManifests, sharedPacks } from './shared-packs.ts';

export interface Removal {
  /** The new floor: the oldest of the snapshots that `keep` retains. Older snapshots may be pruned. */
  readonly floor?: string | undefined;
  /** The snapshots that expire. The floor marker tells devices that they were pruned, and not lost. */
  readonly expired: readonly string[];
  /** The snapshots that are deleted individually. Each needs a tombstone. */
  readonly deleted: readonly string[];
}

export const deleteAll = (session: Session, folder: Folder, names: readonly string[]): Promise<unknown> =>
  mapConcurrently(names, (name) => session.delete(folder, name));

export const freedOf = ({ setup }: Session, { inventory }: Catalogue, deleted: readonly string[]): number =>
  setup.storage.keepsDeleted?.()
    ? 0
    : deleted.reduce((sum, pack) => sum + (inventory.packs.get(pack) ?? 0), 0);

const rivalsNamedIn = (entries: readonly Entry[]): ReadonlySet<string> =>
  new Set(entries.flatMap(({ record }) => record?.content.lineage?.rivals ?? []));

export class Collector {
  readonly #session: Session;
  readonly #catalogue: Catalogue;
  readonly #reader: ManifestReader;
  /** The packs that each manifest needs, by its id. Undefined if the manifest cannot be read. */
  readonly #extents = new Map<string, Extents | undefined>();
  /** The manifests that this call deletes. */
  readonly #removed = new Set<string>();

  constructor(session: Session, catalogue: Catalogue) {
    this.#session = session;
    this.#catalogue = catalogue;
    this.#reader = new ManifestReader(session, catalogue, () => true);
  }

  /**
   * Reads a snapshot's manifest.
   * @returns undefined if the snapshot does not open
   */
  manifestOf(entry: Entry, mayBePartial = false): Promise<Manifest | undefined> {
    return this.#reader.read(entry, mayBePartial).catch(unlessDamaged);
  }

  async extentsOf(entry: Entry): Promise<Extents | undefined> {
    if (!this.#extents.has(entry.id))
      this.#extents.set(entry.id, await this.#reader.extents(entry).catch(unlessDamaged));
    return this.#extents.get(entry.id);
  }

  /**
   * Carries out a removal: writes its markers, deletes the snapshots, and then deletes unused packs and
   * leftovers.
   * @param dropsUnfinished also deletes what a running or interrupted backup has uploaded
   */
  async run(removal: Removal, dropsUnfinished: boolean): Promise<Pruned> {
    const catalogue = this.#catalogue;
    const { entries, keys, inventory, manifests } = catalogue;
    await this.#announce(removal);
    for (const entry of entries) if (!this.#removed.has(entry.id)) await this.extentsOf(entry);
    await this.#readListed(
      new Map([...manifests].filter(([id]) => !this.#removed.has(id) || isRecent(catalogue, id))),
    );
    await this.#removeSnapshots();

    // Spare recent packs, which an unfinished backup may need, unless they were abandoned or belong to a
    // removed manifest.
    const { abandoned } = await this.#session.setup.activity.read();
    const released = new Set([...abandoned, ...this.#references(true).packs]);
    const isSpared = (pack: string): boolean =>
      !dropsUnfinished && isRecent(catalogue, pack) && !released.has(pack) && !inventory.isCondemned(pack);
    const isShared = sharedPacks(catalogue);
    const needed = this.#references().packs;
    const unused = [...inventory.packs.keys()].filter(
      (pack) => !needed.has(pack) && !isSpared(pack) && keys.isAuthentic(pack),
    );
    const deleted = await this.#deletePacks(unused.filter((pack) => !isShared(pack)));
    await this.#removeLeftovers(removal, new Set(deleted), dropsUnfinished);
    await sweepCache(this.#session, catalogue, (id) => manifests.has(id) && !this.#removed.has(id));
    return {
      removed: entries.map(({ id }) => id).filter((id) => this.#removed.has(id)),
      freedBytes: freedOf(this.#session, catalogue, deleted),
      blockedBy: [
        ...this.#references().unreadable,
        ...(unused.some(isShared) ? foreignManifests(catalogue) : []),
      ],
    };
  }

  /**
   * Writes the floor and tombstone markers, and records which snapshots to remove. The markers come first, so that
   * no device concludes that the storage is hiding these snapshots.
   */
  async #announce({ floor, expired, deleted }: Removal): Promise<void> {
    const { keys, floors, tombstones, entries, records, manifests } = this.#catalogue;
    const floorName = floor && keys.current.floorAt(floor);
    if (floorName && !floors.includes(floorName)) await this.#session.mark('floors', floorName);
    // Expired snapshots that a remaining record names as a rival need a tombstone too. That record may
    // become the newest, and devices would then report them as missing.
    const named = rivalsNamedIn(entries.filter(({ id }) => !expired.includes(id)));
    // Write the oldest tombstone first, so that an interrupted deletion never makes an earlier snapshot a
    // device's backup.
    for (const id of keys.newestFirst([...deleted, ...expired.filter((id) => named.has(id))]).reverse())
      await this.#session.mark('floors', keys.current.tombstoneOf(id));
    for (const id of [...expired, ...deleted, ...tombstones.keys()]) this.#removed.add(id);

    const known = new Set(entries.map(({ id }) => id));
    const isStray = (id: string): boolean =>
      floor !== undefined && !known.has(id) && keys.isAuthentic(id) && keys.isBefore(id, floor);
    for (const id of records.keys()) if (isStray(id) && !manifests.has(id)) this.#removed.add(id);
    const unfinished = [...manifests.keys()].filter(isStray);
    if (unfinished.length === 0) return;
    // List the records again after writing the floor. A backup whose record is not listed here will see the
    // floor.
    const finished = await this.#session.list('snapshots');
    for (const id of unfinished) if (!finished.has(id)) this.#removed.add(id);
  }

  /** Reads the listed manifests, including those without a record: their backup may be about to write it. */
  async #readListed(listing: Listing): Promise<void> {
    const { keys, manifests } = this.#catalogue;
    for (const id of listing.keys()) {
      // A manifest under an unknown key that has only just appeared may name any pack.
      const mayUsePacks = keys.epochOf(id) ? keys.isAuthentic(id) : !manifests.has(id);
      if (this.#extents.has(id) || !mayUsePacks) continue;
      try {
        const extents = await this.#reader.extentsOfListed(listing, id);
        if (extents !== undefined) this.#extents.set(id, extents);
      } catch (error) {
        this.#extents.set(id, unlessDamaged(error));
      }
    }
  }

  /**
   * Returns the packs that the remaining manifests name, or with `ofRemoved` those that the removed ones
   * name.
   */
  #references(ofRemoved = false): { packs: Set<string>; unreadable: string[] } {
    const packs = new Set<string>();
    const unreadable: string[] = [];
    for (const [id, extents] of this.#extents) {
      if (this.#removed.has(id) !== ofRemoved) continue;
      if (extents === undefined) unreadable.push(id);
      for (const pack of extents?.keys() ?? []) packs.add(pack);
    }
    return { packs, unreadable };
  }

  async #removeSnapshots(): Promise<void> {
    const { keys, records, manifests } = this.#catalogue;
    // Delete the oldest first: a snapshot that outlived all its descendants would look like a device's backup.
    const oldestFirst = keys.newestFirst(this.#removed).reverse();
    for (const id of oldestFirst) if (records.has(id)) await this.#session.delete('snapshots', id);
    await deleteAll(
      this.#session,
      'manifests',
      oldestFirst.filter((id) => manifests.has(id)),
    );
  }

  /**
   * Deletes unused packs: writes an intent (a marker that announces the deletion) for each, checks for new
   * manifests, and deletes the packs that are still unused.
   * @returns the packs that it deleted
   */
  async #deletePacks(unused: readonly string[]): Promise<string[]> {
    const session = this.#session;
    if (unused.length === 0 || this.#references().unreadable.length > 0) return [];
    session.advance('total', unused.length);
    const author = toHex(systemRandom(12));
    await mapConcurrently(unused, (pack) => session.mark('intents', `${pack}.${author}`));
    // List the manifests again after writing the intents. A backup whose manifest is not listed here will see
    // the intents.
    await this.#readListed(await session.list('manifests'));
    const { packs, unreadable } = this.#references();
    const mayGo = (pack: string): boolean => unreadable.length === 0 && !packs.has(pack);
    await mapConcurrently(unused, async (pack) => {
      // If the delete fails, the intent must stay, because the request may still arrive.
      if (mayGo(pack)) await session.delete('packs', pack);
      await session.delete('intents', `${pack}.${author}`);
      session.advance('done', 1);
    });
    return unused.filter(mayGo);
  }

  /** Deletes the stop records of earlier keys, and those of the current key once the history is empty. */
  async #removeStopRecords(): Promise<void> {
    const { keys, entries, stopRecords } = this.#catalogue;
    // List the manifests again, because another device may have made a backup meanwhile.
    const isEmptied =
      entries.every(({ id }) => this.#removed.has(id)) &&
      ![...(await this.#session.list('manifests')).keys()].some((id) => keys.isCurrent(id));
    const unneeded = stopRecords.filter((id) => isEmptied || !keys.isCurrent(id));
    await deleteAll(this.#session, 'snapshots', unneeded);
  }

  async #removeLeftovers(
    { floor }: Removal,
    deleted: ReadonlySet<string>,
    dropsUnfinished: boolean,
  ): Promise<void> {
    const session = this.#session;
    const catalogue = this.#catalogue;
    const { inventory, keys, entries, floors, tombstones } = catalogue;
    // A deleted pack never comes back, so any prune may remove its markers.
    const isObsolete = (marker: string): boolean =>
      deleted.has(subjectOf(marker)) || !inventory.packs.has(subjectOf(marker));
    await deleteAll(session, 'intents', [...inventory.intents.keys()].filter(isObsolete));
    await deleteAll(session, 'damaged', [...inventory.damaged.keys()].filter(isObsolete));

    const namedRivals = rivalsNamedIn(entries);
    const markers = [
      ...floors,
      ...[...tombstones.values()].filter((name) => !namedRivals.has(subjectOf(name))),
    ];
    await deleteAll(
      session,
      'floors',
      markers.filter((name) => floor !== undefined && keys.isBefore(subjectOf(name), floor)),
    );

    await this.#removeStopRecords();

    const isRemoved = ({ snapshot }: Pin): boolean => this.#removed.has(snapshot);
    const active = activePins(catalogue, PIN_DAYS, session.setup.clock());
    const ended = catalogue.pins.filter((pin) => isRemoved(pin) || !active.includes(pin));
    await deleteAll(
      session,
      'floors',
      ended.map(({ name }) => name),
    );

    const checkpoints = [...(await session.list('checkpoints')).keys()];
    await deleteAll(
      session,
      'checkpoints',
      checkpoints.filter((id) => keys.isAuthentic(id) && (dropsUnfinished || !isRecent(catalogue, id))),
    );
  }
}
