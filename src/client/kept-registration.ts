/**
 * Keeps the latest proven registration that a device has made or seen, and brings it back if all nodes lose
 * it (docs/spec/protocol.md, "Lost records") or are restored from before it (docs/spec/restore.md).
 * It has a memo of its own, which earlier releases never read.
 */
import { type Id, utf8 } from '#protocol/base';
import {
  type Client,
  type ClientMachine,
  fetchStatus,
  isAtMost,
  type PendingDeposit,
  type SlotStatus,
  sendActivation,
} from '#protocol/client';
import type { Fleet } from '#protocol/fleet';
import { ALL_WAYS, KEY_HISTORY, slotId, type WayIn } from '#protocol/registration';
import { decodeMessage, hash } from '#protocol/statements';
import type { MemoStore } from './memo-store.ts';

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

/**
 * Reads the status. Brings a lost record back if this device has it, and keeps a newer one.
 * @param run runs a machine for a slot of the account
 */
export async function statusWithRepair(
  memos: MemoStore,
  { fleet, place }: Pick<Client, 'fleet' | 'place'>,
  run: <T>(way: WayIn, start: (client: Client) => ClientMachine<T>) => Promise<T>,
): Promise<SlotStatus> {
  const slot = slotId(place);
  const status = await run(place.way, fetchStatus);
  await keepSeen(memos, fleet, status);
  const { lost, reports } = status;
  // Only successors restore a snapshot.
  const kept = lost || reports.some(({ as }) => as.chain) ? await loadKept(memos, slot) : undefined;
  if (kept === undefined) return status;
  const isCounted = reports.some((one) => one.generation === generationOf(kept));
  const isBehind = isAtMost({ fleet }, status, 'generation', generationOf(kept) - 1);
  if (!(lost ? isCounted : isBehind)) return status;
  // Any restored slot gives an old key its say. This one comes last, so that a cut leaves the sign to go on.
  for (const way of lost ? [] : [...ALL_WAYS, KEY_HISTORY]) {
    const other = slotId({ ...place, way });
    const record = other !== slot && (await loadKept(memos, other));
    if (record) await run(way, () => sendActivation(record));
  }
  await run(place.way, () => sendActivation(kept));
  return run(place.way, fetchStatus);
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
