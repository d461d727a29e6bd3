/**
 * Opens a counter tree. It takes ownership of the token from any other process, and finds the newest counters that
 * the token has sealed. It handles these cases:
 *
 * - The disk has a write without a sealed Merkle root. That write was never acknowledged, and is dropped.
 * - The disk lacks writes that the token knows. It was rolled back, so the node continues in quarantine.
 * - The disk has nothing that the token has sealed. The node does not start, unless it may heal. Then it
 *   begins with no counters, in quarantine (docs/operate/storage.md, "Heal a store"). It does the same if it may heal
 *   and part of the tree is damaged.
 * - The token has older Merkle roots (tree-store.ts) than the disk, or none. A power cut destroyed them, or the
 *   token was rolled back. The node uses the disk, and the other nodes find out what is missing
 *   (docs/spec/protocol.md, "Rollback").
 * - The disk has the counters of another token. The node does not start, and changes nothing.
 * - The token has pages. Their counters move to the disk, once.
 * - The token has the Merkle root of a ceremony (`createTree`). The disk begins empty.
 */
import { alarm, concatBytes, equalBytes, fail, HoldfastError } from '#protocol/base';
import type { Handle } from '../../pkcs11/binding/pkcs11.ts';
import { CounterStore } from '../counter-store.ts';
import { TAG_BYTES } from '../entry.ts';
import { startAndCleanUp } from '../leftovers.ts';
import { ALL_VOUCHED, decodeObject, sequenceOf, type VerifiedObject } from '../objects.ts';
import { needsStart, requireReadable, takeOwnership } from '../owner.ts';
import { newStoreId, type OpenOptions, proveOrHeal } from '../pages/open-pages.ts';
import { type Proven, storeIdIn } from '../pages/proof.ts';
import { type Found as Held, type TokenStorage, verifiedIn } from '../token-objects.ts';
import type { Disk, Row } from './disk.ts';
import { EMPTY_HASH } from './node.ts';
import { emptyTree, Tree, type TreeUpdate } from './tree.ts';
import { keyOfPaged, type MerkleRoot, TreeBackend } from './tree-store.ts';

export const EMPTY_ROOT: MerkleRoot = {
  sequence: 0n,
  rootHash: EMPTY_HASH,
  slots: 0,
  quarantine: false,
  readmitted: 0,
  vouched: ALL_VOUCHED,
  paged: false,
};

/** The counters that the node continues with. */
interface Chosen {
  readonly tree: Tree;
  readonly merkleRoot: MerkleRoot;
}

/** The state on the disk before its last write, and that write. */
interface OnDisk extends Chosen {
  readonly last: Row | undefined;
}

/** The newest intact Merkle root. There is none if the counters are in the token. */
export function newestMerkleRoot(
  found: readonly Held[],
): { handle: Handle; merkleRoot: MerkleRoot } | undefined {
  const merkleRoots = found.flatMap(({ handle, verified }) =>
    verified?.kind === 'tree' ? { handle, merkleRoot: verified.body } : [],
  );
  return merkleRoots.sort((a, b) => Number(b.merkleRoot.sequence - a.merkleRoot.sequence))[0];
}

/** @returns the token's Merkle root of the counters on disk; undefined if it has none */
export function inspectMerkleRoot(storage: TokenStorage): MerkleRoot | undefined {
  return newestMerkleRoot(storage.findAll('tree'))?.merkleRoot;
}

/**
 * @throws `configuration` if the disk has lost the counters, or has those of another token;
 *   `token-unsuitable`; `alarm` as `openPages`
 */
export function openTree(storage: TokenStorage, disk: Disk, options: OpenOptions = {}): CounterStore {
  const { knownSequence = 0n, heal = false } = options;
  // A power cut may destroy all token objects that the host has not synced, and leave only the disk.
  const storeId =
    storeIdIn(verifiedIn(storage.findAll())) ??
    unseal(storage, disk.base())?.storeId ??
    newStoreId(storage, options);
  requireOwn(storage, disk, storeId);
  const { owner, found } = takeOwnership(storage, storeId, options);
  if (!heal) requireReadable(found);
  const newest = newestMerkleRoot(found);
  const { tree, merkleRoot: chosen } = choose(disk, storage, storeId, found, options);
  // Enter quarantine if any object is unreadable, because it may be the Merkle root that shows a rollback of
  // the disk.
  const merkleRoot = found.some(({ unreadable }) => unreadable !== undefined)
    ? { ...chosen, quarantine: true }
    : chosen;
  if (merkleRoot.sequence < knownSequence) {
    alarm('the counters are older than this process has seen', {
      found: `${merkleRoot.sequence}`,
      known: `${knownSequence}`,
    });
  }
  const sealed = storage.seal(storeId, 'tree', merkleRoot).value;
  disk.flush(tree.dirty, sealed);
  tree.written();
  const { slots, paged, quarantine: quarantined } = merkleRoot;
  const backend = new TreeBackend(storage, disk, {
    storeId,
    owner,
    newest: newest?.handle,
    tree,
    slots,
    paged,
    sealed,
  });
  const tornFound = found.filter(({ verified }) => verified === undefined).length;
  const opened = new CounterStore(backend, { ...merkleRoot, quarantined }, { knownSequence, tornFound });
  // Once the token names the tree, older Merkle roots and the pages that the counters came from are
  // superseded.
  const isInUse = ({ verified }: Held) =>
    verified?.kind === 'owner' ||
    (verified?.kind === 'tree' && verified.body.sequence === newest?.merkleRoot.sequence);
  const leftovers = found.filter((object) => !isInUse(object));
  startAndCleanUp(storage, leftovers, options, () => {
    if (needsStart(options, merkleRoot.sequence)) opened.restart(0n);
  });
  return opened;
}

