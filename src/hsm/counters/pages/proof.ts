/**
 * Proves that the objects in a token form a complete counter store, or refuses and names what is missing.
 * Pure; the invariants are in test/hsm/counters/invariants.test.ts.
 *
 * The proof relies on how counters/counter-store.ts writes. Every acknowledged commit is in one complete
 * journal object. The journal is a chain from the root's anchor. A root is written after the pages that it
 * names, and an old page, root or journal object is destroyed only after the new root is complete. So after a
 * crash the newest complete root has all its pages, and the journal after its anchor has no gaps. A gap means
 * that something else happened, and is refused (`token-unsuitable`).
 *
 * A torn journal object at the very end is dropped, because it was never acknowledged. If the token's host
 * does not sync (SoftHSM), a power cut can also tear an acknowledged one. Such tokens have class `host`:
 * after each start the node does not vote until the others vouch for it (docs/spec/protocol.md, "Rollback").
 */
import { type Evidence, equalBytes, fail, toHex } from '#protocol/base';
import { decrease, isReset } from '../entry.ts';
import { DIGEST_ENTRY_BYTES, type Page, type Root, type VerifiedObject } from '../objects.ts';
import { commitsOf, covers, type Link, linkOf, startOf } from './journal.ts';
import { Pages } from './pages.ts';

export interface Proven {
  readonly storeId: Uint8Array;
  readonly root: Root;
  readonly rootSeal: Uint8Array;
  /** The pages with the journal applied. */
  readonly pages: Pages;
  /** The journal objects and digests after the anchor, in order. */
  readonly chain: readonly Link[];
  readonly sequence: bigint;
  /** The `previous` of the next journal object. */
  readonly tailSeal: Uint8Array;
  readonly quarantined: boolean;
  /** Number of the latest fleet entry that readmitted members; 0 for none. */
  readonly readmitted: number;
  /** The sequence found at the first start since the others last vouched, or `ALL_VOUCHED`. */
  readonly vouched: bigint;
  /** Hex of the seals of all objects in use. Other complete objects are left over and may be destroyed. */
  readonly used: ReadonlySet<string>;
}

const refuse = (what: string, evidence?: Evidence): never =>
  fail('token-unsuitable', `the counters in the token are not proven: ${what}`, evidence);

/**
 * Whether the object is a page without commits. Such a page may be left from an interrupted creation, which
 * chose another id for the store.
 */
export const isBlank = (object: VerifiedObject): boolean =>
  object.kind === 'page' && object.body.version === 0n;

/** The id of the store that these objects belong to. */
export const storeIdIn = (objects: readonly VerifiedObject[]): Uint8Array | undefined =>
  objects.find((object) => !isBlank(object))?.storeId;

/** @throws `token-unsuitable` naming what is missing or contradicts itself */
export function prove(found: readonly VerifiedObject[]): Proven {
  // Remove duplicates. A token may list an object twice, and a cluster may have two copies of it.
  const objects = [...new Map(found.map((object) => [toHex(object.seal), object])).values()];
  const storeId =
    storeIdIn(objects) ??
    refuse(objects.length === 0 ? 'there are none' : 'there is no complete root object');
  if (objects.some((object) => !isBlank(object) && !equalBytes(object.storeId, storeId)))
    refuse('two counter banks are in one token');
  const { body: root, seal: rootSeal } = newestRoot(objects);
  const chain = journalAfter(root, objects);
  const tail = chain.at(-1);
  const sequence = tail?.last ?? root.anchor;
  if (sequence < root.sequence)
    refuse('the end of the journal is missing', { found: `${sequence}`, expected: `${root.sequence}` });
  const named = root.pages.map(({ seal }, index) => namedPage(objects, seal, index, root.pages.length));
  const pages = new Pages(named, root.pageBytes);
  for (const link of chain) apply(pages, root, link);
  return {
    storeId,
    root,
    rootSeal,
    pages,
    chain,
    sequence,
    tailSeal: tail?.end ?? root.anchorSeal,
    vouched: tail?.vouched ?? root.vouched,
    ...quarantineOf(root, chain),
    used: new Set(
      [rootSeal, ...root.pages.map(({ seal }) => seal), ...chain.map(({ seal }) => seal)].map(toHex),
    ),
  };
}

/**
 * Replays the journal to find the quarantine state. A quarantine lasts until a fleet entry readmits the node,
 * or a later root says that it is over.
 */
function quarantineOf(root: Root, chain: readonly Link[]): Pick<Proven, 'quarantined' | 'readmitted'> {
  return chain
    .filter(({ last }) => last > root.sequence)
    .reduce(
      ({ quarantined, readmitted }, link) =>
        link.readmitted > 0
          ? { quarantined: link.quarantine, readmitted: link.readmitted }
          : { quarantined: quarantined || link.quarantine, readmitted },
      { quarantined: root.quarantine, readmitted: root.readmitted },
    );
}

