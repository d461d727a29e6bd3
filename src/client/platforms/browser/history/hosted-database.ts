/**
 * Presents a database that lives in SQLite's own storage or in IndexedDB as one file, which a restore can rename.
 *
 * Such a database can only be overwritten, and a closed tab would leave that half done. So a rename merely puts the
 * incoming file in a known place, where it stands for the database. It is copied in before the app next opens the
 * database, and again after an interruption.
 */
import { fail, utf8 } from '#protocol/base';
import type { DatabaseEnvironment, LocalDatabase } from '../../../backups/local/database.ts';
import type { DatabaseFile } from '../../../backups/local/layout.ts';
import { readAscii } from '../../../backups/local/text-files.ts';
import type { AppDatabase, Query } from '../../../backups/options.ts';
import type { FileInfo } from '../../../history/files/file-system.ts';
import { parentOf } from '../../../history/files/restore-files.ts';
import { requireRoomForCopy } from '../../../history/files/room.ts';
import { baseNameOf } from '../../../history/format/manifest.ts';
import { streamOf } from '../../../history/source.ts';
import { inTurn } from '../../../vault/call-queue.ts';
import type { OpfsFiles } from './file-system.ts';
import { fileAt } from './opfs.ts';
import { SharedUse } from './shared-use.ts';

const OTHER_TABS_WAIT_MS = 20_000;

export interface HostSetup {
  readonly files: OpfsFiles;
  /** The database's absolute path. */
  readonly path: string;
  /** Where the SDK keeps its files about the app's databases. */
  readonly folder: string;
  /** Finishes a restore that another tab has left, and opens the databases. */
  start(): Promise<unknown>;
  /** Saves a content of this database as replaced data. @param id the same for the same content */
  keepAsReplaced(id: string, content: AsyncIterable<Uint8Array>): Promise<void>;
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
  /** The copy of the database while it is being moved away. */
  readonly #outgoing: string;
  /** Has the stamp of the content that was moved away. Once `#outgoing` is gone, the database's content no longer counts. */
  readonly #moved: string;
  readonly #use: SharedUse;
  #incomingStamp = '';
  #opening: Promise<void> | undefined;
  #isReleased = false;

  constructor(setup: HostSetup) {
    this.#setup = setup;
    this.path = setup.path;
    this.files = setup.files;
    this.stem = `${setup.folder}/${baseNameOf(setup.path)}`;
    this.#incoming = `${this.stem}.incoming`;
    this.#outgoing = `${this.stem}.outgoing`;
    this.#moved = `${this.stem}.moved`;
    this.#use = new SharedUse(setup.path, () => void this.#reopenAfterOtherTab());
  }

  /** Returns the object through which a call marks and copies this database. */
  abstract localDatabase(file: DatabaseFile, environment: DatabaseEnvironment): LocalDatabase;
  abstract withConnection(use: (query: Query) => Promise<void>): Promise<void>;
  protected abstract get isConnected(): boolean;
  /** The space of the old content that the new one can take. */
  protected abstract get bytesFreedByOverwrite(): number;
  protected abstract connect(): Promise<void>;
  protected abstract disconnect(): void;
  /** @returns undefined if the database is empty */
  protected abstract describeContent(): FileInfo | undefined;
  /** Returns the stamp that the database will have with this content. */
  protected abstract stampOf(content: Blob): Promise<string>;
  /** Returns the content's stamp, if the app can write while the database counts as closed. */
  protected abstract stampIfWritable(): Promise<string | undefined>;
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

  get #isMoved(): boolean {
    return this.files.find(this.#moved) !== undefined && this.files.find(this.#outgoing) === undefined;
  }

