/**
 * Keeps the latest registration that a device knows to have been active, to re-upload it if all nodes lose it
 * (docs/spec/protocol.md, "Lost records") or are restored from an older snapshot (docs/spec/restore.md). It is
 * stored in a separate record, which earlier releases never read.
 */
import { equalBytes, type Id, utf8 } from '#protocol/base';
import type { PendingDeposit, SlotStatus } from '#protocol/client';
import type { Fleet } from '#protocol/fleet';
import { parseRegistration } from '#protocol/registration';
import { decodeMessage, hash } from '#protocol/statements';
import type { PendingStore } from './pending-store.ts';

const storeKeyOf = (slot: Id): Id => hash(utf8(`registration ${slot}`));

export const generationOf = (kept: PendingDeposit | undefined): number =>
  kept ? decodeMessage('unlock/activate', kept.activation.bytes).generation : 0;

export const isTombstone = ({ registration }: PendingDeposit, fleet: Fleet): boolean =>
  parseRegistration(registration, fleet).core.tombstone;

/** Loads this device's copy of a slot's registration. It is only a precaution, so store errors are ignored. */
export async function loadKept(pendingStore: PendingStore, slot: Id): Promise<PendingDeposit | undefined> {
  const kept = (await pendingStore.load(storeKeyOf(slot)).catch(() => undefined))?.deposit;
  if (kept === undefined || (await isUnacknowledged(pendingStore, slot, kept).catch(() => true)))
    return undefined;
  const { told: _, ...record } = kept;
  return record;
}

/**
 * Saves this device's copy of a slot's registration.
 * @param deposit must have been active, because any read may send it to the nodes
 */
export async function saveKept(
  pendingStore: PendingStore,
  slot: Id,
  deposit?: PendingDeposit,
): Promise<void> {
  await pendingStore
    .save(storeKeyOf(slot), deposit ? { deposit: { ...deposit, told: true } } : {})
    .catch(() => undefined);
}

/**
 * Tells whether the saved copy may never have been active. Releases up to 0.6 saved a deposit before sending its
 * activation, and never set `told` here. If the same deposit is still unfinished, it may have reached no node.
 *
 * Limit: releases 0.5 and 0.6 overwrote the device's earlier record with that of a change that then failed.
 * If a key rotation on that device was interrupted afterwards, a read can still send the failed change to the
 * nodes.
 */
async function isUnacknowledged(
  pendingStore: PendingStore,
  slot: Id,
  kept: PendingDeposit,
): Promise<boolean> {
  if (kept.told) return false;
  const { deposit } = await pendingStore.load(slot);
  return (
    deposit !== undefined && !deposit.told && equalBytes(deposit.activation.bytes, kept.activation.bytes)
  );
}

/**
 * Deletes a saved copy that may never have been active. Call it before dropping the unfinished deposit, which is
 * the only evidence of that.
 */
export async function forgetUnacknowledged(pendingStore: PendingStore, slot: Id): Promise<void> {
  const kept = (await pendingStore.load(storeKeyOf(slot)).catch(() => undefined))?.deposit;
  if (kept !== undefined && (await isUnacknowledged(pendingStore, slot, kept)))
    await pendingStore.save(storeKeyOf(slot), {});
}

/** Drops the deposit that this device has saved in a slot. */
export async function dropDeposit(pendingStore: PendingStore, slot: Id): Promise<void> {
  const { deposit, ...rest } = await pendingStore.load(slot);
  if (deposit === undefined) return;
  await forgetUnacknowledged(pendingStore, slot);
  await pendingStore.save(slot, rest);
}

/** Keeps a deposit of this device that a quorum has acknowledged. */
export function keepDeposited(
  pendingStore: PendingStore,
  slot: Id,
  { registration, votes = [], activation, copies }: PendingDeposit,
): Promise<void> {
  return saveKept(pendingStore, slot, { registration, votes, activation, ...(copies && { copies }) });
}

/** Saves the registration from a status response, if it is newer than this device's copy. */
export async function keepSeen(pendingStore: PendingStore, fleet: Fleet, status: SlotStatus): Promise<void> {
  const { registration, proof, locked, lost } = status;
  if (lost || proof === undefined || registration === undefined) return;
  const { slot } = registration;
  const kept = await loadKept(pendingStore, slot);
  const generation = generationOf(kept);
  if (registration.generation < generation) return;
  // Delete the saved shares once the slot is locked or its registration is replaced. Do not save a record without
  // enough shares, which would only hide a loss.
  const shares = registration.shares.filter((share) => !('hash' in share)).length;
  const isUseful = registration.core.tombstone || (!locked && shares >= fleet.threshold);
  const isNewer = registration.generation > generation;
  if (isUseful ? isNewer : kept !== undefined && (isNewer || locked))
    await saveKept(pendingStore, slot, isUseful ? proof : undefined);
}
