/** Faults in what nodes rely on: their tokens, disks and databases. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fault } from '../../../test/hsm/pkcs11/faults/shim.ts';
import { liveNodes } from '../cluster.ts';
import { type FaultTable, start } from './inject.ts';

const [CKR_FUNCTION_FAILED, CKR_DEVICE_REMOVED] = [0x06, 0x32];
const FAULTS: readonly Fault[] = [
  { action: 'close-sessions', times: 1 },
  { action: 'log-out', times: 1 },
  { action: 'answer', value: CKR_DEVICE_REMOVED },
  { action: 'answer', value: CKR_FUNCTION_FAILED, times: 3 },
  // The HSM performs the call, but reports a failure.
  { function: 'C_CreateObject', action: 'answer-after', value: CKR_FUNCTION_FAILED, times: 2 },
  { function: 'C_DestroyObject', action: 'answer-after', value: CKR_FUNCTION_FAILED, times: 2 },
  { function: 'C_Sign', action: 'hang', value: 8000, times: 1 },
  { function: 'C_CreateObject', action: 'abort' },
  { function: 'C_DestroyObject', action: 'abort' },
  { function: 'C_DeriveKey', action: 'abort' },
];

export const STORAGE_FAULTS: FaultTable = {
  'token fault': {
    weight: 4,
    nodes: liveNodes,
    happened: ({ cluster, node }) => cluster.shims.get(node)?.hasFailed === true,
    inject: ({ cluster, chance, history, node }) => {
      const shim = cluster.shims.get(node);
      shim?.set({ ...chance.pick(FAULTS), after: chance.below(20) });
      return () => {
        shim?.heal();
        // Some faults end the process, as a crash of the vendor's library does.
        return start(cluster, history, node);
      };
    },
  },
  'full disk': {
    weight: 1,
    nodes: ({ disk, roles }) => (disk === undefined ? [] : [roles.onDisk]),
    inject: ({ cluster: { disk = '' } }) => {
      const fill = join(disk, 'fill');
      try {
        writeFileSync(fill, new Uint8Array(128 * 1024 * 1024));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      }
      return () => rmSync(fill);
    },
  },
  'database away': {
    weight: 1,
    nodes: ({ roles }) => [roles.onDatabase],
    inject: async ({ cluster: { database } }) => {
      await database.kill();
      return () => database.up();
    },
  },
};
