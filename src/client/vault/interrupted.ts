/**
 * Changes of the passcode or the recovery code that were cut short. The low-level client finishes them in its
 * next call. A `Vault` must not: its app has told the person that the change failed. So it notes each change
 * before it begins, and afterwards finishes one only if a node has put it in force already.
 */
import { fail, HoldfastError, type Id, unlessLost, utf8 } from '#protocol/base';
import { type Deposited, failWithCause, type Memo, type UnreportedOwner } from '#protocol/client';
import type { WayIn } from '#protocol/registration';
import { hash } from '#protocol/statements';
import { generationOf, saveKept } from '../device-state/kept-registration.ts';
import { type Account, requireDeposited } from './account/account.ts';

/** What became of a change whose call threw or never returned. `waiting`: it is announced. */
export type Interrupted = 'took-effect' | 'no-effect' | 'waiting';

/** The note has a memo of its own, which earlier releases never read. */
const noteOf = ({ client }: Account, way: WayIn): Id => hash(utf8(`begun ${client.slot(way)}`));

export const loadNote = (account: Account, way: WayIn): Promise<Memo> =>
  account.memos.load(noteOf(account, way));

export const saveNote = (account: Account, way: WayIn, note: Memo): Promise<void> =>
  account.memos.save(noteOf(account, way), note);

/** Call it before anything that would send an unfinished deposit. @returns undefined if nothing was cut short */
export async function settle(account: Account, way: WayIn): Promise<Interrupted | undefined> {
  const { client, memos } = account;
  const { begun, deposit: setAside } = await loadNote(account, way);
  if (begun?.before === undefined) return undefined;
  const slot = client.slot(way);
  const { deposit: saved, ...rest } = await memos.load(slot);
  const open = saved?.told ? undefined : saved;
  const deposit = open ?? setAside;
  const { registration, proof, reports } = await client.status(way);
  const hasChanged = (registration?.generation ?? 0) > begun.before;
  // The low-level client has finished it.
  if (deposit === undefined) return hasChanged ? 'took-effect' : 'no-effect';
  if (deposit.votes && reports.some(({ generation }) => generation === generationOf(deposit))) {
    await memos.save(slot, { ...rest, deposit });
    const done = await client.finish(way);
    if (done?.kind === 'unfinished')
      failWithCause(done, 'an interrupted change is in force at some nodes only');
    return 'took-effect';
  }
  if (open?.announced && open.votes === undefined && !hasChanged) return 'waiting';
  if (open !== undefined) {
    // A node that is down may have it, so it is kept: only this device is sure to have all its shares.
    await saveNote(account, way, { begun, deposit });
    await saveKept(memos, slot);
    await saveKept(memos, slot, proof);
    await memos.save(slot, rest);
  }
  if ((registration?.generation ?? 0) >= generationOf(deposit)) await saveNote(account, way, {});
  return 'no-effect';
}

/** Drops what this device began in a slot and did not finish. */
export async function forgetChange(account: Account, way: WayIn): Promise<void> {
  const slot = account.client.slot(way);
  const { deposit, ...rest } = await account.memos.load(slot);
  if (deposit !== undefined) await account.memos.save(slot, rest);
  if ((await loadNote(account, way)).begun !== undefined) await saveNote(account, way, {});
}

/** Call it when the app is told what `settle` found. That a change took effect is told once. */
export async function told(account: Account, way: WayIn, outcome: Interrupted | undefined): Promise<void> {
  if (outcome === 'took-effect') await saveNote(account, way, {});
}

/** @throws `superseded`, once, if what the person is about to try may have been replaced without their knowing */
export async function refuseIfChanged(account: Account, way: WayIn): Promise<void> {
  const { begun } = await loadNote(account, way);
  const outcome = await settle(account, way);
  await told(account, way, outcome);
  if (outcome === 'took-effect' && begun?.before !== 0)
    fail(
      'superseded',
      `the last change of the ${way.kind.replace('-', ' ')} took effect although its call failed. No guess was made`,
    );
}

export interface Change {
  /** The generation in force. */
  readonly before: number;
  /** Set if the backup key is new to the vault. */
  readonly owner?: UnreportedOwner | undefined;
  /** Whether an announced change goes on. Otherwise this one takes its place. */
  readonly continues?: boolean;
}

/**
 * Makes a deposit or a deletion under a note. Call `settle` first.
 * @throws with the evidence `mayBeInForce` if an activation may have reached the nodes
 */
export async function change(
  account: Account,
  way: WayIn,
  { before, owner, continues }: Change,
  deposit: () => Promise<Deposited>,
): Promise<ReturnType<typeof requireDeposited>> {
  const { client, memos } = account;
  const slot = client.slot(way);
  const { begun: earlier, ...setAside } = await loadNote(account, way);
  const begun = { before: earlier?.before ?? before };
  // Without the owner keys, so that they are gone for certain when this call returns.
  await saveNote(account, way, { ...setAside, begun });
  try {
    const { deposit: saved, ...rest } = await memos.load(slot);
    if (saved?.announced && saved.votes === undefined && !continues) await memos.save(slot, rest);
    const done = requireDeposited(await deposit());
    // An error here would be that of a store of the app's own, and must not hide the success.
    await saveNote(account, way, {}).catch(() => undefined);
    return done;
  } catch (error) {
    const { deposit: saved } = await memos.load(slot);
    const isOpen = saved !== undefined && !saved.told;
    const owners = [...(earlier?.owners ?? []), ...(owner && isOpen ? [owner] : [])].slice(-OWNERS_MAX);
    const note = isOpen || earlier ? { ...setAside, begun: { ...begun, owners } } : {};
    await saveNote(account, way, note).catch(() => undefined);
    if (!(error instanceof HoldfastError) || !isOpen || saved.votes === undefined) throw error;
    const message = `${error.message}. The change may be in force: call again, or ask for the status`;
    return fail(error.code, message, { ...error.evidence, mayBeInForce: true }, error);
  }
}

/** Settles what was cut short in a slot, and then changes it under a note. */
export async function changeWay(
  account: Account,
  way: WayIn,
  deposit: Parameters<typeof change>[3],
): Promise<void> {
  await settle(account, way).catch(unlessLost);
  const status = await account.client.status(way).catch(unlessLost);
  await change(account, way, { before: status?.registration?.generation ?? 0, continues: true }, deposit);
}

/** Far more than a person tries in a row. */
const OWNERS_MAX = 16;
