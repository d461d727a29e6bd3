/** A messenger with real files and a real SQLite database, whose process can be killed at any step. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { onTestFinished } from 'vitest';
import { Backups } from '../../../src/client/backups/backups.ts';
import { RecordStore } from '../../../src/client/backups/local/record-store.ts';
import type { FileSystem } from '../../../src/client/history/files/file-system.ts';
import {
  type AppDatabase,
  type BackupsOptions,
  memoryStorage,
  type Query,
} from '../../../src/client/history.ts';
import { HoldfastError, memoryTexts } from '../../../src/client/index.ts';
import { nodePlatform } from '../../../src/client/platforms/node/history/backups.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { newFolder } from '../history/samples.ts';
import { Messenger, SCHEMA } from './messenger.ts';
import type { World } from './world.ts';

const WRITES = ['write', 'append', 'copy', 'rename', 'remove'] as const;

export class Phone extends Messenger {
  readonly folder = join(newFolder(), 'data');
  readonly path = join(this.folder, 'messages.db');
  readonly archivePath = join(this.folder, 'archive.db');
  /** Runs before each write to a file. */
  onWrite: ((path: string) => void) | undefined;
  /** Runs after each piece that is read from a file. */
  onRead: ((path: string) => void) | undefined;
  /** Makes the disk this small. It has only the app's folder, and `otherBytes` of other apps. */
  disk: { totalBytes: number; otherBytes: number } | undefined;
  /** Whether the app lends a second connection. It takes effect at the next start. */
  hasReader = false;
  /** Whether the app attaches and lists `archive.db`. It takes effect at the next start. */
  hasArchive = false;
  /** Whether the app names its folder through a link, and its databases without. It takes effect at the next start. */
  isLinked = false;
  isLentClosed = false;
  readonly #stores = { storage: memoryTexts(), keyStore: memoryTexts() };
  readonly #texts = new Map<string, string>();
  readonly #cache = memoryStorage();
  #connection: DatabaseSync | undefined;
  #link: string | undefined;
  #process = { stepsLeft: Number.POSITIVE_INFINITY, stepsAfterClosing: Number.POSITIVE_INFINITY };

  constructor(world: World, options: Partial<BackupsOptions> = {}) {
    super(world, options);
    onTestFinished(() => this.close());
    this.restart();
  }

  /** Starts a new process, which has only what the old one has saved. */
  restart(): void {
    this.close();
    this.#process.stepsLeft = -1;
    const process = { stepsLeft: Number.POSITIVE_INFINITY, stepsAfterClosing: Number.POSITIVE_INFINITY };
    this.#process = process;
    const step = (isCounted = true) => {
      if (isCounted) process.stepsLeft -= 1;
      if (process.stepsLeft < 0) throw new HoldfastError('aborted', 'the process is dead');
    };
    const folder = this.isLinked ? this.#linkedFolder() : this.folder;
    RecordStore.at(`${folder}/.holdfast-backups/record`).forget();
    const { fleet, bucket } = this.world;
    const { fetch } = fleet.optionsFor('dana');
    this.account = fleet.openBackupAccount('dana', {
      ...this.#stores,
      userId: this.userId,
      ...(this.login && { login: this.login }),
      patienceMs: 200,
      clock: () => fleet.nowMs + this.clockOffsetMs,
      verifyPerson: this.hasScreenLock ? this.verifyPerson : (undefined as never),
      fetch: (...request) => {
        this.fleetRequests += 1;
        return fetch(...request);
      },
    });
    const database: AppDatabase = {
      path: this.isLinked ? this.path : 'messages.db',
      withConnection: (use) =>
        use((sql) => {
          step(/^(BEGIN|COMMIT|INSERT|VACUUM)/.test(sql));
          return this.database.prepare(sql).all();
        }),
      ...(this.hasReader && { withReader: (use) => this.#lendReader(use) }),
      whileClosed: async (replace) => {
        this.close();
        this.isLentClosed = true;
        process.stepsLeft = Math.min(process.stepsLeft, process.stepsAfterClosing);
        await replace();
        this.isLentClosed = false;
        if (!this.refusesRestored) return;
        this.refusesRestored = false;
        this.database.exec('PRAGMA user_version = 1');
        throw new Error('the schema is too new');
      },
    };
    const options: BackupsOptions = {
      account: this.account,
      remote: bucket.storage((verb) => step(verb !== 'list')),
      folder,
      retryDelaysMs: [0],
      database: this.hasArchive ? [database, this.archivePath] : database,
      ...this.options,
    };
    const files = this.#filesWith(step);
    const state = {
      getItem: (name: string) => this.#texts.get(name) ?? null,
      setItem: (name: string, text: string) => {
        step();
        this.#texts.set(name, text);
      },
    };
    const { locate, primitives } = nodePlatform(options);
    this.backups = new Backups(options, {
      locate,
      primitives,
      files: () => files,
      stateOf: () => ({ state, stateName: 'main', cache: this.#cache }),
    });
  }

  #linkedFolder(): string {
    if (this.#link === undefined) {
      this.#link = join(newFolder(), 'link');
      symlinkSync(dirname(this.folder), this.#link);
    }
    return join(this.#link, 'data');
  }

  async #lendReader(use: (query: Query) => Promise<void>): Promise<void> {
    using reader = new DatabaseSync(this.path, { readOnly: true });
    await use((sql) => reader.prepare(sql).all());
  }

  /**
   * Returns a file system that counts its writes as steps. It syncs nothing, because a kill loses no page of
   * the system's cache.
   */
  #filesWith(step: () => void): FileSystem {
    const files = { ...nodeFileSystem, syncFile: async () => undefined, syncFolder: async () => undefined };
    const onRead = (path: string) => this.onRead?.(path);
    files.read = async function* (path) {
      for await (const piece of nodeFileSystem.read(path)) {
        yield piece;
        onRead(path);
      }
    };
    files.space = (folder) =>
      this.disk
        ? { freeBytes: this.freeBytes, totalBytes: this.disk.totalBytes }
        : nodeFileSystem.space(folder);
    for (const name of WRITES)
      files[name] = (path: string, ...more: never[]) => {
        const write = () => {
          step();
          if (name !== 'rename' && name !== 'remove') this.onWrite?.(path);
          return (nodeFileSystem[name] as (...all: unknown[]) => Promise<void>)(path, ...more);
        };
        return name === 'write' || name === 'append' ? Promise.resolve().then(write) : write();
      };
    return files;
  }

  get freeBytes(): number {
    const names = readdirSync(this.folder, { recursive: true }) as string[];
    const sizes = names.map(
      (name) => statSync(join(this.folder, name), { throwIfNoEntry: false })?.size ?? 0,
    );
    return sizes.reduce((left, bytes) => left - bytes, this.disk!.totalBytes - this.disk!.otherBytes);
  }

  /** Makes the disk full for the files of a restore, until `onWrite` is cleared. */
  leaveNoRoomForFiles(): void {
    this.onWrite = (path) => {
      if (path.startsWith(join(this.folder, '.holdfast-partial')))
        throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    };
  }

  /**
   * Kills the process after this many steps of the work, and starts another.
   * @returns whether the work was interrupted
   */
  async killedAfter(steps: number, work: () => Promise<unknown>): Promise<boolean> {
    this.#process.stepsLeft = steps;
    await work().catch((error) => (this.#process.stepsLeft < 0 ? undefined : Promise.reject(error)));
    const isKilled = this.#process.stepsLeft < 0;
    this.restart();
    return isKilled;
  }

  /** As `killedAfter`, but counts from the moment at which a restore closes the database. */
  killedAfterClosing(steps: number, work: () => Promise<unknown>): Promise<boolean> {
    this.#process.stepsAfterClosing = steps;
    return this.killedAfter(Number.POSITIVE_INFINITY, work);
  }

  /** The app's database. It is opened on first use, and created if there is none. */
  get database(): DatabaseSync {
    if (this.#connection === undefined) {
      mkdirSync(this.folder, { recursive: true });
      const opened = new DatabaseSync(this.path);
      this.#connection = opened;
      opened.exec(`PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; ${SCHEMA}`);
      if (this.hasArchive)
        opened.exec(`ATTACH '${this.archivePath}' AS archive; PRAGMA archive.synchronous = OFF;
          CREATE TABLE IF NOT EXISTS archive.kept (tag)`);
    }
    return this.#connection;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  write(name: string, content: Uint8Array | string): void {
    mkdirSync(dirname(join(this.folder, name)), { recursive: true });
    writeFileSync(join(this.folder, name), content);
  }

  read(name: string): Buffer {
    return readFileSync(join(this.folder, name));
  }

  has(name: string): boolean {
    return existsSync(join(this.folder, name));
  }

  remove(...names: string[]): void {
    for (const name of names) rmSync(join(this.folder, name), { recursive: true, force: true });
  }

  namesIn(folder: string): string[] {
    return this.has(folder) ? readdirSync(join(this.folder, folder)) : [];
  }

  /** Makes a phone with a copy of this one's data and state, as a transfer by the system does. */
  async clone(): Promise<Phone> {
    const clone = await this.world.phone(this.options);
    this.close();
    cpSync(this.folder, clone.folder, { recursive: true });
    clone.hasArchive = this.hasArchive;
    for (const [name, text] of this.#texts) clone.#texts.set(name, text);
    clone.restart();
    return clone;
  }
}
