/** An app with Dexie in its page, and with SQLite in a worker. */
import { exportedDatabase } from '@holdfast/client/history/browser';
import { Dexie } from 'dexie';
import 'dexie-export-import';
import { runJob } from './job.js';

globalThis.withDexie = (job) => {
  const db = new Dexie('notes');
  db.version(1).stores({ notes: '++id' });
  return runJob(job, {
    database: exportedDatabase({
      name: 'notes.json',
      export: () => db.export(),
      import: (data) => db.import(data, { clearTablesBeforeImport: true }),
    }),
    add: (text) => db.notes.add({ text }),
    all: async () => (await db.notes.toArray()).map(({ text }) => text),
  });
};

globalThis.withSqlite = (job) =>
  new Promise((resolve) => {
    const worker = new Worker(new URL('./sqlite-worker.js', import.meta.url), { type: 'module' });
    worker.onmessage = ({ data }) => resolve(data);
    worker.onerror = ({ message }) => resolve(`the worker fails: ${message}`);
    worker.postMessage(job);
  });
