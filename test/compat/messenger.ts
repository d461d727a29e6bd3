/** An app with a folder and a SQLite database, as docs/integrate/backups.md describes it. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { AppDatabase } from '../../src/client/history.ts';

export class Messenger {
  readonly folder: string;
  #connection: DatabaseSync;

  readonly database: AppDatabase = {
    path: 'messages.db',
    withConnection: (use) => use((sql) => this.#connection.prepare(sql).all()),
    whileClosed: async (replace) => {
      this.#connection.close();
      await replace();
      this.#connection = this.#open();
    },
  };

  constructor(folder: string) {
    mkdirSync(folder, { recursive: true });
    this.folder = folder;
    this.#connection = this.#open();
  }

  say(text: string): void {
    this.#connection.exec('CREATE TABLE IF NOT EXISTS messages (text)');
    this.#connection.prepare('INSERT INTO messages VALUES (?)').run(text);
  }

  messages(): unknown[] {
    const rows = this.#connection.prepare('SELECT text FROM messages').all();
    return rows.map((row) => row['text']);
  }

  close(): void {
    this.#connection.close();
  }

  #open(): DatabaseSync {
    return new DatabaseSync(join(this.folder, 'messages.db'));
  }
}
