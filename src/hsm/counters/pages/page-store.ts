/**
 * Keeps a store's counters inside the token, as pages with a write-ahead journal. When the store is idle, it merges
 * journal objects, so that their number stays small.
 *
 * The order of the token calls makes the counters survive a crash between any two of them:
 *   fence        a copy of the root whose version names the new start; only then the start's journal object
 *   append       journal object; is our owner object still there?; only then return
 *   merge        digest of a run of journal objects; owner still there?; destroy the run later
 *   checkpoint   one page; a root that names it; owner still there?; destroy the old root and page;
 *                later the journal that no page needs
 */
import { assert, concatBytes, fail, toHex } from '#protocol/base';
import type { Counters } from '#protocol/votes';
import type { Handle } from '../../pkcs11/binding/pkcs11.ts';
import type { Backend, NodeStatus, Write } from '../counter-store.ts';
import { encodeCounters, JOURNAL_ENTRY_BYTES } from '../entry.ts';
import {
  DIGEST_ENTRY_BYTES,
  derivesKeys,
  JOURNAL_OVERHEAD_BYTES,
  PAGE_OVERHEAD_BYTES,
  type Root,
} from '../objects.ts';
import { checkOwner } from '../owner.ts';
import { pageKeys, type SlotKeys } from '../slot-keys.ts';
import type { Stored, TokenStorage } from '../token-objects.ts';
import { digestOf, type Link, longestRun, numbered, startOf } from './journal.ts';
import type { Pages } from './pages.ts';
import type { Proven } from './proof.ts';

/**
 * Maximum number of objects in the token, including keys and old versions that are not yet destroyed. In SoftHSM,
 * the time to destroy one object grows with this number.
 */
export const OBJECTS_MAX = 140;
const OTHER_OBJECTS = 12;
/**
 * How many objects one step of compaction destroys. Each step also checks the owner, which costs the token a
 * call.
 */
const DESTROYED_PER_STEP = 16;
/** A run becomes a digest only if it has at least 1/RUNS_MAX of the journal's maximum number of objects. */
const RUNS_MAX = 8;
/** Added to a root's version to raise its count, the upper 32 bits, by one (objects.ts). */
const NEXT_ROOT = 1n << 32n;

/** Number of commits that fit into one journal object. @param pageBytes maximum value of a data object */
export const commitsIn = (pageBytes: number): number =>
  Math.floor((pageBytes - JOURNAL_OVERHEAD_BYTES) / JOURNAL_ENTRY_BYTES);

export interface PageOptions {
  /** Maximum number of objects in the token. */
  readonly objectsMax?: number;
  /** Maximum number of slots in one digest. By default as many as fit into a page. */
  readonly digestMax?: number;
}

/** A link of the journal with its handle. */
type StoredLink = Link & { readonly handle: Handle };

/** The verified contents of a token when it was opened, with the handles of its objects. */
export interface Found {
  readonly proven: Proven;
  /** The object that says which process owns the store. */
  readonly owner: Stored;
  /** Handles by the hex of the object's seal. */
  readonly handles: ReadonlyMap<string, Handle>;
}

export class PageBackend implements Backend {
  readonly keyOf: SlotKeys;
  readonly macsSlotsWith: Uint8Array | undefined;
  readonly #storage: TokenStorage;
  readonly #storeId: Uint8Array;
  readonly #owner: Stored;
  readonly #pages: Pages;
  readonly #pageHandles: Handle[];
  readonly #journalMax: number;
  #root: { handle: Handle; body: Root };
  readonly #digestMax: number;
  #journal: StoredLink[];
  /** Objects that are no longer needed. They are destroyed later. */
  readonly #garbage: Handle[] = [];
  /** The old roots that `fence` has copied. They are destroyed at the next checkpoint. */
  readonly #fenced: Handle[] = [];
  #tailSeal: Uint8Array;
  #status: NodeStatus;

