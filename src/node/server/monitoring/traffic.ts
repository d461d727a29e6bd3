/** Counts the bytes that this process writes to its store and reads from its peers, for metrics.ts. */
import { Counter } from 'prom-client';
import type { Write } from '../../core/store/tables.ts';

export const storeWrittenBytes = new Counter({
  name: 'holdfast_store_written_bytes_total',
  help: 'Sealed values written to the store since this node started, without what the database adds',
  registers: [],
});

export const catchUpReadBytes = new Counter({
  name: 'holdfast_catch_up_read_bytes_total',
  help: 'Change feeds and proofs read from other nodes since this node started',
  registers: [],
});

export function countWrites(writes: readonly Write[]): void {
  const values = writes.flatMap((write): unknown[] => Object.values(write));
  storeWrittenBytes.inc(
    values.reduce<number>((sum, value) => sum + (value instanceof Uint8Array ? value.length : 0), 0),
  );
}
