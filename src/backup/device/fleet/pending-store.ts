/** A device's memos. A command saves only the parts that it changed, so what another one saved meanwhile stays. */
import { join } from 'node:path';
import type { MemoStore } from '#client';
import { memoFiles } from '#client/node';
import type { Id } from '#protocol/base';
import { type DeviceHome, type Fields, merge } from '../home.ts';

export function memosIn(home: DeviceHome, fleet: Id): MemoStore {
  const files = memoFiles(join(home.path, 'memos', fleet));
  const known = new Map<Id, Fields>();
  return {
    load: async (slot) => known.set(slot, { ...(await files.load(slot)) }).get(slot) ?? {},
    save: (slot, memo) =>
      home.withLock(async () => {
        const base = known.get(slot);
        await files.save(slot, base ? merge(base, { ...memo }, { ...(await files.load(slot)) }) : memo);
        known.set(slot, { ...memo });
      }),
  };
}
