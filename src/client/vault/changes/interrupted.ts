/**
 * Handles interrupted changes of the passcode or the recovery code. The low-level client finishes such a
 * change in its next call. A `Vault` must not, because its app has told the person that the change failed. So
 * it saves a note before each change, and later finishes the change only if a node has already activated it.
 */
import { fail, type Id, unlessLost, utf8 } from '#protocol/base';
import {
  type Deposited,
  failInDoubt,
  failWithCause,
  InDoubt,
  type PendingOperations,
  type UnreportedOwner,
} from '#protocol/client';
import { type RecoveryMethodId, TYPED_METHODS } from '#protocol/registration';
import { hash } from '#protocol/statements';
import { type Account, requireDeposited } from '../account.ts';
import { dropDeposit, generationOf } from '../device-state/kept-registration.ts';

/**
 * The outcome of a change whose call threw or never returned. `waiting` means that the change is announced.
 */
export type Interrupted = 'took-effect' | 'no-effect' | 'waiting';

/**
 * Returns the storage key of a slot's note, which marks a change as begun. The note has a record of its own,
 * which earlier releases never read.
 */
const noteOf = ({ client }: Account, method: RecoveryMethodId): Id =>
  hash(utf8(`begun ${client.slot(method)}`));

export const loadNote = (account: Account, method: RecoveryMethodId): Promise<PendingOperations> =>
  account.pendingStore.load(noteOf(account, method));

export const saveNote = (
  account: Account,
  method: RecoveryMethodId,
  note: PendingOperations,
): Promise<void> => account.pendingStore.save(noteOf(account, method), note);

/**
 * Settles an interrupted change: finishes it if a node has activated it, leaves it if it is announced, and
 * otherwise sets it aside. Call it before anything that would send an unfinished deposit.
 * @returns undefined if no change was interrupted
 */
export async function settle(account: Account, method: RecoveryMethodId): Promise<Interrupted | undefined> {
  const { client, pendingStore } = account;
  const { begun, deposit: setAside } = await loadNote(account, method);
  if (begun?.before === undefined) return undefined;
  const slot = client.slot(method);
  const { deposit: saved, ...rest } = await pendingStore.load(slot);
  const open = saved?.told ? undefined : saved;
  const deposit = open ?? setAside;
  const { registration, reports } = await client.status(method);
  const hasChanged = (registration?.generation ?? 0) > begun.before;
  // No deposit is saved any more, so the low-level client has finished it.
  if (deposit === undefined) return hasChanged ? 'took-effect' : 'no-effect';
  if (deposit.votes && reports.some(({ generation }) => generation === generationOf(deposit))) {
    await pendingStore.save(slot, { ...rest, deposit });
    const done = await client.finish(method);
    if (done?.kind === 'unfinished')
      failWithCause(done, 'an interrupted change is active at some nodes only');
    return 'took-effect';
  }
  if (open?.announced && open.votes === undefined && !hasChanged) return 'waiting';
  if (open !== undefined) {
    // Keep the deposit in the note. A node that is down may have activated it, and only this device is sure
    // to have all its shares.
    await saveNote(account, method, { begun, deposit });
    await dropDeposit(pendingStore, slot);
  }
  if ((registration?.generation ?? 0) >= generationOf(deposit)) await saveNote(account, method, {});
  return 'no-effect';
}

/** Settles the interrupted changes of the passcode and the recovery code, unless their records are lost. */
export async function settleAll(fleets: readonly Account[]): Promise<void> {
  for (const at of fleets) for (const method of TYPED_METHODS) await settle(at, method).catch(unlessLost);
}

/**
 * Drops the saved activation of a failed call, for a slot whose changes `settle` does not track. Otherwise
 * the low-level client would send it before the next guess.
 */
export async function dropFailedActivation(account: Account, method: RecoveryMethodId): Promise<void> {
  const { deposit } = await account.pendingStore.load(account.client.slot(method));
  if (deposit?.votes !== undefined && !deposit.told)
    await dropDeposit(account.pendingStore, account.client.slot(method));
}

/** Discards this device's unfinished deposit in a slot, and the note about it. */
export async function forgetChange(account: Account, method: RecoveryMethodId): Promise<void> {
  await dropDeposit(account.pendingStore, account.client.slot(method));
  if ((await loadNote(account, method)).begun !== undefined) await saveNote(account, method, {});
}