function newestRoot(objects: readonly VerifiedObject[]): { body: Root; seal: Uint8Array } {
  const roots = objects
    .filter((object) => object.kind === 'root')
    .toSorted((a, b) => (a.body.version < b.body.version ? 1 : -1));
  const [newest, second] = roots;
  if (newest === undefined) return refuse('there is no complete root object');
  if (second !== undefined && second.body.version === newest.body.version)
    refuse('there are two roots', { version: `${newest.body.version}` });
  if (newest.body.pages.length === 0) refuse('the root names no page');
  return newest;
}

/**
 * Checks that each page states the index under which the root names it. So the pages cover the hash space
 * exactly once.
 */
function namedPage(objects: readonly VerifiedObject[], seal: Uint8Array, index: number, pages: number): Page {
  const page = objects.find((object) => object.kind === 'page' && equalBytes(object.seal, seal));
  if (page?.kind !== 'page') return refuse('a page is missing', { index, pages });
  if (page.body.index !== index || page.body.pages !== pages)
    refuse('a page is in the wrong position', { index, found: page.body.index });
  return page.body;
}

function journalAfter(root: Root, objects: readonly VerifiedObject[]): Link[] {
  const later = objects
    .flatMap((object) => (object.kind === 'journal' || object.kind === 'digest' ? linkOf(object) : []))
    .filter(({ last }) => last > root.anchor);
  const chain = chainTo(root, later);
  for (const [i, link] of chain.entries()) checkStep(chain[i - 1]?.last ?? root.anchor, link);
  const fork = later.find((link) => !chain.includes(link) && !isSuperseded(link, root, chain, later));
  if (fork !== undefined) refuse('the journal forks', { sequence: `${fork.first}` });
  return chain;
}

/**
 * Builds the chain backwards, from the highest sequence to the anchor. Going forwards, the record of a start
 * that arrived late would look like the chain's continuation.
 */
function chainTo({ anchor, anchorSeal }: Root, links: readonly Link[]): Link[] {
  const latestThenLongest = links
    .filter(({ first }) => first > anchor)
    .toSorted((a, b) => Number(b.last - a.last || a.first - b.first));
  const chain = latestThenLongest.slice(0, 1);
  for (let [head] = chain; head !== undefined && !equalBytes(head.previous, anchorSeal); [head] = chain) {
    const { previous, first } = head;
    chain.unshift(
      latestThenLongest.find(({ end, last }) => last < first && equalBytes(end, previous)) ??
        refuse('the journal has a gap', { before: `${first}` }),
    );
  }
  return chain;
}

/** Whether an object outside the chain is harmless: it holds no acknowledged commit that the chain lacks. */
function isSuperseded(stray: Link, root: Root, chain: readonly Link[], all: readonly Link[]): boolean {
  // The chain already covers the object. A crash after writing a digest leaves the merged objects behind, and
  // a late digest may end at an object of the chain.
  if (chain.some((link) => covers(link, stray) || equalBytes(link.end, stray.end))) return true;
  const start = startOf(stray.first);
  const next = chain.find(({ first }) => startOf(first) > start);
  if (next === undefined) return false;
  // A process that lost the token may have written one more object, which is not acknowledged.
  if (equalBytes(next.previous, stray.previous)) return true;
  // A start without any later write is harmless too, because nothing depends on it.
  const isAlone = all.every((link) => link === stray || startOf(link.first) !== start);
  return isAlone && start > startOf(root.anchor) && stray.first === stray.last && stray.entries.length === 0;
}

function checkStep(last: bigint, { kind, first, last: end, entries }: Link): void {
  const count = BigInt(entries.length / DIGEST_ENTRY_BYTES);
  const newStart = startOf(first) > startOf(last) && (kind === 'digest' || count === 0n);
  if (!newStart && first !== last + 1n)
    refuse('the journal has a gap', { before: `${first}`, after: `${last}` });
  const isConsistent =
    kind === 'digest'
      ? end >= first && startOf(end) === startOf(first)
      : end === first + (count === 0n ? 0n : count - 1n);
  if (!isConsistent) refuse('a journal object miscounts its commits', { first: `${first}` });
}

/**
 * Applies the commits that a page lacks. The page already has the older ones, and counters may only go
 * forward, or be reset.
 */
function apply(pages: Pages, root: Root, link: Link): void {
  for (const { sequence, key, counters } of commitsOf(link)) {
    const index = pages.indexOf(key);
    if (sequence <= (root.pages[index]?.through ?? 0n)) continue;
    const backwards = decrease(pages.read(key), counters);
    if (backwards !== undefined && !isReset(counters))
      refuse('a counter in the journal goes backwards', { name: backwards, sequence: `${sequence}` });
    pages.write(key, counters, sequence);
  }
}
