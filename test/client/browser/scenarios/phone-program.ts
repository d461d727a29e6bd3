/** The worker of a `BrowserPhone`. It has the SDK, SQLite and the files, and asks Node for the fleet and the storage. */

import { streamOf } from '../../../../src/client/history/source.ts';
import type { Backups, HistoryStorage } from '../../../../src/client/history.ts';
import { openBackups, sqliteDatabase } from '../../../../src/client/platforms/browser/history/index.ts';
import { fileAt, folderAt, writeFile } from '../../../../src/client/platforms/browser/history/opfs.ts';
import { type BackupAccount, openBackupAccount } from '../../../../src/client/platforms/browser/main.ts';
import { portableArgon2id } from '../../../../src/protocol/exports/client.ts';
import { decode, encode, outcomeOf, resultOf } from './wire.ts';

export interface Setup {
  /** Where Node answers this phone's calls. */
  readonly url: string;
  readonly userId: string;
  readonly profile: object;
  readonly schema: string;
  readonly hasScreenLock: boolean;
  readonly options: object;
}

/** What Node sends with each command and each answer. */
export interface Surroundings {
  readonly nowMs: number;
  readonly refusesRestored: boolean;
}

const FOLDER = '/data';
const DATABASE = 'messages.db';

let setup: Setup;
let surroundings: Surroundings;
let account: BackupAccount;
let backups: Backups;
let pool: { getFileNames(): string[]; exportFile(path: string): Uint8Array; unlink(path: string): unknown };
let db:
  | {
      pointer?: unknown;
      exec(sql: string): unknown;
      selectObjects(sql: string, bind?: unknown[]): object[];
      close(): unknown;
    }
  | undefined;
let stepsLeft = Number.POSITIVE_INFINITY;
const aborters = new Map<number, AbortController>();

async function askNode(name: string, ...given: unknown[]) {
  const answer = decode(
    await (await fetch(setup.url, { method: 'POST', body: encode([name, given]) })).text(),
  );
  surroundings = answer.surroundings;
  return resultOf(answer);
}

/** Counts a change of a file or of the storage. After the last allowed one, it hangs until Node closes the tab. */
async function step(): Promise<void> {
  stepsLeft -= 1;
  if (stepsLeft >= 0) return;
  await askNode('stopped');
  await new Promise(() => undefined);
}

function countChangesOfFiles(): void {
  const calls = [
    [FileSystemFileHandle.prototype, 'move'],
    [FileSystemFileHandle.prototype, 'createSyncAccessHandle'],
    [FileSystemDirectoryHandle.prototype, 'removeEntry'],
  ] as unknown as [Record<string, (...given: unknown[]) => unknown>, string][];
  for (const [owner, name] of calls) {
    const real = owner[name]!;
    owner[name] = async function (...given) {
      await step();
      return real.apply(this, given);
    };
  }
}

const remote: HistoryStorage = {
  list: (prefix) => askNode('list', prefix, {}),
  get: (name, range) => step().then(() => askNode('get', name, range, {})),
  put: (name, bytes, { freesSpace }) => step().then(() => askNode('put', name, bytes, { freesSpace })),
  delete: (name) => step().then(() => askNode('delete', name, {})),
};

async function fetchFromFleet(url: string, { method, headers, body }: RequestInit): Promise<Response> {
  const { status, text } = await askNode('fetch', url, { method, headers, body });
  return new Response(text, { status });
}

async function onOpen(opened: never): Promise<void> {
  const isRestored = db !== undefined;
  db = opened as NonNullable<typeof db>;
  db.exec(setup.schema);
  if (!isRestored || !surroundings.refusesRestored) return;
  await askNode('refused');
  db.exec('PRAGMA user_version = 1');
  throw new Error('the schema is too new');
}

async function openDatabase() {
  if (db?.pointer === undefined) await backups.start();
  return db!;
}

async function removeBelow(path: string): Promise<void> {
  const at = path.lastIndexOf('/');
  const parent = await folderAt(path.slice(0, at));
  await parent.removeEntry(path.slice(at + 1), { recursive: true });
}

function aborterOf(id: number): AbortController {
  return aborters.getOrInsertComputed(id, () => new AbortController());
}

