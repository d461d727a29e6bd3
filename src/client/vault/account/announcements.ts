/** What waits for the owner's objection, in all fleets of the account. `Vault` documents these calls. */
import { equalBytes, type HoldfastError, type Id, requireRecord, unlessLost } from '#protocol/base';
import { type Objector, type Owner, ownerOf } from '#protocol/client';
import { ALL_METHODS, PASSCODE, type RecoveryMethodId, type Registration } from '#protocol/registration';
import {
  type Cancellation,
  cancelChanges,
  failIfLate,
  type PendingChange,
  pendingChanges,
} from '../../low-level/pending-changes.ts';
import { isFleetFailure } from '../../transport/fleet-failure.ts';
import type { CallOptions } from '../results.ts';
import { readEarlierKeys } from '../rotation/earlier-keys.ts';
import { type Account, type BackupKey, inAllFleets, refuseKey, skipFleet } from './account.ts';

/** A change that still waits, in another fleet where the account has only other keys. */
export interface SkippedChange extends PendingChange {
  readonly outcome: 'skipped';
  /** The id of that fleet. */
  readonly fleet: Id;
}

/** What became of one announced change. */
export type CancelResult = Cancellation | SkippedChange;

/** Options of `Vault.cancel`. */
export interface CancelOptions extends CallOptions {
  /** Gets each change that neither this key nor an earlier one can stop. `announced` goes on listing it. */
  readonly onSkipped?: (change: SkippedChange) => void;
}

const objectionsIn = (results: readonly CancelResult[]): readonly Cancellation[] =>
  results.filter((result) => result.outcome !== 'skipped');

/** For a fleet that a rotation did not reach. */
type EarlierOwners = () => Promise<readonly Owner[]>;

export async function announced(account: Account): Promise<readonly PendingChange[]> {
  const { results, errors } = await despiteFailures(inAllFleets(account), (at) => announcedIn(at, account));
  // An empty list would say that all is well.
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
  // The next try would no longer list what was late.
  failIfLate(objectionsIn(results));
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
  const done = objectionsIn(results);
  failIfLate(done);
  return done.length;
}

/** A fleet or a slot that fails must not hide what waits in the others, or hold up an objection. */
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
    // What was announced in a fleet that the account has left cannot come into force.
    return at !== account && waiting.length > 0 && (await client.hasOwner()) === false ? [] : waiting;
  } catch (error) {
    if (at === account || !isFleetFailure(error)) throw error;
    // Accounts move only out of retiring fleets, and the outage of one active fleet must not reach all users.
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
  const objectorsOf = (objector: Owner): readonly Objector[] =>
    registrations
      .filter(({ core }) => equalBytes(core.ownerKey, objector.publicKey))
      .map((registration) => ({ registration, owner: objector }));
  const own = objectorsOf(owner);
  const objectors = own.length > 0 || at === account ? own : (await earlierOwners()).flatMap(objectorsOf);
  if (objectors.length > 0) return objectWithAny(at, waiting, objectors);
  // The key may be the right one, and its only record out of reach.
  if (errors.length > 0) throw errors[0];
  if (at !== account) return waiting.map((change) => ({ ...change, outcome: 'skipped', fleet: at.fleet.id }));
  requireRecord(await at.client.status(PASSCODE));
  return refuseKey();
}

async function registrationIn({ client }: Account, method: RecoveryMethodId): Promise<Registration[]> {
  const registration = await client.registration(method).catch(unlessLost);
  return registration === undefined ? [] : [registration];
}

/** Any method of a key can object, but a node takes only one whose record it has. */
async function objectWithAny(
  { client }: Account,
  waiting: readonly PendingChange[],
  objectors: readonly Objector[],
): Promise<readonly Cancellation[]> {
  const errors: HoldfastError[] = [];
  for (const objector of objectors) {
    try {
      return await cancelChanges(client, waiting, objector);
    } catch (error) {
      if (!isFleetFailure(error)) throw error;
      errors.push(error);
    }
  }
  // The next call would no longer list what was late.
  throw errors.find(({ code }) => code === 'stale-generation') ?? errors[0];
}
