import { sqliteDatabase } from '@holdfast/client/history/browser';
import sqlite3InitModule from '@sqlite.org/sqlite-wasm';
import { runJob } from './job.js';

async function run({ vfs, ...job }) {
  const sqlite3 = await sqlite3InitModule();
  if (vfs === 'opfs-sahpool') await sqlite3.installOpfsSAHPoolVfs({});
  let db;
  function onOpen(opened) {
    db = opened;
    db.exec('CREATE TABLE IF NOT EXISTS notes (text)');
  }
  return runJob(job, {
    database: sqliteDatabase(sqlite3, { path: 'notes.db', vfs, onOpen }),
    add: (text) => db.exec('INSERT INTO notes VALUES (?)', { bind: [text] }),
    all: () => db.selectValues('SELECT text FROM notes'),
  });
}

globalThis.onmessage = async ({ data }) => postMessage(await run(data).catch(String));
