/** An app as the manual writes it, with `sqliteDatabase`, a schema, and perhaps a key and a second database. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { onTestFinished } from 'vitest';
import type { Backups, BackupsOptions } from '../../../src/client/history.ts';
import type { BackupAccount } from '../../../src/client/index.ts';
import { openBackups, sqliteDatabase } from '../../../src/client/platforms/node/history/index.ts';
import { newFolder } from '../history/samples.ts';
import { agreeing, countIn } from './messenger.ts';
import type { World } from './world.ts';

export interface Design {
  /** The newest schema that the app opens. It is its `appVersion` too. */
  readonly schema?: number;
  /** Stands for the key of an encrypted database: the app refuses a database that it has made with another. */
  readonly key?: string;
  /** How the app opens `archive.db`. */
  readonly archive?: 'attached' | 'own connection';
  readonly isArchiveListed?: boolean;
  readonly journal?: 'WAL' | 'DELETE';
  readonly options?: Partial<BackupsOptions>;
}

export class App {
  readonly folder = join(newFolder(), 'data');
  backups!: Backups;
  design: Design;
  key: string | undefined;
  /** Runs each time that the app has connected to `messages.db`, before it looks at the schema. */
  onOpen: ((database: DatabaseSync) => void) | undefined;
  beforeOpen: (() => void) | undefined;
  onSetKey: (() => void) | undefined;
  readonly #world: World;
  readonly #account: BackupAccount;
  readonly #stateFolder = newFolder();
  #main: DatabaseSync | undefined;
  #archive: DatabaseSync | undefined;

  private constructor(world: World, account: BackupAccount, design: Design) {
    this.#world = world;
    this.#account = account;
    this.design = design;
    this.key = design.key;
    mkdirSync(this.folder);
    onTestFinished(() => this.close());
  }

  static async started(world: World, design: Design = {}): Promise<App> {
    const app = new App(world, (await world.phone()).account, design);
    await app.start();
    return app;
  }

  #connect(name: string): DatabaseSync {
    this.beforeOpen?.();
    const database = new DatabaseSync(join(this.folder, name));
    try {
      if (name === 'messages.db') this.onOpen?.(database);
      this.#prepare(database);
      return database;
    } catch (error) {
      database.close();
      throw error;
    }
  }

  #prepare(database: DatabaseSync): void {
    const { schema = 1, journal = 'WAL' } = this.design;
    const found = Number(database.prepare('PRAGMA user_version').get()?.['user_version']);
    if (found > schema) throw new Error(`schema ${found} is newer than ${schema}`);
    database.exec(`PRAGMA synchronous = OFF; PRAGMA journal_mode = ${journal}`);
    if (found === 0)
      database.exec(
        `CREATE TABLE messages (tag, body); CREATE TABLE cipher AS SELECT '${this.key ?? ''}' AS key`,
      );
    if (database.prepare('SELECT key FROM cipher').get()?.['key'] !== (this.key ?? ''))
      throw new Error('wrong key');
    if (found < schema) database.exec(`PRAGMA user_version = ${schema}`);
  }

  openMain(): DatabaseSync {
    this.#main = this.#connect('messages.db');
    if (this.design.archive === 'attached') {
      this.#connect('archive.db').close();
      this.#main.exec(
        `ATTACH '${join(this.folder, 'archive.db')}' AS "old ones"; PRAGMA "old ones".synchronous = OFF`,
      );
    }
    return this.#main;
  }

  /** @param main the open connection, for an app that opens its database first, as release 0.9 has it */
  openBackups(main?: DatabaseSync): Backups {
    const { schema = 1, archive, isArchiveListed = true, options } = this.design;
    const first = sqliteDatabase(main ?? join(this.folder, 'messages.db'), () => this.openMain());
    const openArchive = () => (this.#archive = this.#connect('archive.db'));
    const second =
      archive === 'attached' ? 'archive.db' : sqliteDatabase(join(this.folder, 'archive.db'), openArchive);
    if (archive === 'own connection' && !isArchiveListed) openArchive();
    const set = (key: string): void => {
      this.key = key || undefined;
      this.onSetKey?.();
    };
    this.backups = openBackups({
      account: this.#account,
      remote: this.#world.bucket.storage(),
      folder: this.folder,
      stateFolder: this.#stateFolder,
      retryDelaysMs: [],
      appVersion: `${schema}.0`,
      database: archive && isArchiveListed ? [first, second] : first,
      ...(this.design.key !== undefined && { databaseKey: { get: () => this.key, set } }),
      ...options,
    });
    return this.backups;
  }

  async start(): Promise<void> {
    this.close();
    await this.openBackups().start();
  }

  close(): void {
    for (const database of [this.#main, this.#archive]) if (database?.isOpen) database.close();
  }

  /** @returns the connection and the table that have the messages, or the archived ones */
  #placeOf(isArchived: boolean): [DatabaseSync, string] {
    if (!isArchived) return [this.#main!, 'main.messages'];
    return this.design.archive === 'attached'
      ? [this.#main!, '"old ones".messages']
      : [this.#archive!, 'messages'];
  }

  say(tag: string, count: number, isArchived = false): void {
    const [database, table] = this.#placeOf(isArchived);
    database.exec(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      INSERT INTO ${table} SELECT '${tag}', hex(randomblob(80)) FROM n`);
  }

  count(tag: string): number {
    return countIn(this.#main!, tag);
  }

  countArchived(tag: string): number {
    const [database, table] = this.#placeOf(true);
    return Number(database.prepare(`SELECT count(*) AS n FROM ${table} WHERE tag = ?`).get(tag)?.['n']);
  }

  emptyArchive(): void {
    const [database, table] = this.#placeOf(true);
    database.exec(`DELETE FROM ${table}`);
  }

  get alerts() {
    return this.backups.state.alerts.filter(({ answers }) => answers.length > 0);
  }

  restore(id?: string) {
    return agreeing((options) => this.backups.restore({ ...options, id }));
  }
}
