/**
 * Ensures that only one process, the owner, writes a token's counters at a time. A second process that opens the
 * store replaces the owner object. The first process looks for its own owner object after every write, before it
 * reports success. If the object was replaced, it refuses permanently (`alarm`). PKCS#11 has no locks for this.
 *
 * Only another process's owner object proves a takeover. If this process merely cannot read its own, the HSM may be
 * failing, so it reports `token-unavailable`.
 */
import { randomBytes } from 'node:crypto';
import { alarm, equalBytes, fail } from '#protocol/base';
import { answerOf } from '../pkcs11/binding/failure.ts';
import type { Found, Stored, TokenStorage } from './token-objects.ts';

/** Identifies the process that opens a counter store, and what it already knows. */
export interface Claim {
  /** 16 bytes that name this process in the token, for as long as it runs. */
  readonly owner?: Uint8Array;
  /** The last sequence that this process knows to be durable, if it opens the token again after losing it. */
  readonly knownSequence?: bigint;
  /** True if this process closed the counter store on purpose, after all of its writes succeeded. */
  readonly resumes?: boolean;
  /** Whether the node may continue in quarantine with the remaining counters, if some are damaged or lost. */
  readonly heal?: boolean;
}

/**
 * Whether opening the counter store must record a new start (epoch). That is unnecessary if this process closed the
 * store on purpose, and finds it unchanged. A new start would make the votes of running attempts invalid
 * (quorum/member/rollback.ts, rule 2).
 */
export function needsStart({ knownSequence, resumes }: Claim, foundSequence: bigint): boolean {
  return resumes !== true || foundSequence !== knownSequence;
}

const TAKEN = 'another process took this token: this process counts no more guesses';
const REMOVALS = 3;

const ownersIn = (found: readonly Found[]): Found[] =>
  found.filter(({ verified }) => verified?.kind === 'owner');

/**
 * Replaces any other owner.
 * @returns `found`: all objects, read when no other process could write any more
 * @throws `alarm` if this process was the owner and was replaced. (Otherwise a node that reconnects would
 *   take the token from the standby host that now owns its store.)
 */
export function takeOwnership(
  storage: TokenStorage,
  storeId: Uint8Array,
  claim: Claim,
): { owner: Stored; found: Found[] } {
  const { owner: nonce = randomBytes(16), knownSequence = 0n } = claim;
  const { value } = storage.seal(storeId, 'owner', { nonce });
  const isOurs = (object: Stored) => equalBytes(object.value, value);
  let found = storage.findAll('owner');
  if (knownSequence > 0n && !found.some(isOurs)) {
    found = storage.findAll();
    requireReadable(found);
    if (!found.some(isOurs) && ownersIn(found).length > 0) alarm(TAKEN);
  }
  const owner = found.find(isOurs) ?? { value, handle: storage.store('owner', value) };
  const others = () => ownersIn(found).filter((object) => !isOurs(object));
  for (let removals = 0; removals < REMOVALS; removals += 1) {
    for (const other of others()) storage.discard(other);
    found = storage.findAll();
    checkOwner(storage, owner);
    if (others().length === 0) return { owner, found };
  }
  return fail('token-unavailable', 'the token does not destroy the object of its last owner', {
    call: 'C_DestroyObject',
  });
}

/**
 * Throws unless this process still owns the store. Call it before reporting a write, and before destroying
 * objects that a new owner may need.
 */
export function checkOwner(storage: TokenStorage, owner: Stored): void {
  if (storage.holds(owner)) return;
  const found = storage.findAll('owner');
  const mayBeOurs = ({ value, unreadable }: Found) =>
    unreadable !== undefined || equalBytes(value, owner.value);
  if (ownersIn(found).length > 0 && !found.some(mayBeOurs)) alarm(TAKEN);
  fail('token-unavailable', 'the token no longer knows an object by its handle');
}

/**
 * Throws if any object is unreadable, because it may hold the last counted guess.
 * @throws `token-unavailable`
 */
export function requireReadable(found: readonly Found[]): void {
  const cause = found.find(({ unreadable }) => unreadable !== undefined)?.unreadable;
  if (cause === undefined) return;
  const advice =
    'If the HSM is healthy and this lasts, have the node heal: holdfast node start --heal --config CONFIG';
  fail('token-unavailable', `an object with counters cannot be read. ${advice}`, answerOf(cause), cause);
}
