/**
 * Keeps a store's counters outside of the token, as many as the disk has space for. The token has one small
 * object, the *Merkle root*, which has the root hash of the tree (tree.ts).
 *
 * The order of the steps makes the counters survive a crash between any two of them:
 *   append   journal and the sealed Merkle root on the disk, synced; that Merkle root in the token;
 *            is our owner object still there?; only then return
 *   flush    nodes on the disk, and an empty journal, in one transaction
 *
 * The token always has the last two Merkle roots, because a host that does not sync may tear the newest.
 * Older ones are destroyed together, when no commit waits. So a batch waits for the MAC, one write to the
 * token and two reads.
 *
 * Each Merkle root is a new object. Updating an old one would write before the owner check, and the token may
 * have given that handle to an object of the next owner.
 */
import { concatBytes, type Id, toHex } from '#protocol/base';
import { type Counters, NEW_COUNTERS } from '#protocol/votes';
import type { Handle } from '../../pkcs11/binding/pkcs11.ts';
import type { Backend, NodeStatus, Write } from '../counter-store.ts';
import { encodeCounters, JOURNAL_ENTRY_BYTES, KEY_BYTES, TAG_BYTES } from '../entry.ts';
import type { Fields } from '../objects.ts';
import { checkOwner } from '../owner.ts';
import type { Commit } from '../pages/journal.ts';
import { derivedKeys, pageKeys, type SlotKeys } from '../slot-keys.ts';
import type { Stored, TokenStorage } from '../token-objects.ts';
import type { Disk } from './disk.ts';
import type { Tree } from './tree.ts';

/**
 * How many tree nodes and journal rows may accumulate before a flush. The more there are, the fewer nodes are
 * written twice. They take up to 80 MiB of memory, and a second at the next start.
 */
const DIRTY_MAX = 32_768;
const ROWS_MAX = 1024;
/** How many old Merkle roots may wait to be destroyed while the store is busy with commits. */
const GARBAGE_MAX = 16;

export type MerkleRoot = Fields<'tree'>;

/** The verified state with which a counter tree is opened (open-tree.ts). */
export interface Found {
  readonly storeId: Uint8Array;
  readonly owner: Stored;
  /** The newest Merkle root in the token, if there is one. */
  readonly newest: Handle | undefined;
  readonly tree: Tree;
  readonly slots: number;
  readonly paged: boolean;
  /** A sealed Merkle root of this tree. */
  readonly sealed: Uint8Array;
}

export class TreeBackend implements Backend {
  readonly #storage: TokenStorage;
  readonly #disk: Disk;
  readonly #found: Found;
  readonly #tree: Tree;
  readonly #keyOf: SlotKeys;
  readonly #pageKeyOf: SlotKeys;
  #slots: number;
  #sealed: Uint8Array;
  #rows = 0;
  #newest: Handle | undefined;
  #before: Handle | undefined;
  /** Objects of Merkle roots that are no longer needed. */
  #garbage: Handle[] = [];

  constructor(storage: TokenStorage, disk: Disk, found: Found) {
    this.#storage = storage;
    this.#disk = disk;
    this.#found = found;
    this.#tree = found.tree;
    const mac = (message: Uint8Array) => storage.mac(message);
    this.#keyOf = derivedKeys(mac, found.storeId);
    this.#pageKeyOf = pageKeys(mac, found.storeId);
    this.#slots = found.slots;
    this.#sealed = found.sealed;
    this.#newest = found.newest;
  }

  get hasRoom(): boolean {
    return this.#disk.hasRoom;
  }

  get slots(): number {
    return this.#slots;
  }

  keyOf(slot: Id): Uint8Array {
    const key = this.#keyOf(slot);
    if (!this.#found.paged || this.#tree.read(key) !== undefined) return key;
    const earlier = keyOfPaged(this.#pageKeyOf(slot).subarray(KEY_BYTES - TAG_BYTES));
    return this.#tree.read(earlier) === undefined ? key : earlier;
  }

  read(key: Uint8Array): Counters {
    return this.#tree.read(key) ?? NEW_COUNTERS;
  }

  *entries(): Generator<Uint8Array> {
    for (const leaf of this.#tree.leaves())
      for (let at = 0; at < leaf.length; at += JOURNAL_ENTRY_BYTES)
        yield leaf.subarray(at + KEY_BYTES - TAG_BYTES, at + JOURNAL_ENTRY_BYTES);
  }

  reserve(): void {
    // Nothing to reserve: only the disk limits a tree, and the journal is written first.
  }

  /**
   * Writes no fence. The disk has each write before the token does, so a Merkle root that arrives late is
   * just an old one.
   */
  fence(lowest: bigint): bigint {
    return lowest;
  }

  append(
    { commits = [] }: Write,
    { sequence, quarantined: quarantine, readmitted, vouched }: NodeStatus,
  ): void {
    if (this.#tree.dirty.size > DIRTY_MAX || this.#rows > ROWS_MAX) this.#flush();
    if (this.#garbage.length >= GARBAGE_MAX) this.#destroyGarbage();
    const entries = sorted(commits);
    const update = this.#tree.prepareUpdate(entries);
    const slots = this.#slots + update.added;
    const merkleRoot = {
      sequence,
      rootHash: update.rootHash,
      slots,
      quarantine,
      readmitted,
      vouched,
      paged: this.#found.paged,
    };
    const { value } = this.#storage.seal(this.#found.storeId, 'tree', merkleRoot);
    this.#disk.append({ before: this.#sealed, entries }, value);
    const handle = this.#storage.store('tree', value);
    checkOwner(this.#storage, this.#found.owner);
    if (this.#before !== undefined) this.#garbage.push(this.#before);
    [this.#before, this.#newest] = [this.#newest, handle];
    this.#tree.applyUpdate(update);
    this.#slots = slots;
    this.#sealed = value;
    this.#rows += 1;
  }

  /** Destroys old Merkle roots and writes the nodes early, when no commit waits. */
  compact(): boolean {
    if (this.#garbage.length > GARBAGE_MAX / 2) this.#destroyGarbage();
    if (this.#tree.dirty.size > DIRTY_MAX / 2 || this.#rows > ROWS_MAX / 2) this.#flush();
    return false;
  }

  close(): void {
    this.#disk.close();
  }

  #flush(): void {
    this.#disk.flush(this.#tree.dirty, this.#sealed);
    this.#tree.written();
    this.#rows = 0;
  }

  #destroyGarbage(): void {
    // Check ownership first, because a new owner may have objects under these handles.
    checkOwner(this.#storage, this.#found.owner);
    for (const handle of this.#garbage) this.#storage.destroy(handle);
    this.#garbage = [];
  }
}

/**
 * Returns the tree key of a slot that was moved from pages: its tag, padded with zeros. Pages keep only that
 * part of a key.
 * @param tag as in a page
 */
export const keyOfPaged = (tag: Uint8Array): Uint8Array =>
  concatBytes(tag, new Uint8Array(KEY_BYTES - TAG_BYTES));

/** The entries of a leaf for the latest commit of each slot. */
function sorted(commits: readonly Commit[]): Uint8Array {
  const latest = new Map(
    commits.map(({ key, counters }) => [toHex(key), concatBytes(key, encodeCounters(counters))]),
  );
  return Buffer.concat([...latest].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry));
}
