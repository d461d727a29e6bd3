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
import { expect, onTestFinished } from 'vitest';
import { Backups } from '../../../src/client/backups/backups.ts';
import { RecordStore } from '../../../src/client/backups/local/record-store.ts';
import type { FileSystem } from '../../../src/client/history/files/file-system.ts';
import {
  type AnswerId,
  type AppDatabase,
  type BackupAlert,
  type BackupsOptions,
  memoryStorage,
  type Query,
} from '../../../src/client/history.ts';
import {
  type ActionResult,
  type BackupAccount,
  type ConfirmOptions,
  HoldfastError,
  memoryTexts,
} from '../../../src/client/index.ts';
import { nodePlatform } from '../../../src/client/platforms/node/history/backups.ts';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { newFolder } from '../history/samples.ts';
import { digestOf, noise } from '../history/site.ts';
import type { World } from './world.ts';

const SCHEMA = 'CREATE TABLE IF NOT EXISTS messages (tag, body)';
const WRITES = ['write', 'append', 'copy', 'rename', 'remove'] as const;

/** The result of a restore that has brought everything. */
export const RESTORED = {
  kind: 'done',
  message: expect.stringMatching(/^Restored the backup of .* at [\d:]+( \(.*\))?\.$/),
};

/** Accepts whatever the action asks to confirm. */
export async function agreeing(action: (options: ConfirmOptions) => Promise<ActionResult>) {
  let result = await action({});
  while (result.kind === 'confirm') result = await action({ accept: result.losses });
  return result;
}

export class Phone {
  readonly folder = join(newFolder(), 'data');
  readonly path = join(this.folder, 'messages.db');
  readonly archivePath = join(this.folder, 'archive.db');
  account!: BackupAccount;
  backups!: Backups;
  options: Partial<BackupsOptions>;
  userId = 'dana';
  /** Runs before each write to a file. */
  onWrite: ((path: string) => void) | undefined;
  /** Runs after each piece that is read from a file. */
  onRead: ((path: string) => void) | undefined;
  /** Makes the disk this small. It has only the app's folder, and `otherBytes` of other apps. */
  disk: { totalBytes: number; otherBytes: number } | undefined;
  /** How far this device's clock is ahead of the fleet's. */
  clockOffsetMs = 0;
  /** Whether the app lends a second connection. It takes effect at the next start. */
  hasReader = false;
  /** Whether the app attaches and lists `archive.db`. It takes effect at the next start. */
  hasArchive = false;
  /** Whether the app names its folder through a link, and its databases without. It takes effect at the next start. */
  isLinked = false;
  /** Whether the app refuses the next database that a restore gives it, after it has written to it. */
  refusesRestored = false;
  fleetRequests = 0;
  isLentClosed = false;
  /** Whether the person passes the screen lock. */
  isWithOwner = true;
  /** Whether the app passes `verifyPerson`. It takes effect at the next start. */
  hasScreenLock = true;
  /** The actions for which the screen lock was shown. */
  readonly verified: string[] = [];
  login: (() => Promise<string>) | undefined;
  readonly #world: World;
  readonly #stores = { storage: memoryTexts(), keyStore: memoryTexts() };
  readonly #texts = new Map<string, string>();
  readonly #cache = memoryStorage();
  #connection: DatabaseSync | undefined;
  #link: string | undefined;
  #process = { stepsLeft: Number.POSITIVE_INFINITY, stepsAfterClosing: Number.POSITIVE_INFINITY };

  constructor(world: World, options: Partial<BackupsOptions> = {}) {
    this.options = options;
    this.#world = world;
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
    const { fleet, bucket } = this.#world;
    const { fetch } = fleet.optionsFor('dana');
    const verifyPerson = ({ action }: { action: string }) =>
      this.verified.push(action) > 0 && this.isWithOwner;
    this.account = fleet.openBackupAccount('dana', {
      ...this.#stores,
      userId: this.userId,
      ...(this.login && { login: this.login }),
      patienceMs: 200,
      clock: () => fleet.nowMs + this.clockOffsetMs,
      verifyPerson: this.hasScreenLock ? verifyPerson : (undefined as never),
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

  say(tag: string, count: number): void {
    this.database.exec(`${SCHEMA}; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      INSERT INTO messages SELECT '${tag}', hex(randomblob(80)) FROM n`);
  }

  count(tag: string): number {
    return countIn(this.database, tag);
  }

  /** Adds photos whose content follows from their name. @returns their names */
  shoot(tag: string, count: number, bytes = 5000): string[] {
    const names = Array.from({ length: count }, (_, at) => `media/${tag}-${1000 + at}.jpg`);
    for (const name of names) this.write(name, noise(name, bytes));
    return names;
  }

  write(name: string, content: Uint8Array | string): void {
    mkdirSync(dirname(join(this.folder, name)), { recursive: true });
    writeFileSync(join(this.folder, name), content);
  }

  remove(...names: string[]): void {
    for (const name of names) rmSync(join(this.folder, name), { recursive: true, force: true });
  }

  get photos(): string[] {
    const media = join(this.folder, 'media');
    return existsSync(media) ? readdirSync(media).map((name) => `media/${name}`) : [];
  }

  get digests(): Record<string, string> {
    return Object.fromEntries(
      this.photos.map((name) => [name, digestOf(readFileSync(join(this.folder, name)))]),
    );
  }

  /**
   * Receives 20 messages and backs up, this many times.
   * @returns the last result
   */
  async live(times: number, tag = 'new', stepMs = 86_400_000) {
    for (let left = times; ; left -= 1) {
      this.#world.fleet.advance(stepMs);
      this.say(tag, 20);
      const result = await this.backups.backUp();
      if (left === 1) return result;
    }
  }

  /** The alerts about the data, without those about the key. */
  get alerts(): BackupAlert[] {
    return this.backups.state.alerts.filter(({ answers }) => answers.length > 0);
  }

  get kinds(): string[] {
    return this.alerts.map(({ kind }) => kind);
  }

  alert(kind: BackupAlert['kind']): BackupAlert {
    const found = this.alerts.find((alert) => alert.kind === kind);
    if (found === undefined) throw new Error(`no alert ${kind} among: ${this.kinds}`);
    return found;
  }

  answersTo(kind: BackupAlert['kind']): AnswerId[] {
    return this.alert(kind).answers.map(({ id }) => id);
  }

  answer(kind: BackupAlert['kind'], answer: AnswerId): Promise<ActionResult> {
    const { id } = this.alert(kind);
    return agreeing((options) => this.backups.answer(id, answer, options));
  }

  /** Makes a phone with a copy of this one's data and state, as a transfer by the system does. */
  async clone(): Promise<Phone> {
    const clone = await this.#world.phone(this.options);
    this.close();
    cpSync(this.folder, clone.folder, { recursive: true });
    clone.hasArchive = this.hasArchive;
    for (const [name, text] of this.#texts) clone.#texts.set(name, text);
    clone.restart();
    return clone;
  }

  async newestId(): Promise<string> {
    return (await this.backups.list()).find(({ isReplaced }) => !isReplaced)!.id;
  }

  restore(id?: string): Promise<ActionResult> {
    return agreeing((options) => this.backups.restore({ ...options, id }));
  }
}

export function countIn(database: DatabaseSync, tag: string): number {
  if (!database.prepare("SELECT 1 FROM sqlite_master WHERE name = 'messages'").get()) return 0;
  return Number(database.prepare('SELECT count(*) AS n FROM messages WHERE tag = ?').get(tag)?.['n']);
}
