/** A device's pending operations. A command saves only the parts that it changed, so what another one saved meanwhile stays. */
import { join } from 'node:path';
import type { PendingStore } from '#client';
import { filePendingStore } from '#client/internal/node';
import type { Id } from '#protocol/base';
import { type DeviceHome, type Fields, merge } from '../home.ts';

export function pendingStoreIn(home: DeviceHome, fleet: Id): PendingStore {
  const files = filePendingStore(join(home.path, 'memos', fleet));
  const loaded = new Map<Id, Fields>();
  return {
    load: async (slot) => loaded.set(slot, { ...(await files.load(slot)) }).get(slot) ?? {},
    save: (slot, pending) =>
      home.withLock(async () => {
        const base = loaded.get(slot);
        await files.save(slot, base ? merge(base, { ...pending }, { ...(await files.load(slot)) }) : pending);
        loaded.set(slot, { ...pending });
      }),
  };
}