  /** Adopts the state that `openPages` has read and verified. It makes no call to the token. */
  constructor(
    storage: TokenStorage,
    { proven, owner, handles }: Found,
    { objectsMax = OBJECTS_MAX, digestMax }: PageOptions,
  ) {
    const handleOf = (seal: Uint8Array): Handle => {
      const handle = handles.get(toHex(seal));
      assert(handle !== undefined, 'what is proven was found');
      return handle;
    };
    this.#storage = storage;
    this.#owner = owner;
    this.#storeId = proven.storeId;
    this.keyOf = pageKeys((message) => storage.mac(message), proven.storeId);
    this.macsSlotsWith = derivesKeys(proven.storeId) ? undefined : proven.storeId;
    this.#pages = proven.pages;
    this.#root = { handle: handleOf(proven.rootSeal), body: proven.root };
    this.#pageHandles = proven.root.pages.map(({ seal }) => handleOf(seal));
    this.#journal = proven.chain.map((link) => ({ ...link, handle: handleOf(link.seal) }));
    this.#tailSeal = proven.tailSeal;
    this.#status = proven;
    this.#digestMax =
      digestMax ?? Math.floor((proven.root.pageBytes - PAGE_OVERHEAD_BYTES) / DIGEST_ENTRY_BYTES);
    this.#journalMax = objectsMax - OTHER_OBJECTS - proven.root.pages.length;
  }

  get hasRoom(): boolean {
    return this.#pages.hasRoom;
  }

  get fillRatio(): number {
    return this.#pages.fillRatio;
  }

  get slots(): number {
    return this.#pages.slots;
  }

  read(key: Uint8Array): Counters {
    return this.#pages.read(key);
  }

  entries(): Iterator<Uint8Array> {
    return this.#pages.entries();
  }