/** Records that the app has been told what `settle` found, so that `took-effect` is reported only once. */
export async function told(
  account: Account,
  method: RecoveryMethodId,
  outcome: Interrupted | undefined,
): Promise<void> {
  if (outcome === 'took-effect') await saveNote(account, method, {});
}

/**
 * Prevents a guess if an interrupted change has replaced the passcode or code without the person knowing.
 * @throws `superseded`, once for each such change
 */
export async function refuseIfChanged(account: Account, method: RecoveryMethodId): Promise<void> {
  const { begun } = await loadNote(account, method);
  const outcome = await settle(account, method);
  await told(account, method, outcome);
  if (outcome === 'took-effect' && begun?.before !== 0)
    fail(
      'superseded',
      `the last change of the ${method.kind.replace('-', ' ')} took effect although its call failed. No guess was made`,
    );
}

export interface Change {
  /** The active generation before the change. */
  readonly before: number;
  /** The owner key of the backup key, if that is new to the vault. */
  readonly owner?: UnreportedOwner | undefined;
  /** Saves `owner` before the deposit is sent, so that it survives a crash too. */
  readonly savesOwner?: boolean | undefined;
  /** Whether to continue an already announced change. Otherwise this change replaces the announced one. */
  readonly continues?: boolean;
}

/**
 * Runs a deposit or a deletion, with a note on the device that lets `settle` detect an interruption. Call
 * `settle` first.
 * @throws with the evidence `mayBeInForce` if an activation may have reached the nodes
 */
export async function change(
  account: Account,
  method: RecoveryMethodId,
  { before, owner, savesOwner, continues }: Change,
  deposit: () => Promise<Deposited>,
): Promise<ReturnType<typeof requireDeposited>> {
  const { client, pendingStore } = account;
  const slot = client.slot(method);
  const { begun: earlier, ...setAside } = await loadNote(account, method);
  const begun = { before: earlier?.before ?? before };
  const withOwner = [...(earlier?.owners ?? []), ...(owner ? [owner] : [])].slice(-OWNERS_MAX);
  // By default, save the note without owner keys, so that none stays on the device if this call succeeds.
  await saveNote(account, method, {
    ...setAside,
    begun: savesOwner ? { ...begun, owners: withOwner } : begun,
  });
  try {
    const { deposit: saved, ...rest } = await pendingStore.load(slot);
    if (saved?.announced && saved.votes === undefined && !continues) await pendingStore.save(slot, rest);
    const done = requireDeposited(await deposit());
    // Ignore a failure to clear the note. Only an app's own store can throw here, and that must not hide the
    // success.
    await saveNote(account, method, {}).catch(() => undefined);
    return done;
  } catch (error) {
    // Load the saved deposit to see how far the change got. If the storage fails, report that the change may
    // be active.
    const { deposit: saved } = await pendingStore.load(slot).catch(() => failInDoubt(error, ASK_AGAIN));
    const wasSent = error instanceof InDoubt;
    const isOpen = wasSent || (saved !== undefined && !saved.told);
    const owners = isOpen ? withOwner : (earlier?.owners ?? []);
    const note = isOpen || earlier ? { ...setAside, begun: { ...begun, owners } } : {};
    await saveNote(account, method, note).catch(() => undefined);
    if (!wasSent && (!isOpen || saved?.votes === undefined)) throw error;
    return failInDoubt(error, ASK_AGAIN);
  }
}

const ASK_AGAIN = 'The change may be active: call again, or ask for the status';

/** Settles an interrupted change of a slot, and then makes this one. Only the passcode and the recovery code have notes. */
export async function changeMethod(
  account: Account,
  method: RecoveryMethodId,
  deposit: Parameters<typeof change>[3],
): ReturnType<typeof change> {
  if (!TYPED_METHODS.includes(method)) return requireDeposited(await deposit());
  await settle(account, method).catch(unlessLost);
  const status = await account.client.status(method).catch(unlessLost);
  return change(account, method, { before: status?.registration?.generation ?? 0, continues: true }, deposit);
}

/**
 * The maximum number of owner keys from failed `store` calls that a note keeps. It is far more than a person's
 * consecutive attempts.
 */
const OWNERS_MAX = 16;
