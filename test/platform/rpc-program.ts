/** The other side of rpc.test.ts. */
import { readFileSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';
import { serve } from '../../src/platform/rpc.ts';
import { fail } from '../../src/protocol/base/errors.ts';

const { promise, resolve } = Promise.withResolvers<bigint>();
const api = {
  wait: () => promise,
  release(value: bigint): void {
    emit('released');
    resolve(value);
  },
  refuse: () => fail('locked', 'no', { tried: 10 }),
  read: (file: string) => readFileSync(file),
  exit: () => process.exit(1),
};
export type Served = typeof api;
const emit = serve<string>(parentPort!, api);
