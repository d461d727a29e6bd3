/**
 * Saves the reset that this device has requested. It has a separate record, so that `resume` and other calls
 * never carry it out.
 */
import { type Id, utf8 } from '#protocol/base';
import type { PendingOperations } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { hash } from '#protocol/statements';
import { type Account, inAllFleets } from '../account.ts';
import { generationOf } from '../device-state/kept-registration.ts';
import { serialisePending } from '../device-state/pending-store.ts';
import { controlsAccount } from '../reading/slots.ts';
import { encodeHandle, type Handle, parseHandle, recordOf, type SlotRecord } from './handle.ts';
import { readAccount, waitSecondsOf } from './plan.ts';

export interface SavedReset {
  readonly handle: Handle;
  /** When the reset can be finished. Absent until a quorum has the announcement. */
  readonly untilMs?: number | undefined;
}

const storeKeyOf = ({ client }: Account): Id => hash(utf8(`start over at ${client.slot(PASSCODE)}`));

/**
 * Saves the reset, or removes it, in the store of every fleet, because the next vault may connect to another
 * fleet.
 */
export async function saveReset(account: Account, reset: SavedReset | undefined): Promise<void> {
  const record: PendingOperations = {
    ...(reset && { resetHandle: encodeHandle(reset.handle) }),
    ...(reset?.untilMs !== undefined && { untilMs: Math.ceil(reset.untilMs) }),
  };
  for (const at of inAllFleets(account)) await at.pendingStore.save(storeKeyOf(at), record);
}

export async function loadReset(account: Account): Promise<SavedReset | undefined> {
  for (const at of inAllFleets(account)) {
    const { resetHandle, untilMs } = await at.pendingStore.load(storeKeyOf(at));
    if (resetHandle !== undefined) return { handle: parseHandle(account, 'reset', resetHandle), untilMs };
    if (untilMs !== undefined) return { handle: await handleOfOldReset(account), untilMs };
  }
  return undefined;
}

/**
 * Builds a handle for a reset that release 0.7 announced. That release saved one tombstone for each slot that
 * must wait, and no handle. A slot that has changed since is left out.
 */
async function handleOfOldReset(account: Account): Promise<Handle> {
  const slots: SlotRecord[] = [];
  const occupied = (await readAccount(inAllFleets(account))).filter(controlsAccount);
  // Keep the order of deletion of 0.7, because that release may already have deleted some slots.
  for (const slot of occupied.sort((a, b) => waitSecondsOf(b) - waitSecondsOf(a))) {
    const { client, pendingStore } = slot.at;
    const { deposit, begun } = await pendingStore.load(hash(utf8(`start over ${client.slot(slot.method)}`)));
    if (begun?.before !== slot.generation && !(slot.isLost && deposit)) continue;
    const saved = deposit && { registration: deposit.registration, activation: deposit.activation };
    slots.push({
      ...recordOf(slot),
      generation: saved ? generationOf(saved) : await client.nextGeneration(slot.method),
      ...(saved && { saved: serialisePending({ deposit: saved }) }),
    });
  }
  return { purpose: 'reset', account: account.client.slot(PASSCODE), requestId: 'start over', slots };
}
