/**
 * Opens a counter tree. It takes the token from any other process, and finds the newest counters that the token has
 * sealed. It handles these cases:
 *
 * - The disk has one write more than the token. That write was never acknowledged, and is dropped.
 * - The disk lacks writes that the token knows. It was rolled back, so the node continues in quarantine.
 * - The disk has nothing that the token has sealed. The node does not start, unless it may heal. Then it begins with no
 *   counters, in quarantine (docs/operations.md, "Downgrade"). It does the same if it may heal and part of the tree
 *   is damaged.
 * - The token has older summits (outside.ts) than the disk, or none. A power cut destroyed them, or the token was
 *   rolled back. The node uses the disk, and the others find out what is missing (docs/design.md, "Rollback").
 * - The disk has the counters of another token. The node does not start, and changes nothing.
 * - The token has pages. Their counters move to the disk, once.
 */
import { concatBytes, equalBytes } from '../../../protocol/base/bytes.ts';
import { alarm, fail, HoldfastError } from '../../../protocol/base/errors.ts';
import { Bank } from '../bank/bank.ts';
import { TAG_BYTES } from '../bank/entry.ts';
import { decodeObject, encodeObject, type Whole } from '../bank/objects.ts';
import { type Claim, needsStart, sweep, takeOwnership } from '../bank/owner.ts';
import { prove } from '../bank/proof.ts';
import type { Found as Held, Shelf } from '../bank/shelf.ts';
import type { Disk, Row } from './disk.ts';
import { keyOfPaged, Outside, type Summit } from './outside.ts';
import { emptyTree, Tree } from './tree.ts';

export interface TreeOptions extends Claim {
  /** Whether the node may begin with no counters, in quarantine, if the disk has lost them. */
  readonly heal?: boolean;
}

/** The counters that the node continues with. */
interface Settled {
  readonly tree: Tree;
  readonly summit: Summit;
}

/** The state on the disk before its last write, and that write. */
interface Kept extends Settled {
  readonly last: Row | undefined;
}

/** The intact summits in the token, the newest first. There are none if the counters are in the token. */
function summitsIn(shelf: Shelf): Held[] {
  const summits = shelf.findAll('tree').filter(({ whole }) => whole !== undefined);
  return summits.toSorted((a, b) => (sequenceOf(a.whole) < sequenceOf(b.whole) ? 1 : -1));
}

/** @returns the token's summit of the counters on disk; undefined if it has none */
export function inspectSummit(shelf: Shelf): Summit | undefined {
  const newest = summitsIn(shelf)[0]?.whole;
  return newest?.kind === 'tree' ? newest.body : undefined;
}

/**
 * @throws `configuration` if the disk has lost the counters, or has those of another token; `token-unsuitable`; `alarm`
 *   as `openBank`
 */
export function openTree(shelf: Shelf, disk: Disk, options: TreeOptions = {}): Bank {
  const { knownSequence = 0n, heal = false } = options;
  const bank = bankOf(shelf, disk);
  requireOwn(shelf, disk, bank);
  const owner = takeOwnership(shelf, bank, options);
  const newest = keepNewest(shelf);
  const found = shelf.findAll();
  const { tree, summit } = choose(disk, shelf, bank, newest, found, heal);
  if (summit.sequence < knownSequence) {
    alarm('the counters are older than this process has seen', { found: `${summit.sequence}`, known: `${knownSequence}` });
  }
  const sealed = encodeObject((message) => shelf.mac(message), bank, 'tree', summit).value;
  disk.settle(tree.fresh, sealed);
  tree.written();
  const { slots, paged, quarantine: quarantined } = summit;
  const outside = new Outside(shelf, disk, { bank, owner, newest: newest?.handle, tree, slots, paged, sealed });
  const tornFound = found.filter(({ whole }) => whole === undefined).length;
  const opened = new Bank(outside, { ...summit, quarantined }, { knownSequence, tornFound });
  if (needsStart(options, summit.sequence)) opened.restart(0n);
  // Now the token names the tree, so the pages that the counters came from are not needed any more.
  for (const { handle, whole } of found) if (whole?.kind !== 'owner' && whole?.kind !== 'tree') sweep(shelf, handle);
  return opened;
}

/**
 * Returns the bank's id. A power cut may destroy all token objects that the host has not synced, and leave only the
 * disk.
 */
function bankOf(shelf: Shelf, disk: Disk): Uint8Array {
  const held = shelf.findAll().find(({ whole }) => whole !== undefined)?.whole ?? unseal(shelf, disk.base());
  return held?.bank ?? fail('token-unsuitable', 'there are no counters in the token');
}

