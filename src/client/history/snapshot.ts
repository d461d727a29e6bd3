/** Provides `Snapshot`, through which an app reads and restores the items of an opened snapshot. */
import { fail } from '#protocol/base';
import type { Keyring } from './format/epoch.ts';
import { chunkBytesOf, chunksOf, type Manifest } from './format/manifest.ts';
import { free } from './memory.ts';
import { isContentOf, readChunks } from './read-chunks.ts';
import { describeItem, ItemReader, type ItemWriter, restoreItems, type Wanted } from './restore.ts';
import { Session, type Setup } from './session.ts';
import { splitInto } from './source.ts';
import type { ByteSource, HistoryCallOptions, ItemInfo, Restored, SnapshotInfo } from './types.ts';

/** Options of `Snapshot.restore`. */
export interface RestoreOptions extends HistoryCallOptions {
  /** Chooses the items. By default all are restored. */
  readonly only?: (item: ItemInfo) => boolean;
  /** Returns how many bytes of an item the app already has. The item's pieces begin at that offset. */
  readonly offset?: (item: ItemInfo) => number;
  /**
   * Replaces `offset` for an app that needs asynchronous work to find out what it has. It gets the chosen items,
   * and returns those to download, each with its offset.
   */
  readonly plan?: (chosen: readonly ItemInfo[]) => Promise<ReadonlyMap<string, number>>;
}

/** The items of one backup. Every byte is verified before the app gets it. */
export interface Snapshot {
  readonly info: SnapshotInfo;
  /** The backups that do not descend from this snapshot. They may have data that it lacks. */
  readonly rivals: readonly SnapshotInfo[];
  /**
   * The items, in the order in which they were backed up. An item keeps its position from the previous snapshot.
   */
  readonly items: readonly ItemInfo[];
  /** @internal The folders in which `Backups` has found nothing to back up. */
  readonly emptyFolders: readonly string[];

  /**
   * Downloads one item into memory.
   * @param name the item's name
   * @returns its content
   * @throws `missing` if there is no such item; `storage-unfaithful` if it is damaged
   * @example
   * const photo = await snapshot.read('media/17.jpg');
   */
  read(name: string, options?: HistoryCallOptions): Promise<Uint8Array>;

  /**
   * Downloads one item piece by piece.
   * @param name the item's name
   * @param options the offset of the first byte, a signal, and a progress callback
   * @returns pieces that the app may keep
   * @throws as `read`
   * @example
   * await writeFile('messages.db', snapshot.stream('messages.db'));
   */
  stream(
    name: string,
    options?: HistoryCallOptions & { readonly offset?: number },
  ): AsyncIterable<Uint8Array>;

  /**
   * Downloads many items with few requests.
   * @param write called for each item, and for up to four at once
   * @param options the items, their offsets, a signal, and a progress callback
   * @returns the items that are damaged
   * @throws errors of `write`; `unreachable`
   * @example
   * const { failed } = await snapshot.restore(({ name }, pieces) => writeFile(name, pieces));
   */
  restore(write: ItemWriter, options?: RestoreOptions): Promise<Restored>;

  /**
   * Compares an item with the partial content that an interrupted restore left. It downloads nothing.
   * @param name the item's name
   * @param local the device's partial content
   * @returns how many leading bytes are known to be correct, which is the offset to resume from
   * @throws `missing` if there is no such item
   * @example
   * const offset = await snapshot.compare('messages.db', await readFile('messages.db.part'));
   */
  compare(name: string, local: ByteSource, options?: HistoryCallOptions): Promise<number>;

  /** @internal Returns a view in which each of these names has the content of the item that it maps to. */
  withNames(items: ReadonlyMap<string, string>): Snapshot;
}

function renameItems(manifest: Manifest, names: ReadonlyMap<string, string>): Manifest {
  const items = new Map(manifest.items);
  for (const [name, item] of names) {
    const stored = manifest.items.get(item);
    if (stored === undefined) items.delete(name);
    else items.set(name, { ...stored, name });
  }
  return { ...manifest, items };
}

/** @param onRead called before items are read or restored */
export function snapshotOf(
  setup: Setup,
  keys: Keyring,
  manifest: Manifest,
  info: SnapshotInfo,
  rivals: readonly SnapshotInfo[],
  onRead: () => Promise<void>,
): Snapshot {
  const items = [...manifest.items.values()].map(describeItem);
  // Check all hashes of a snapshot under an earlier key. (Attack: a thief's manifest names chunks of the
  // current key, whose tags are valid, as its own items.)
  const hashesAll = info.earlierKey;

  function find(name: string, offset = 0): Wanted {
    const item =
      manifest.items.get(name) ?? fail('missing', `the snapshot has no item ${JSON.stringify(name)}`);
    if (!Number.isInteger(offset) || offset < 0 || offset > item.bytes)
      fail('malformed', `the offset in ${JSON.stringify(name)} must be from 0 to ${item.bytes}`);
    return { item, offset };
  }

  const stream: Snapshot['stream'] = async function* (name, options = {}) {
    const session = new Session(setup, options);
    const wanted = find(name, options.offset);
    await onRead();
    session.expectBytes(wanted.item.bytes - wanted.offset);
    session.advance('total', 1);
    const chunks = readChunks(session, keys, chunksOf(manifest, wanted.item, wanted.offset), { hashesAll });
    yield* new ItemReader().pieces(session, chunks, wanted);
    session.advance('done', 1);
  };

  return {
    info,
    rivals,
    items,
    emptyFolders: manifest.emptyFolders ?? [],
    stream,

    withNames: (names) => snapshotOf(setup, keys, renameItems(manifest, names), info, rivals, onRead),

    async read(name, options) {
      const whole = new Uint8Array(find(name).item.bytes);
      let at = 0;
      for await (const piece of stream(name, { ...options, offset: 0 })) {
        whole.set(piece, at);
        at += piece.length;
        free(piece);
      }
      return whole;
    },

    async restore(write, { only = () => true, offset, plan, ...options } = {}) {
      const chosen = items.filter(only);
      await onRead();
      const wanted = plan
        ? Array.from(await plan(chosen), ([name, from]) => find(name, from))
        : chosen.map((item) => find(item.name, offset?.(item)));
      const failed = await restoreItems(new Session(setup, options), keys, manifest, wanted, write, {
        hashesAll,
      });
      return { failed, ...(rivals.length > 0 && { rivals }) };
    },

    async compare(name, local, options = {}) {
      const session = new Session(setup, options);
      const { item } = find(name);
      const expected = chunksOf(manifest, item);
      const buffer = new Uint8Array(chunkBytesOf(item.inPlace));
      for await (const content of splitInto(buffer, local, session.signal)) {
        const { done, value: chunk } = expected.next();
        const epoch = done ? undefined : keys.epochOf(chunk.pack);
        if (epoch === undefined || !(await isContentOf(session, epoch, chunk, content))) break;
        session.advance('bytes', content.length);
      }
      free(buffer);
      return session.progress.bytes;
    },
  };
}
