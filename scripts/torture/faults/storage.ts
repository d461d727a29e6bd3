/** Faults in what nodes rely on: their tokens, disks and databases. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Fault, SILENCE } from '../../../test/hsm/pkcs11/faults/shim.ts';
import { liveNodes } from '../cluster.ts';
import type { FaultTable } from './inject.ts';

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
];
/** A write is read back, so a fault in C_GetAttributeValue may give up one that the token has. */
const CALLS = ['C_CreateObject', 'C_GetAttributeValue', 'C_DestroyObject', 'C_DeriveKey', 'C_Sign'];
const inEachCall = (fault: Fault): Fault[] => CALLS.map((name) => ({ ...fault, function: name }));

const NOTICED_MS = 15_000;

/** Nobody starts the node afterwards, so the run notices if it has ended. */
const tokenFault = (weight: number, faults: readonly Fault[]): FaultTable[string] => ({
  weight,
  nodes: liveNodes,
  happened: ({ cluster, node }) => cluster.shims.get(node)?.hasFailed === true,
  inject: ({ cluster, chance, node }) => {
    const [shim, fault] = [cluster.shims.get(node), chance.pick(faults)];
    shim?.set({ ...fault, after: chance.below(20) });
    return async () => {
      const isStuck = fault.value === SILENCE.value && shim?.hasFailed;
      shim?.heal();
      // Another fault would restart the node before it has noticed.
      if (isStuck) await sleep(NOTICED_MS);
    };
  },
});

export const STORAGE_FAULTS: FaultTable = {
  'token fault': tokenFault(3, FAULTS),
  'silent token': tokenFault(1, inEachCall(SILENCE)),
  'module crash': tokenFault(1, inEachCall({ action: 'abort' })),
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