/** Refuses a folder with another node's counters, which moving or healing would erase. */
function requireOwn(storage: TokenStorage, disk: Disk, storeId: Uint8Array): void {
  const base = disk.base();
  if (base === undefined || equalBytes(unseal(storage, base)?.storeId ?? new Uint8Array(), storeId)) return;
  const advice =
    "Name this node's own folder. If it is lost, or if the counters still are in the token, name an empty one";
  fail(
    'configuration',
    `countersDir: another token sealed the counters in this folder, or they are damaged. ${advice}`,
  );
}

function unseal(
  storage: TokenStorage,
  value: Uint8Array | undefined,
): (VerifiedObject & { readonly kind: 'tree' }) | undefined {
  const verified = value && decodeObject((message) => storage.mac(message), value);
  return verified?.kind === 'tree' ? verified : undefined;
}

function choose(
  disk: Disk,
  storage: TokenStorage,
  storeId: Uint8Array,
  found: Held[],
  options: OpenOptions,
): Chosen {
  const { heal = false } = options;
  const merkleRoot = newestMerkleRoot(found)?.merkleRoot;
  const onDisk = read(disk, storage, storeId);
  const paged = verifiedIn(found).filter(({ kind }) => kind !== 'owner' && kind !== 'tree');
  const isBehind =
    onDisk === undefined || paged.some((verified) => onDisk.merkleRoot.sequence < sequenceOf(verified));
  if (merkleRoot === undefined && paged.length > 0 && isBehind)
    return fromPages(disk, proveOrHeal(storage, storeId, found, options).proven);
  if (onDisk !== undefined && (!heal || onDisk.tree.isIntact())) return compare(onDisk, merkleRoot);
  const latest =
    onDisk !== undefined && (merkleRoot === undefined || merkleRoot.sequence < onDisk.merkleRoot.sequence)
      ? onDisk.merkleRoot
      : merkleRoot;
  const isNew = latest?.sequence === 0n;
  if (!heal && !isNew) {
    const advice =
      'put that folder back, or have the node heal from the others: holdfast node start --heal --config CONFIG, one node at a time';
    fail('configuration', `countersDir: the counters of this token are not there. Either ${advice}`, {
      slots: latest?.slots ?? 0,
    });
  }
  disk.clear();
  const tree = emptyTree(disk.node);
  return {
    tree,
    merkleRoot: {
      ...(latest ?? EMPTY_ROOT),
      rootHash: tree.rootHash,
      slots: 0,
      quarantine: !isNew || latest.quarantine,
      paged: false,
    },
  };
}

/**
 * Reads the counter tree from the disk, and verifies it against its sealed Merkle root.
 * @returns undefined if it has nothing that the token has sealed, or only a part
 */
function read(disk: Disk, storage: TokenStorage, storeId: Uint8Array): OnDisk | undefined {
  const journal = disk.journal();
  const last = journal.pop();
  const base = unseal(storage, disk.base());
  const latest = unseal(storage, last?.before ?? disk.base());
  if (base === undefined || latest === undefined || !equalBytes(latest.storeId, storeId)) return undefined;
  const tree = new Tree(disk.node, base.body.rootHash);
  for (const { entries } of journal) {
    const update = tryUpdate(tree, entries);
    if (update === undefined) return undefined;
    tree.applyUpdate(update);
  }
  return equalBytes(tree.rootHash, latest.body.rootHash)
    ? { tree, merkleRoot: latest.body, last }
    : undefined;
}

/**
 * Prepares an update, or returns undefined for invalid entries. A journal row may hold any bytes, because
 * only the resulting root hash authenticates it.
 */
function tryUpdate(tree: Tree, entries: Uint8Array): TreeUpdate | undefined {
  try {
    return tree.prepareUpdate(entries);
  } catch (error) {
    if (error instanceof HoldfastError || error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Compares the disk with the Merkle root in the token to find out whether either was rolled back. */
function compare({ tree, merkleRoot, last }: OnDisk, inToken: MerkleRoot | undefined): Chosen {
  if (inToken === undefined || inToken.sequence <= merkleRoot.sequence) return { tree, merkleRoot };
  const update = tryUpdate(tree, last?.entries ?? new Uint8Array());
  if (update === undefined || !equalBytes(update.rootHash, inToken.rootHash)) {
    return {
      tree,
      merkleRoot: {
        ...inToken,
        rootHash: tree.rootHash,
        slots: merkleRoot.slots,
        paged: merkleRoot.paged,
        quarantine: true,
      },
    };
  }
  tree.applyUpdate(update);
  return { tree, merkleRoot: inToken };
}

/**
 * Moves the counters of a token's pages to the disk. A crash leaves the pages, and the next start does it
 * again.
 */
function fromPages(
  disk: Disk,
  { pages, sequence, quarantined: quarantine, readmitted, vouched }: Proven,
): Chosen {
  disk.clear();
  const tree = emptyTree(disk.node);
  const entries = Array.from(pages.entries(), (entry) =>
    concatBytes(keyOfPaged(entry.subarray(0, TAG_BYTES)), entry.subarray(TAG_BYTES)),
  );
  tree.applyUpdate(tree.prepareUpdate(Buffer.concat(entries.sort(Buffer.compare))));
  const { slots } = pages;
  return {
    tree,
    merkleRoot: {
      sequence,
      rootHash: tree.rootHash,
      slots,
      quarantine,
      readmitted,
      vouched,
      paged: slots > 0,
    },
  };
}
