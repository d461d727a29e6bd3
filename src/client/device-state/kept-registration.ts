/**
 * Keeps the latest proven registration that a device has made or seen, to bring it back if all nodes lose
 * it (docs/spec/protocol.md, "Lost records") or are restored from before it (docs/spec/restore.md).
 * It has a memo of its own, which earlier releases never read.
 */
import { type Id, utf8 } from '#protocol/base';
import type { PendingDeposit, SlotStatus } from '#protocol/client';
import type { Fleet } from '#protocol/fleet';
import { decodeMessage, hash } from '#protocol/statements';
import type { MemoStore } from './pending-store.ts';

const memoOf = (slot: Id): Id => hash(utf8(`registration ${slot}`));

export const generationOf = (kept: PendingDeposit | undefined): number =>
  kept ? decodeMessage('unlock/activate', kept.activation.bytes).generation : 0;

/** The copy is a precaution, so a store that fails here must not fail the operation. */
export async function loadKept(memos: MemoStore, slot: Id): Promise<PendingDeposit | undefined> {
  return (await memos.load(memoOf(slot)).catch(() => undefined))?.deposit;
}

export async function saveKept(memos: MemoStore, slot: Id, deposit?: PendingDeposit): Promise<void> {
  await memos.save(memoOf(slot), deposit ? { deposit } : {}).catch(() => undefined);
}

/** Keeps a deposit of this device once a quorum has voted for it. */
export async function keepDeposited(memos: MemoStore, slot: Id, deposit?: PendingDeposit): Promise<void> {
  if (deposit?.votes === undefined || deposit.told) return;
  const { registration, votes, activation, copies } = deposit;
  await saveKept(memos, slot, { registration, votes, activation, ...(copies && { copies }) });
}

/** Keeps the registration of a status, if it is newer. */
export async function keepSeen(memos: MemoStore, fleet: Fleet, status: SlotStatus): Promise<void> {
  const { registration, proof, locked, lost } = status;
  if (lost || proof === undefined || registration === undefined) return;
  const { slot } = registration;
  const kept = await loadKept(memos, slot);
  const generation = generationOf(kept);
  if (registration.generation < generation) return;
  // Shares must not outlive their lock or their registration here. A record without them would only hide a loss.
  const shares = registration.shares.filter((share) => !('hash' in share)).length;
  const isUseful = registration.core.tombstone || (!locked && shares >= fleet.threshold);
  const isNewer = registration.generation > generation;
  if (isUseful ? isNewer : kept !== undefined && (isNewer || locked))
    await saveKept(memos, slot, isUseful ? proof : undefined);
}
