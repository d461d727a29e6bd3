/** Lists and cancels announced changes in all fleets of the account. `Vault` documents these calls. */
import { equalBytes, type HoldfastError, type Id, requireRecord, unlessLost } from '#protocol/base';
import { type Objector, type Owner, ownerOf } from '#protocol/client';
import { ALL_METHODS, PASSCODE, type RecoveryMethodId, type Registration } from '#protocol/registration';
import { type Account, type BackupKey, inAllFleets, refuseKey, skipFleet } from '../account.ts';
import {
  type Cancellation,
  cancelChanges,
  failIfLate,
  type PendingChange,
  pendingChanges,
} from '../low-level/pending-changes.ts';
import type { CallOptions } from '../results.ts';
import { readEarlierKeys } from '../rotation/earlier-keys.ts';
import { isFleetFailure } from '../transport/fleet-failure.ts';

/** An announced change that could not be cancelled, because the account has only other keys in that fleet. */
export interface SkippedChange extends PendingChange {
  readonly outcome: 'skipped';
  /** The id of that fleet. */
  readonly fleet: Id;
}

/** The outcome of cancelling one announced change. */
export type CancelResult = Cancellation | SkippedChange;

/** Options of `Vault.cancel`. */
export interface CancelOptions extends CallOptions {
  /**
   * Called for each change that neither this key nor an earlier one can cancel. `announced` goes on listing
   * it.
   */
  readonly onSkipped?: (change: SkippedChange) => void;
}

const cancellationsIn = (results: readonly CancelResult[]): readonly Cancellation[] =>
  results.filter((result) => result.outcome !== 'skipped');

/** Loads the owner keys of earlier backup keys. They are needed in a fleet that a rotation did not reach. */
type EarlierOwners = () => Promise<readonly Owner[]>;

export async function announced(account: Account): Promise<readonly PendingChange[]> {
  const { results, errors } = await despiteFailures(inAllFleets(account), (at) => announcedIn(at, account));
  // Throw if a fleet failed and nothing was found, because an empty list would say that all is well.
  if (results.length === 0 && errors.length > 0) throw errors[0];
  return results;
}

export async function cancelAll(
  account: Account,
  owner: Owner,
  earlierOwners: EarlierOwners,
): Promise<readonly CancelResult[]> {
  const { results, errors } = await despiteFailures(inAllFleets(account), (at) =>
    cancelIn(at, account, owner, earlierOwners),
  );
  if (errors.length === 0) return results;
  // Report changes that took effect before they could be cancelled ahead of other errors: a retry would no longer
  // list them.
  failIfLate(cancellationsIn(results));
  throw errors[0];
}

export async function cancelWithKey(
  account: Account,
  key: BackupKey,
  { onSkipped }: CancelOptions,
): Promise<number> {
  const earlierOwners = async () => (await readEarlierKeys(account, key)).map(ownerOf);
  const results = await cancelAll(account, ownerOf(key), earlierOwners);
  for (const result of results) if (result.outcome === 'skipped') onSkipped?.(result);
  const done = cancellationsIn(results);
  failIfLate(done);
  return done.length;
}

/**
 * Runs `work` for each item, and collects fleet failures instead of throwing them. One failing fleet or slot
 * must not hide the announcements in the others, or delay a cancellation.
 */
async function despiteFailures<Item, T>(
  items: readonly Item[],
  work: (item: Item) => Promise<readonly T[]>,
): Promise<{ results: readonly T[]; errors: readonly Error[] }> {
  const results: T[] = [];
  const errors: Error[] = [];
  for (const item of items) {
    try {
      results.push(...(await work(item)));
    } catch (error) {
      if (!isFleetFailure(error)) throw error;
      errors.push(error);
    }
  }
  return { results, errors };
}

async function announcedIn(at: Account, account: Account): Promise<readonly PendingChange[]> {
  const { client } = at;
  try {
    const waiting = await pendingChanges(client, (await client.events(PASSCODE)).events);
    // Ignore announcements in a fleet that the account has left: they can never take effect.
    return at !== account && waiting.length > 0 && (await client.hasOwner()) === false ? [] : waiting;
  } catch (error) {
    if (at === account || !isFleetFailure(error)) throw error;
    // Report the skipped fleet only if it or this vault's fleet is retiring. Accounts move only out of
    // retiring fleets, and an outage of one active fleet must not affect the users of the others.
    if (!at.isActive || !account.isActive) skipFleet(at)(error);
    return [];
  }
}

async function cancelIn(
  at: Account,
  account: Account,
  owner: Owner,
  earlierOwners: EarlierOwners,
): Promise<readonly CancelResult[]> {
  const waiting = await announcedIn(at, account);
  if (waiting.length === 0) return [];
  const { results: registrations, errors } = await despiteFailures(ALL_METHODS, (method) =>
    registrationIn(at, method),
  );
  const cancellersOf = (canceller: Owner): readonly Objector[] =>
    registrations
      .filter(({ core }) =>
        [core.ownerKey, core.unlockKey].some((key) => equalBytes(key, canceller.publicKey)),
      )
      .map((registration) => ({ registration, owner: canceller }));
  const own = cancellersOf(owner);
  const cancellers = own.length > 0 || at === account ? own : (await earlierOwners()).flatMap(cancellersOf);
  if (cancellers.length > 0) return cancelWithAny(at, waiting, cancellers);
  // Prefer the fleet's error to "wrong key": the key may be right, and its only record unreachable.
  if (errors.length > 0) throw errors[0];
  if (at !== account) return waiting.map((change) => ({ ...change, outcome: 'skipped', fleet: at.fleet.id }));
  requireRecord(await at.client.status(PASSCODE));
  return refuseKey();
}

async function registrationIn({ client }: Account, method: RecoveryMethodId): Promise<Registration[]> {
  const registration = await client.registration(method).catch(unlessLost);
  return registration === undefined ? [] : [registration];
}

/**
 * Tries to cancel the changes with each recovery method in turn. Any method of the key may cancel, but a node
 * accepts only a method whose record it has.
 */
async function cancelWithAny(
  { client }: Account,
  waiting: readonly PendingChange[],
  cancellers: readonly Objector[],
): Promise<readonly Cancellation[]> {
  const errors: HoldfastError[] = [];
  for (const canceller of cancellers) {
    try {
      return await cancelChanges(client, waiting, canceller);
    } catch (error) {
      if (!isFleetFailure(error)) throw error;
      errors.push(error);
    }
  }
  // Prefer the error that says a change took effect before its cancellation, because a retry would no longer
  // list that change.
  throw errors.find(({ code }) => code === 'stale-generation') ?? errors[0];
}
