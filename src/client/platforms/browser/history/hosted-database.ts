/**
 * Presents a database that lives in SQLite's own storage or in IndexedDB as one file, which a restore can rename.
 *
 * Such a database can only be overwritten, and a closed tab would leave that half done. So a rename merely puts the
 * incoming file in a known place, where it stands for the database. It is copied in before the app next opens the
 * database, and again after an interruption.
 */
import type { DatabaseEnvironment, LocalDatabase } from '../../../backups/local/database.ts';
import type { DatabaseFile } from '../../../backups/local/layout.ts';
import type { AppDatabase, Query } from '../../../backups/options.ts';
import type { FileInfo } from '../../../history/files/file-system.ts';
import { baseNameOf } from '../../../history/format/manifest.ts';
import { streamOf } from '../../../history/source.ts';
import { inTurn } from '../../../vault/call-queue.ts';
import type { OpfsFiles } from './file-system.ts';
import { fileAt } from './opfs.ts';
import { SharedUse } from './shared-use.ts';

export interface HostSetup {
  readonly files: OpfsFiles;
  /** The database's absolute path. */
  readonly path: string;
  /** Where the SDK keeps its files about the app's databases. */
  readonly folder: string;
  /** Finishes a restore that another tab has left, and opens the databases. */
  start(): Promise<unknown>;
}

/** A database of the app, from `sqliteDatabase` or `exportedDatabase`. */
export interface BrowserDatabase {
  /** Its name in the folder, or its absolute path. */
  readonly path: string;
  /** @internal */
  host(setup: HostSetup): HostedDatabase;
}

export abstract class HostedDatabase implements AppDatabase {
  readonly path: string;
  protected readonly files: OpfsFiles;
  /** The start of the paths of the SDK's files about this database. */
  protected readonly stem: string;
  readonly #setup: HostSetup;
  /** The file that replaces the database. */
  readonly #incoming: string;
  /** An empty file. It says that the database's content has been moved away, and no longer counts. */
  readonly #moved: string;
  readonly #use: SharedUse;
  #incomingStamp = '';
  #opening: Promise<void> | undefined;

  constructor(setup: HostSetup) {
    this.#setup = setup;
    this.path = setup.path;
    this.files = setup.files;
    this.stem = `${setup.folder}/${baseNameOf(setup.path)}`;
    this.#incoming = `${this.stem}.incoming`;
    this.#moved = `${this.stem}.moved`;
    this.#use = new SharedUse(setup.path, () => void this.#reopenAfterOtherTab());
  }

  /** Returns the object through which a call marks and copies this database. */
  abstract localDatabase(file: DatabaseFile, environment: DatabaseEnvironment): LocalDatabase;
  abstract withConnection(use: (query: Query) => Promise<void>): Promise<void>;
  protected abstract get isConnected(): boolean;
  protected abstract connect(): Promise<void>;
  protected abstract disconnect(): void;
  /** @returns undefined if the database is empty */
  protected abstract describeContent(): FileInfo | undefined;
  /** Returns the stamp that the database will have with this content. */
  protected abstract stampOf(content: Blob): Promise<string>;
  protected abstract readContent(): AsyncIterable<Uint8Array>;
  /** @param content empty if the database is deleted */
  protected abstract overwrite(content: Blob): Promise<void>;

  /** Copies the open database without letting the app run. */
  copySync(): void {
    throw new Error(`${this.path} is not copied as a file`);
  }

  protected get hasIncoming(): boolean {
    return this.files.find(this.#incoming) !== undefined;
  }

  describe(): FileInfo | undefined {
    const incoming = this.files.find(this.#incoming);
    if (incoming !== undefined) return { ...incoming, stamp: this.#incomingStamp };
    return this.files.find(this.#moved) ? undefined : this.describeContent();
  }

  read(): AsyncIterable<Uint8Array> {
    return this.hasIncoming ? this.files.read(this.#incoming) : this.readContent();
  }

  async refresh(): Promise<void> {
    await Promise.all([this.files.refresh(this.#incoming), this.files.refresh(this.#moved)]);
    if (this.hasIncoming) this.#incomingStamp = await this.stampOf(await fileAt(this.#incoming));
  }

  /** Moves the closed database to a file. After a kill, both may exist, and the restore then begins again. */
  async moveTo(path: string): Promise<void> {
    const unfinished = `${this.stem}.outgoing`;
    if (!this.hasIncoming) {
      await this.files.removeLarge(unfinished);
      await this.files.write(unfinished, 0, this.readContent());
      await this.files.rename(unfinished, path);
    }
    await this.files.write(this.#moved, 0, streamOf([]));
    if (this.hasIncoming) await this.files.rename(this.#incoming, path);
  }

  async replaceWith(path: string): Promise<void> {
    await this.files.rename(path, this.#incoming);
    await this.refresh();
  }

  /** Concurrent calls share one attempt. */
  open(): Promise<void> {
    if (this.#opening === undefined && this.isConnected) return Promise.resolve();
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async whileClosed(replace: () => Promise<void>): Promise<void> {
    await this.#opening?.catch(() => undefined);
    this.#close();
    await this.#use.exclusively(replace);
    await this.open();
  }

  /** Stops answering other tabs. The connection stays open. */
  release(): void {
    this.#use.end();
  }

  async #open(): Promise<void> {
    await this.#use.begin();
    try {
      await inTurn(`overwrite ${this.path}`, () => this.#takeIncoming());
      await this.connect();
    } catch (error) {
      this.#close();
      throw error;
    }
  }

  async #takeIncoming(): Promise<void> {
    await this.refresh();
    await this.files.removeLarge(`${this.stem}.outgoing`);
    if (!this.hasIncoming && !this.files.find(this.#moved)) return;
    await this.overwrite(this.hasIncoming ? await fileAt(this.#incoming) : new Blob());
    await this.files.removeLarge(this.#moved);
    await this.files.removeLarge(this.#incoming);
    await this.files.measureSpace();
  }

  #close(): void {
    this.disconnect();
    this.#use.end();
  }

  /** If this fails, the app has seen its own error, and its next call of `Backups` tries again. */
  async #reopenAfterOtherTab(): Promise<void> {
    if (this.#opening !== undefined) return;
    this.#close();
    try {
      await this.#use.begin();
      await this.refresh();
      // The other tab may have been closed between its two renames.
      if (this.describe() !== undefined) return await this.open();
      this.#use.end();
      await this.#setup.start();
    } catch {
      this.#close();
    }
  }
}
