/** The records and conflicts that a device keeps of an account, for the case that its fleet is restored. */
import type { Id } from '#protocol/base';
import {
  type Client,
  compareWithKept,
  completeKept,
  type KeptRecord,
  type Reconciled,
  type SlotStatus,
} from '#protocol/client';
import { slotId, type WayIn } from '#protocol/registration';
import { tryVerify } from '#protocol/statements';
import { isByLaterTokens, registrationOf } from '#protocol/votes';
import { keepSeen, loadKept, saveKept } from '../device-state/kept-registration.ts';
import type { MemoStore } from '../device-state/pending-store.ts';
import type { RunAt } from '../low-level/session.ts';
import { loadReconciled, reconciledMemoOf } from './conflicts.ts';

export interface Reader {
  readonly memos: MemoStore;
  /** Its place is the slot that the caller reads. */
  readonly client: Client;
  readonly run: RunAt;
}

export const slotAt = ({ client }: Reader, way: WayIn): Id => slotId({ ...client.place, way });

/** A damaged record counts as none, because it must not keep the person from the fleet's. */
export async function loadRecord(reader: Reader, way: WayIn): Promise<KeptRecord | undefined> {
  const kept = await loadKept(reader.memos, slotAt(reader, way));
  if (kept?.votes === undefined) return undefined;
  const record = { ...kept, votes: kept.votes };
  return tryVerify(() => registrationOf(record, reader.client.fleet)) && record;
}

/** Keeps the record of a status, with its copies for the spares. */
export async function keepRecord(reader: Reader, way: WayIn, status: SlotStatus): Promise<void> {
  const { memos, client } = reader;
  if (status.proof === undefined) return;
  const before = await loadRecord(reader, way);
  // A node that missed the restore may show a higher generation of the old tokens.
  if (before !== undefined && isByLaterTokens(before, status.proof)) return;
  // The first passcode since a restore is above the kept one, even while that is a conflict.
  const isChange = before !== undefined && isByLaterTokens(status.proof, before);
  if (isChange && compareWithKept(client.fleet, before, status) !== 'held') return;
  await keepSeen(memos, client.fleet, status);
  const kept = await loadRecord(reader, way);
  const completed = kept && completeKept(client, kept, status);
  if (completed !== undefined) await saveKept(memos, slotAt(reader, way), completed);
}

/** A full disk must not keep the person from their key. @returns whether it is saved */
export function saveReconciled(memos: MemoStore, account: Id, reconciled: Reconciled): Promise<boolean> {
  return memos.save(reconciledMemoOf(account), { reconciled }).then(
    () => true,
    () => false,
  );
}

/** Call it when this device has written the slot. */
export async function endConflict(memos: MemoStore, account: Id, slot: Id): Promise<void> {
  const { tokens, conflicts } = await loadReconciled(memos, account);
  const others = conflicts.filter((conflict) => conflict.slot !== slot);
  if (others.length < conflicts.length) await saveReconciled(memos, account, { tokens, conflicts: others });
}

/** Also forgets the missing records, or the next read would report them again. */
export async function dismissConflicts(memos: MemoStore, account: Id): Promise<void> {
  const { tokens, conflicts } = await loadReconciled(memos, account);
  for (const { slot, state } of conflicts) if (state === 'missing') await saveKept(memos, slot);
  if (conflicts.length > 0) await saveReconciled(memos, account, { tokens, conflicts: [] });
}