function withSignal(given: unknown): unknown {
  const { signalId, ...rest } = Object(given);
  return signalId === undefined ? given : { ...rest, signal: aborterOf(signalId).signal };
}

const ownerOf = (name: string) => (name === 'account' ? account : backups);
const bytesOf = async (path: string) => new Uint8Array(await (await fileAt(path)).arrayBuffer());

async function filesBelow(path: string): Promise<[string, Uint8Array][]> {
  const files: [string, Uint8Array][] = [];
  for await (const { name, kind } of (await folderAt(path)).values()) {
    if (kind === 'directory') files.push(...(await filesBelow(`${path}/${name}`)));
    else files.push([`${path}/${name}`, await bytesOf(`${path}/${name}`)]);
  }
  return files;
}

const commands = {
  async start(given: Setup) {
    setup = given;
    const url = '/sqlite/index.mjs';
    const sqlite3 = await (await import(url)).default();
    pool = await sqlite3.installOpfsSAHPoolVfs({});
    countChangesOfFiles();
    account = openBackupAccount({
      userId: setup.userId,
      profile: setup.profile,
      login: ({ nonce }) => askNode('login', { nonce }),
      fetch: fetchFromFleet,
      // The fleet's signatures have their own tests, and would take most of the time.
      verify: () => true,
      clock: () => surroundings.nowMs,
      argon2id: (password, salt, costs) => portableArgon2id(password, salt, { ...costs, memoryKiB: 64 }),
      ...(setup.hasScreenLock && { verifyPerson: (request) => askNode('verifyPerson', request) }),
    });
    const database = sqliteDatabase(sqlite3, { path: DATABASE, vfs: 'opfs-sahpool', onOpen });
    backups = openBackups({
      account,
      remote,
      folder: FOLDER,
      database,
      retryDelaysMs: [0],
      ...setup.options,
    });
  },
  call: (owner: string, method: string, given: unknown[]) =>
    Reflect.get(ownerOf(owner), method).apply(ownerOf(owner), given.map(withSignal)),
  state: (owner: string) => ownerOf(owner).state,
  abort: (signalId: number) => aborterOf(signalId).abort(),
  stopAfter(steps: number) {
    stepsLeft = steps;
  },
  exec: async (sql: string) => void (await openDatabase()).exec(sql),
  select: async (sql: string, values: unknown[]) =>
    (await openDatabase()).selectObjects(sql, values.length > 0 ? values : undefined),
  close() {
    db?.close();
    db = undefined;
  },
  write: (name: string, bytes: Uint8Array) =>
    commands.remove(name).then(() => writeFile(`${FOLDER}/${name}`, 0, streamOf([bytes]))),
  read: (name: string) => bytesOf(`${FOLDER}/${name}`),
  async has(name: string) {
    const path = `${FOLDER}/${name}`;
    if (pool.getFileNames().includes(path)) return pool.exportFile(path).length > 0;
    return Promise.any([fileAt(path), folderAt(path)]).then(Boolean, () => false);
  },
  async remove(name: string) {
    pool.unlink(`${FOLDER}/${name}`);
    await removeBelow(`${FOLDER}/${name}`).catch(() => undefined);
  },
  async namesIn(folder: string) {
    const found = await folderAt(`${FOLDER}/${folder}`).catch(() => undefined);
    return found ? (await Array.fromAsync(found.keys())).sort() : [];
  },
  async exportAll() {
    const path = `${FOLDER}/${DATABASE}`;
    const database = (await commands.has(DATABASE)) ? pool.exportFile(path) : undefined;
    return { database, files: await filesBelow(FOLDER).catch(() => []) };
  },
  async importAll({ database, files }: { database?: Uint8Array; files: [string, Uint8Array][] }) {
    if (database) Reflect.get(pool, 'importDb').call(pool, `${FOLDER}/${DATABASE}`, database);
    for (const [path, bytes] of files) await writeFile(path, 0, streamOf([bytes]));
  },
};

export type Commands = typeof commands;

globalThis.onmessage = async ({ data, ports: [port] }) => {
  const { name, given, ...rest } = decode(data);
  surroundings = rest.surroundings;
  const outcome = await outcomeOf(() => Reflect.get(commands, name)(...given));
  port?.postMessage({ result: JSON.stringify(encode(outcome)) });
};
