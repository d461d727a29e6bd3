/**
 * Remembers which registrations this device has made, so that it can tell its own changes from those of other
 * devices. If the store fails, this device's change looks like another device's, and causes a needless alert.
 */
import { type Id, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { PendingStore } from './pending-store.ts';

/** How many registrations are remembered per slot. An earlier one can become active after a later one failed. */
const WRITES_MAX = 8;

const storeKeyOf = (slot: Id): Id => hash(utf8(`written ${slot}`));

export async function loadOwnWrites(pendingStore: PendingStore, slot: Id): Promise<readonly Id[]> {
  return (await pendingStore.load(storeKeyOf(slot)).catch(() => undefined))?.written ?? [];
}

/** Records a registration as this device's. Call it before sending: the device may never learn that it arrived. */
export async function noteOwnWrite(pendingStore: PendingStore, slot: Id, digest: Id): Promise<void> {
  const written = [...(await loadOwnWrites(pendingStore, slot)), digest].slice(-WRITES_MAX);
  await pendingStore.save(storeKeyOf(slot), { written }).catch(() => undefined);
}