  describe(): FileInfo | undefined {
    const incoming = this.files.find(this.#incoming);
    if (incoming !== undefined) return { ...incoming, stamp: this.#incomingStamp };
    return this.#isMoved ? undefined : this.describeContent();
  }

  read(): AsyncIterable<Uint8Array> {
    return this.hasIncoming ? this.files.read(this.#incoming) : this.readContent();
  }

  async refresh(): Promise<void> {
    await Promise.all([this.#incoming, this.#outgoing, this.#moved].map((path) => this.files.refresh(path)));
    if (this.hasIncoming) this.#incomingStamp = await this.stampOf(await fileAt(this.#incoming));
  }

  /** Moves the closed database to a file. That takes effect with one rename. */
  async moveTo(path: string): Promise<void> {
    await this.#dropOutgoing();
    if (this.hasIncoming) {
      if (!this.#isMoved) await this.#noteMoved('');
      return this.files.rename(this.#incoming, path);
    }
    await this.files.write(this.#outgoing, 0, this.readContent());
    await this.#noteMoved(await this.stampOf(await fileAt(this.#outgoing)));
    await this.files.rename(this.#outgoing, path);
  }

  /** @throws `NoRoom` if the file could not be copied in */
  async replaceWith(path: string): Promise<void> {
    const growth = this.files.stat(path).bytes - this.bytesFreedByOverwrite;
    if (growth > 0) requireRoomForCopy(this.files, parentOf(path), growth);
    await this.#dropOutgoing();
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
    // Without a connection, the SDK would take a failure to mean that there is nothing to close.
    const waitMaxMs = this.isConnected ? OTHER_TABS_WAIT_MS : undefined;
    this.#close();
    const isReplaced = await this.#use.exclusively(replace, waitMaxMs);
    await this.open();
    if (!isReplaced) fail('store-unavailable', `another tab does not close ${this.path}: close that tab`);
  }

  /** Stops answering other tabs. The connection stays open. */
  release(): void {
    this.#isReleased = true;
    this.#use.end();
  }

  async #open(): Promise<void> {
    this.#isReleased = false;
    await this.#use.begin();
    try {
      await inTurn(`overwrite ${this.path}`, () => this.#takeIncoming());
      await this.connect();
    } catch (error) {
      this.#close();
      throw error;
    }
  }

  async #noteMoved(stamp: string): Promise<void> {
    await this.files.write(this.#moved, 0, streamOf([utf8(stamp)]));
  }

  /** Removes what an interrupted `moveTo` has left. */
  async #dropOutgoing(): Promise<void> {
    if (this.files.find(this.#outgoing) === undefined) return;
    await this.files.removeLarge(this.#moved);
    await this.files.removeLarge(this.#outgoing);
  }

  /** Saves what the app has written since the database was moved away, as after a tab was closed during a restore. */
  async #keepLateWrites(): Promise<void> {
    const stamp = await this.stampIfWritable();
    if (stamp !== undefined && stamp !== (await readAscii(this.files, this.#moved)))
      await this.#setup.keepAsReplaced(stamp, this.readContent());
  }

  async #takeIncoming(): Promise<void> {
    await this.refresh();
    await this.#dropOutgoing();
    if (!this.hasIncoming && !this.#isMoved) return;
    await this.#keepLateWrites();
    await this.overwrite(this.hasIncoming ? await fileAt(this.#incoming) : new Blob());
    await this.files.removeLarge(this.#moved);
    await this.files.removeLarge(this.#incoming);
    await this.files.measureSpace();
  }

  #close(): void {
    this.disconnect();
    this.#use.end();
  }

  async #reopenAfterOtherTab(): Promise<void> {
    if (this.#opening !== undefined) return;
    this.#close();
    if (await this.#reopenIfPresent().catch(() => false)) return;
    // The other tab is undoing its restore, or was closed between two renames. If this fails too, the next call of
    // `Backups` reports why.
    this.#close();
    await this.#setup.start().catch(() => undefined);
  }

  /** @returns false if there is no database to open. A person who has signed out meanwhile needs none. */
  async #reopenIfPresent(): Promise<boolean> {
    await this.#use.begin();
    if (this.#isReleased) {
      this.#use.end();
      return true;
    }
    await this.refresh();
    if (this.describe() === undefined) return false;
    await this.open();
    return true;
  }
}
