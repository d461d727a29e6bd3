/** Runs one SQL statement on a connection of its own, on another thread. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

interface ThreadQuery {
  /** The path of better-sqlite3. By default the thread uses node:sqlite. */
  readonly library?: string | undefined;
  readonly path: string;
  readonly options: object;
  readonly sql: string;
}

/** The thread's program. It is a string, because an app's bundle has no file for a thread. */
const QUERY_PROGRAM = `
  const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
  const { library, path, options, sql } = workerData;
  const Connection = library
    ? process.getBuiltinModule('node:module').createRequire(library)(library)
    : process.getBuiltinModule('node:sqlite').DatabaseSync;
  const connection = new Connection(path, options);
  try {
    parentPort.postMessage(connection.prepare(sql).all());
  } finally {
    connection.close();
  }`;

export async function queryInThread(workerData: ThreadQuery): Promise<object[]> {
  // Keep the app's loaders and preloaded modules out of the thread.
  const worker = new Worker(QUERY_PROGRAM, { eval: true, execArgv: [], workerData });
  // Wait for the thread's end, so that its connection is closed.
  const [[rows]] = await Promise.all([once(worker, 'message'), once(worker, 'exit')]);
  return rows;
}