/** Refuses counters of another node, which moving or healing would erase. */
function requireOwn(shelf: Shelf, disk: Disk, bank: Uint8Array): void {
  const base = disk.base();
  if (base === undefined || equalBytes(unseal(shelf, base)?.bank ?? new Uint8Array(), bank)) return;
  const ways = "Name this node's own folder. If it is lost, or if the counters still are in the token, name an empty one";
  fail('configuration', `countersDir: another token sealed the counters in this folder, or they are damaged. ${ways}`);
}

function unseal(shelf: Shelf, value: Uint8Array | undefined): (Whole & { readonly kind: 'tree' }) | undefined {
  const whole = value && decodeObject((message) => shelf.mac(message), value);
  return whole?.kind === 'tree' ? whole : undefined;
}

/** Destroys all summits but the newest. */
function keepNewest(shelf: Shelf): Held | undefined {
  const [newest, ...older] = summitsIn(shelf);
  for (const { handle } of older) sweep(shelf, handle);
  return newest;
}

/** The last commit that an object knows of. */
function sequenceOf(whole: Whole | undefined): bigint {
  if (whole?.kind === 'tree' || whole?.kind === 'root') return whole.body.sequence;
  return whole?.kind === 'journal' || whole?.kind === 'digest' ? whole.body.last : 0n;
}

function choose(disk: Disk, shelf: Shelf, bank: Uint8Array, newest: Held | undefined, found: readonly Held[], heal: boolean): Settled {
  const summit = newest?.whole?.kind === 'tree' ? newest.whole.body : undefined;
  const kept = read(disk, shelf, bank);
  const wholes = found.flatMap(({ whole }) => whole ?? []);
  const inPages = wholes.reduce((latest, whole) => (sequenceOf(whole) > latest ? sequenceOf(whole) : latest), 0n);
  const isPaged = wholes.some(({ kind }) => kind === 'root');
  if (summit === undefined && isPaged && (kept === undefined || kept.summit.sequence < inPages)) return fromPages(disk, wholes);
  if (kept !== undefined && (!heal || kept.tree.isWhole())) return compare(kept, summit);
  const latest = kept !== undefined && (summit === undefined || summit.sequence < kept.summit.sequence) ? kept.summit : summit;
  if (latest === undefined) return fail('token-unsuitable', 'the counters are neither in the token nor in countersDir');
  if (!heal) {
    const ways = 'put that folder back, or have the node heal from the others: holdfast node start --heal, one node at a time';
    fail('configuration', `countersDir: the counters of this token are not there. Either ${ways}`, { slots: latest.slots });
  }
  disk.clear();
  const tree = emptyTree(disk.node);
  return { tree, summit: { ...latest, top: tree.top, slots: 0, quarantine: true, paged: false } };
}

/**
 * Reads the state on the disk that verifies.
 * @returns undefined if it has nothing that the token has sealed, or only a part
 */
function read(disk: Disk, shelf: Shelf, bank: Uint8Array): Kept | undefined {
  const journal = disk.journal();
  const last = journal.pop();
  const [base, latest] = [unseal(shelf, disk.base()), unseal(shelf, last?.before ?? disk.base())];
  if (base === undefined || latest === undefined || !equalBytes(latest.bank, bank)) return undefined;
  const tree = new Tree(disk.node, base.body.top);
  try {
    for (const { entries } of journal) tree.adopt(tree.grow(entries));
  } catch (error) {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  }
  return equalBytes(tree.top, latest.body.top) ? { tree, summit: latest.body, last } : undefined;
}

/** Compares the disk with the summit in the token to find out whether either was rolled back. */
function compare({ tree, summit, last }: Kept, inToken: Summit | undefined): Settled {
  if (inToken === undefined || inToken.sequence <= summit.sequence) return { tree, summit };
  const growth = tree.grow(last?.entries ?? new Uint8Array());
  if (!equalBytes(growth.top, inToken.top)) {
    return { tree, summit: { ...inToken, top: tree.top, slots: summit.slots, paged: summit.paged, quarantine: true } };
  }
  tree.adopt(growth);
  return { tree, summit: inToken };
}

/** Moves the counters of a token's pages to the disk. A crash leaves the pages, and the next start does it again. */
function fromPages(disk: Disk, wholes: readonly Whole[]): Settled {
  const { pages, sequence, quarantined: quarantine, readmitted, vouched } = prove(wholes.filter(({ kind }) => kind !== 'tree'));
  disk.clear();
  const tree = emptyTree(disk.node);
  const entries = Array.from(pages.entries(), (entry) => concatBytes(keyOfPaged(entry.subarray(0, TAG_BYTES)), entry.subarray(TAG_BYTES)));
  tree.adopt(tree.grow(Buffer.concat(entries.sort(Buffer.compare))));
  const { slots } = pages;
  return { tree, summit: { sequence, top: tree.top, slots, quarantine, readmitted, vouched, paged: slots > 0 } };
}