  /** Checks that a new slot fits into its page, together with the other new slots of this batch. */
  reserve(key: Uint8Array, reserved: Map<number, number>): void {
    const index = this.#pages.indexOf(key);
    const taken = reserved.get(index) ?? 0;
    if (!this.#pages.fits(key, taken)) fail('token-full', 'the page of this slot is full', { index });
    reserved.set(index, taken + 1);
  }

  /**
   * Reserves the number of a new start, by writing a copy of the root with a higher version. The copy takes
   * precedence over every root that is still on its way to the HSM, and uses up the start's number before any
   * object has it. If the copy arrives late itself, it supersedes at most another copy of the same root. The
   * old root stays until the next checkpoint, in case a power cut tears the copy.
   */
  fence(lowest: bigint): bigint {
    const { version } = this.#root.body;
    const reserved = version < NEXT_ROOT ? 0n : version % NEXT_ROOT;
    const start = reserved < lowest ? lowest : reserved + 1n;
    // Raise the count by two, to skip the count that an abandoned checkpoint, still on its way to the HSM, would
    // use.
    const body = { ...this.#root.body, version: (version / NEXT_ROOT + 2n) * NEXT_ROOT + start };
    this.#fenced.push(this.#root.handle);
    this.#root = { handle: this.#storage.create(this.#storeId, 'root', body).handle, body };
    return start;
  }

  append({ first, quarantine = false, readmitted = 0, commits = [] }: Write, status: NodeStatus): void {
    // Split a batch that does not fit into one object. An nShield takes objects of 8,192 bytes, which is less
    // than a full batch.
    const more = commits[commitsIn(this.#root.body.pageBytes)];
    if (more !== undefined) {
      const some = commits.slice(0, commits.indexOf(more));
      this.append({ first, commits: some }, { ...status, sequence: more.sequence - 1n });
      this.append({ first: more.sequence, commits: commits.slice(some.length) }, status);
      return;
    }
    while (this.#journal.length + this.#garbage.length >= this.#journalMax) this.#compactOnce();
    const entries = concatBytes(
      ...commits.map(({ key, counters }) => concatBytes(key, encodeCounters(counters))),
    );
    const { sequence: last, vouched } = status;
    const written = { first, last, quarantine, readmitted, vouched, previous: this.#tailSeal, entries };
    const { handle, seal } = this.#storage.create(this.#storeId, 'journal', written);
    checkOwner(this.#storage, this.#owner);
    this.#journal.push({ ...written, kind: 'journal', entries: numbered(entries), handle, seal, end: seal });
    this.#tailSeal = seal;
    const endsQuarantine = this.#status.quarantined && !status.quarantined && readmitted === 0;
    this.#status = status;
    for (const { key, counters, sequence } of commits) this.#pages.write(key, counters, sequence);
    // Write a root to record the end of the quarantine. A journal object can end one only with a readmission.
    if (endsQuarantine) this.#checkpoint();
  }

  compact(): boolean {
    const due = () => this.#garbage.length > 0 || this.#journal.length * 3 > this.#journalMax;
    if (due()) this.#compactOnce();
    return due();
  }

  close(): void {
    // Nothing to close, because all data is in the token.
  }

  /** Does one short step, because a commit may wait for it. */
  #compactOnce(): void {
    const some = this.#garbage.splice(-DESTROYED_PER_STEP);
    if (some.length > 0) {
      // Check ownership first, because a new owner may have objects under these handles.
      checkOwner(this.#storage, this.#owner);
      for (const handle of some) this.#storage.destroy(handle);
      return;
    }
    // Leaves out the last object. If a power cut destroys a digest, the proof must find a gap, and not a
    // shorter journal that looks complete.
    const older = this.#journal.slice(0, -1);
    // Also leave out the objects of earlier starts. A digest of those objects may reach the HSM late, and must not
    // overlap with a new one.
    const own = older.filter(({ first }) => startOf(first) === startOf(this.#status.sequence));
    const run = longestRun(own, this.#digestMax);
    // Short runs are not worth a digest. Then there are enough digests, and it is time to write a page.
    if (run.length > 1 && run.length * RUNS_MAX >= this.#journalMax) this.#mergeRun(run);
    else this.#checkpoint();
  }

  #mergeRun(run: readonly StoredLink[]): void {
    const body = digestOf(run);
    const { handle, seal } = this.#storage.create(this.#storeId, 'digest', body);
    checkOwner(this.#storage, this.#owner);
    this.#journal.splice(this.#journal.indexOf(run[0] as StoredLink), run.length, {
      ...body,
      kind: 'digest',
      quarantine: false,
      readmitted: 0,
      handle,
      seal,
    });
    this.#garbage.push(...run.map((link) => link.handle));
  }

  #checkpoint(): void {
    const old = this.#root;
    const index = this.#pages.oldestDirty();
    const named = old.body.pages.map(({ seal }) => seal);
    let oldPage: Handle | undefined;
    if (index !== undefined) {
      // Give the page its root's version, so that it differs from every page left over from an earlier start.
      const version = old.body.version + NEXT_ROOT;
      const page = this.#storage.create(this.#storeId, 'page', { ...this.#pages.next(index), version });
      this.#pages.written(index);
      named[index] = page.seal;
      oldPage = this.#pageHandles[index];
      this.#pageHandles[index] = page.handle;
    }
    this.#writeRoot(named);
    checkOwner(this.#storage, this.#owner);
    for (const handle of [...this.#fenced.splice(0), old.handle]) this.#storage.destroy(handle);
    if (oldPage !== undefined) this.#storage.destroy(oldPage);
    const { anchor } = this.#root.body;
    this.#garbage.push(...this.#journal.filter(({ last }) => last <= anchor).map(({ handle }) => handle));
    this.#journal = this.#journal.filter(({ last }) => last > anchor);
  }

  #writeRoot(seals: readonly Uint8Array[]): void {
    const { version, anchor, anchorSeal, pageBytes } = this.#root.body;
    const { sequence, quarantined, readmitted, vouched } = this.#status;
    const pages = seals.map((seal, index) => ({ seal, through: this.#pages.through(index, sequence) }));
    const needed = pages.reduce((least, { through }) => (through < least ? through : least), sequence);
    const folded = this.#journal.findLast(({ last }) => last <= needed);
    const body: Root = {
      version: version + NEXT_ROOT,
      sequence,
      anchor: folded?.last ?? anchor,
      anchorSeal: folded?.end ?? anchorSeal,
      quarantine: quarantined,
      readmitted,
      vouched,
      pageBytes,
      pages,
    };
    this.#root = { handle: this.#storage.create(this.#storeId, 'root', body).handle, body };
  }
}
