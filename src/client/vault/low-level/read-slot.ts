/** Reads the status of a slot, and exchanges records between the fleet and this device (kept-registration.ts). */
import {
  type Client,
  type ClientMachine,
  fetchStatus,
  type SlotStatus,
  sendActivation,
} from '#protocol/client';
import { slotId } from '#protocol/registration';
import { generationOf, keepSeen, loadKept } from '../device-state/kept-registration.ts';
import type { PendingStore } from '../device-state/pending-store.ts';
import { loadOnDemand } from './load-on-demand.ts';
import type { RunAt } from './session.ts';

export type StatusFetcher = (client: Client) => ClientMachine<SlotStatus>;

/** Reads a slot's status. Re-uploads this device's copy of a record that the fleet lost, and saves a newer one. */
export async function statusWithRepair(
  pendingStore: PendingStore,
  client: Client,
  run: RunAt,
  fetchFirst: StatusFetcher = fetchStatus,
): Promise<SlotStatus> {
  const { method } = client.place;
  const status = await takeStatus(pendingStore, client, run, await run(method, fetchFirst));
  if (!status.lost) return status;
  const slot = slotId(client.place);
  // Also consider an unfinished deposit: if the HSM tokens' counters show its generation, it was active, and only
  // its acknowledgements were lost. Skip it after a restore, because the fleet may have reused that generation.
  const unfinished = (await pendingStore.load(slot).catch(() => undefined))?.deposit;
  const kept = [await loadKept(pendingStore, slot), status.restored ? undefined : unfinished].find(
    (record) => record?.votes && status.reports.some(({ generation }) => generation === generationOf(record)),
  );
  if (kept === undefined) return status;
  await run(method, () => sendActivation(kept));
  return takeStatus(pendingStore, client, run, await run(method, fetchStatus));
}

/**
 * Saves the record from a status on this device.
 * @returns the status, read again if this device has re-uploaded records
 */
export async function takeStatus(
  pendingStore: PendingStore,
  client: Client,
  run: RunAt,
  status: SlotStatus,
): Promise<SlotStatus> {
  // A fleet without spares cannot be restored, so its pages never load that code.
  if (status.spares || status.copies || status.reports.some(({ as }) => as.chain)) {
    const { takeRestorableStatus } = await loadOnDemand();
    return takeRestorableStatus({ pendingStore, client, run }, status);
  }
  await keepSeen(pendingStore, client.fleet, status);
  return status;
}
