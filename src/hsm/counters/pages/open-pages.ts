/**
 * Opens the counter store of a token. It takes ownership from any other process, verifies that the contents are
 * complete (proof.ts), records a new start, and removes superseded objects.
 *
 * A write that an earlier process abandoned may arrive late (docs/spec/token.md, "Late writes"). It does no
 * harm:
 * - a journal object, or the record of a start: The proof walks back from the highest sequence, and the fence
 *   keeps two starts from having one number.
 * - a root or a page: The fence has a higher version, and does not name that page.
 * - a fence: It outranks at most another copy of the same root.
 * - a digest: It says the same as its run. Later starts merge only their own objects, so no two digests overlap
 *   in part.
 * - a tree head: The disk had this write first, and the next start has a higher sequence.
 * - `C_DestroyObject`: Its handle still belongs to a superseded object. After a failure the node keeps those
 *   for 20 minutes, so that no new object gets one of their handles.
 */
import { randomBytes } from 'node:crypto';
import { alarm, equalBytes, fail, HoldfastError, toHex } from '#protocol/base';
import { CounterStore } from '../counter-store.ts';
import { type CleanUpOptions, startAndCleanUp } from '../leftovers.ts';
import { type Claim, needsStart, requireReadable, takeOwnership } from '../owner.ts';
import { type Found, type TokenStorage, verifiedIn } from '../token-objects.ts';
import { PageBackend, type PageOptions } from './page-store.ts';
import { type Proven, prove, storeIdIn } from './proof.ts';
import { salvage } from './salvage.ts';

export interface OpenOptions extends CleanUpOptions {
  /** The largest page that the token takes. Needed only to heal a store that has lost its root. */
  readonly pageBytes?: number;
}

/**
 * Reads and verifies the store without changing it or taking ownership.
 * @throws `token-unsuitable` naming what is missing
 */
export function inspectPages(storage: TokenStorage): Proven {
  const found = storage.findAll();
  requireReadable(found);
  return prove(verifiedIn(found));
}

/**
 * @throws `token-unsuitable` if the proof fails; `alarm` if the token has older counters than this process
 *   knows, or another owner
 */
export function openPages(storage: TokenStorage, options: OpenOptions & PageOptions = {}): CounterStore {
  const { knownSequence = 0n } = options;
  const named =
    storeIdIn(verifiedIn(storage.findAll('root'))) ??
    storeIdIn(verifiedIn(storage.findAll())) ??
    newStoreId(storage, options);
  const { owner, found: all } = takeOwnership(storage, named, options);
  if (all.some(({ verified }) => verified?.kind === 'tree')) refuseMissingFolder();
  const { proven, found } = proveOrHeal(storage, named, all, options);
  if (proven.sequence < knownSequence) {
    alarm('the token holds older counters than this process has seen', {
      found: `${proven.sequence}`,
      known: `${knownSequence}`,
    });
  }
  const handles = new Map(
    found.flatMap(({ handle, verified }) =>
      verified === undefined ? [] : [[toHex(verified.seal), handle] as const],
    ),
  );
  // Select only objects that are torn or not in use. A second handle to an object in use may be a copy, or
  // the very same object, so it stays until that object is superseded.
  const leftovers = found.filter(
    ({ verified }) =>
      verified === undefined || (verified.kind !== 'owner' && !proven.used.has(toHex(verified.seal))),
  );
  const tornFound = found.filter(({ verified }) => verified === undefined).length;
  const store = new CounterStore(new PageBackend(storage, { proven, owner, handles }, options), proven, {
    knownSequence,
    tornFound,
  });
  startAndCleanUp(storage, leftovers, options, () => {
    if (needsStart(options, proven.sequence)) store.restart(0n);
  });
  return store;
}

export function refuseMissingFolder(): never {
  return fail(
    'configuration',
    'countersDir: the counters of this token are outside of it. Name their folder again',
  );
}

const HEAL =
  'If the HSM is healthy, have the node heal from the others: holdfast node start --heal --config CONFIG, one node at a time';

/**
 * Makes a new store id for a token that has no intact counter object.
 * @throws `token-unsuitable` unless the node may heal
 */
export function newStoreId(storage: TokenStorage, { heal }: Claim): Uint8Array {
  if (heal) return randomBytes(16);
  requireReadable(storage.findAll());
  return fail('token-unsuitable', `there are no counters in the token. ${HEAL}`);
}

/**
 * Verifies that the pages and the journal are complete. If that fails and the node may heal, it rebuilds them
 * first.
 * @returns the verified store, and in `found` the token's objects after any rebuild
 */
export function proveOrHeal(
  storage: TokenStorage,
  storeId: Uint8Array,
  found: Found[],
  options: OpenOptions,
): { proven: Proven; found: Found[] } {
  try {
    requireReadable(found);
    return { proven: prove(verifiedIn(found)), found };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    if (!options.heal)
      throw error.code === 'token-unsuitable'
        ? new HoldfastError(error.code, `${error.message}. ${HEAL}`, error.evidence)
        : error;
  }
  const own = (all: readonly Found[]) =>
    verifiedIn(all).filter((verified) => equalBytes(verified.storeId, storeId));
  salvage(storage, storeId, own(found), options.pageBytes);
  const rebuilt = storage.findAll();
  return { proven: prove(own(rebuilt)), found: rebuilt };
}
