/**
 * Shows the main thread of a module's process which PKCS#11 calls its other threads are in. They note them in
 * shared memory, because a thread inside a vendor's library cannot answer a message.
 */
import { getEnvironmentData, setEnvironmentData, threadId } from 'node:worker_threads';

const KEY = 'holdfast:calls';
/** Number of rows in the table: more threads than a token can have sessions. */
const THREADS_MAX = 128;
/** A thread's row: an i32 that is odd during a call and changes with each, and the function's name. */
const COUNT_BYTES = 4;
const NAME_BYTES = 28;
const ROW_BYTES = COUNT_BYTES + NAME_BYTES;

interface Row {
  readonly count: Int32Array;
  readonly name: Buffer;
}

const rowOf = (table: SharedArrayBuffer, thread: number): Row => ({
  count: new Int32Array(table, thread * ROW_BYTES, 1),
  name: Buffer.from(table, thread * ROW_BYTES + COUNT_BYTES, NAME_BYTES),
});

const inherited = getEnvironmentData(KEY) as SharedArrayBuffer | undefined;
const own = inherited && rowOf(inherited, threadId);

/** Makes a call into the module, and records it in shared memory while it runs. Such calls must not be nested. */
export function watched<T>(name: string, call: () => T): T {
  if (own === undefined) return call();
  own.name.write(name.padEnd(NAME_BYTES), 'latin1');
  Atomics.add(own.count, 0, 1);
  try {
    return call();
  } finally {
    Atomics.add(own.count, 0, 1);
  }
}

export interface RunningCall {
  readonly name: string;
  /**
   * How many earlier samples have seen this call. Samples are counted instead of time, so that a suspended
   * machine does not make an HSM look slow.
   */
  readonly samples: number;
}

/** Watches all threads that start from now on. @returns a function that samples their oldest running call */
export function watchCalls(): () => RunningCall | undefined {
  const table = new SharedArrayBuffer(THREADS_MAX * ROW_BYTES);
  setEnvironmentData(KEY, table);
  const rows = Array.from({ length: THREADS_MAX }, (_, i) => ({ ...rowOf(table, i), seen: 0, samples: 0 }));
  return () => {
    let oldest: RunningCall | undefined;
    for (const row of rows) {
      const count = Atomics.load(row.count, 0);
      row.samples = count === row.seen && count % 2 !== 0 ? row.samples + 1 : 0;
      row.seen = count;
      if (row.samples > (oldest?.samples ?? 0))
        oldest = { name: row.name.toString('latin1').trimEnd(), samples: row.samples };
    }
    return oldest;
  };
}
