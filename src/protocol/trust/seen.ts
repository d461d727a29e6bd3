/**
 * The newest fleet entry, log tree and root that a client has seen. The client later refuses any older state.
 * (Attack: replay an old view after a key was replaced.) Two clients that compare what they have seen detect a log
 * that shows each a different view.
 *
 * Clients store the JSON of `formatSeen`. It is not secret. Somebody who changes it can only make a client
 * refuse.
 */

import { equalBytes, type Id, idFromBytes, idToBytes, isId } from '../base/bytes.ts';
import * as v from '../base/schema.ts';
import type { FleetEntry } from '../fleet/entry.ts';
import type { Checkpoint } from '../tlog/checkpoint.ts';
import { verifyConsistency } from '../tlog/merkle.ts';
import type { Root } from './root.ts';

const id = v.custom<Id>(
  (value) => typeof value === 'string' && isId(value),
  'expected 64 lower-case hex digits',
);

const schema = v.strictObject({
  /** Sequence and digest of the entry. */
  sequence: v.int(1),
  digest: id,
  /** Origin, number of leaves and root hash of the log. */
  origin: v.pipe(v.string(), v.minLength(1)),
  size: v.int(1),
  root: id,
  /** The text of the latest root.json. */
  roots: v.string(),
});

/** A view of a log: the newest entry, tree and root that a client has seen. */
export type Seen = Readonly<v.Output<typeof schema>>;

/** Returns the view of the log that a verified bundle gives. */
export function viewOf(
  { sequence, digest }: FleetEntry,
  { origin, size, root }: Checkpoint,
  roots: Root,
): Seen {
  return { sequence, digest, origin, size, root: idFromBytes(root), roots: roots.text };
}

/**
 * Serialises what was seen, for a file.
 * @param seen `seenAfter` of a verdict or of an audit
 * @returns JSON
 * @example
 * await writeFile('seen.json', formatSeen(requireTrusted(verdict).seenAfter));
 */
export function formatSeen(seen: Seen): string {
  return JSON.stringify(seen);
}

/**
 * Parses what `formatSeen` wrote.
 * @param text the saved JSON
 * @returns the view of the log, for the option `seen`
 * @throws `malformed`
 * @example
 * const seen = parseSeen(await readFile('seen.json', 'utf8'));
 * const verdict = verifyBundle(text, { ...options, seen });
 */
export function parseSeen(text: string): Seen {
  const value = v.parseJson(text, 'the saved state of the log');
  return v.decodeJson(schema, value, 'the saved state of the log is malformed');
}

/**
 * The relation of two views of a log. `same`. `consistent`: a proof shows that one contains the other.
 * `split`: the log showed two histories, which proves misbehaviour. `unproven`: there is no consistency
 * proof, or it does not fit. A log that cannot provide one is split.
 */
export type Comparison = 'same' | 'consistent' | 'split' | 'unproven';

/**
 * Compares two views of a log, of two people or of one person at two times.
 * @param one a view, such as `seenAfter` of a verdict
 * @param other the view to compare it with; the order does not matter
 * @param proof a consistency proof from the smaller tree to the larger one, from the log's tiles
 * @returns `split` if the log showed two histories: keep both views as proof
 * @throws nothing: a proof that does not fit gives `unproven`
 * @example
 * const isSplit = compareViews(parseSeen(mine), parseSeen(theirs)) === 'split';
 */
export function compareViews(one: Seen, other: Seen, proof?: readonly Uint8Array[]): Comparison {
  // Every entry names the digest of the previous one, so two entries with the same sequence belong to two
  // chains.
  if (one.sequence === other.sequence && one.digest !== other.digest) return 'split';
  if (one.origin !== other.origin) return 'unproven';
  if (one.size === other.size)
    return equalBytes(idToBytes(one.root), idToBytes(other.root)) ? 'same' : 'split';
  const [older, newer] = one.size < other.size ? [one, other] : [other, one];
  if (proof === undefined) return 'unproven';
  const claim = {
    oldSize: older.size,
    oldRoot: idToBytes(older.root),
    size: newer.size,
    root: idToBytes(newer.root),
    proof,
  };
  return verifyConsistency(claim) ? 'consistent' : 'unproven';
}

/** A view of the log, and who served it. */
export interface SourcedView {
  readonly from: string;
  readonly view: Seen;
}
export type Split = readonly [SourcedView, SourcedView];

/**
 * Finds two views that cannot belong to one log, although all parties signed both. (Attack: operator and
 * witness together show one person other keys than everybody else. Both views together are the proof.)
 */
export function findSplit(views: readonly SourcedView[]): Split | undefined {
  for (const [i, one] of views.entries()) {
    const other = views.slice(i + 1).find((later) => compareViews(one.view, later.view) === 'split');
    if (other !== undefined) return [one, other];
  }
  return undefined;
}
