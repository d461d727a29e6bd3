/**
 * Keeps the latest proven registration that a device has made or seen, to bring it back if all nodes lose
 * it (docs/spec/protocol.md, "Lost records") or are restored from before it (docs/spec/restore.md).
 * It has a record of its own, which earlier releases never read.
 */
import { type Id, utf8 } from '#protocol/base';
import type { PendingDeposit, SlotStatus } from '#protocol/client';
import type { Fleet } from '#protocol/fleet';
import { decodeMessage, hash } from '#protocol/statements';
import type { PendingStore } from './pending-store.ts';

const storeKeyOf = (slot: Id): Id => hash(utf8(`registration ${slot}`));

export const generationOf = (kept: PendingDeposit | undefined): number =>
  kept ? decodeMessage('unlock/activate', kept.activation.bytes).generation : 0;

/** The copy is a precaution, so a store that fails here must not fail the operation. */
export async function loadKept(pendingStore: PendingStore, slot: Id): Promise<PendingDeposit | undefined> {
  return (await pendingStore.load(storeKeyOf(slot)).catch(() => undefined))?.deposit;
}

export async function saveKept(
  pendingStore: PendingStore,
  slot: Id,
  deposit?: PendingDeposit,
): Promise<void> {
  await pendingStore.save(storeKeyOf(slot), deposit ? { deposit } : {}).catch(() => undefined);
}

/** Keeps a deposit of this device once a quorum has voted for it. */
export async function keepDeposited(
  pendingStore: PendingStore,
  slot: Id,
  deposit?: PendingDeposit,
): Promise<void> {
  if (deposit?.votes === undefined || deposit.told) return;
  const { registration, votes, activation, copies } = deposit;
  await saveKept(pendingStore, slot, { registration, votes, activation, ...(copies && { copies }) });
}

/** Keeps the registration of a status, if it is newer. */
export async function keepSeen(pendingStore: PendingStore, fleet: Fleet, status: SlotStatus): Promise<void> {
  const { registration, proof, locked, lost } = status;
  if (lost || proof === undefined || registration === undefined) return;
  const { slot } = registration;
  const kept = await loadKept(pendingStore, slot);
  const generation = generationOf(kept);
  if (registration.generation < generation) return;
  // Shares must not outlive their lock or their registration here. A record without them would only hide a loss.
  const shares = registration.shares.filter((share) => !('hash' in share)).length;
  const isUseful = registration.core.tombstone || (!locked && shares >= fleet.threshold);
  const isNewer = registration.generation > generation;
  if (isUseful ? isNewer : kept !== undefined && (isNewer || locked))
    await saveKept(pendingStore, slot, isUseful ? proof : undefined);
}
