/** A small app with notes and photos, which runs in a page or in a worker. The tests call the members of `commands`. */
import { Dexie } from 'dexie';
import 'dexie-export-import';
import type { Backups } from '../../../src/client/history.ts';
import {
  exportedDatabase,
  openBackups,
  sqliteDatabase,
} from '../../../src/client/platforms/browser/history/index.ts';
import {
  type ActionResult,
  type BackupAccount,
  openBackupAccount,
} from '../../../src/client/platforms/browser/main.ts';
import { storageAt } from './storage.ts';

export interface Design {
  /** Where the notes are. `files` has only photos. */
  readonly kind: 'opfs' | 'opfs-sahpool' | 'dexie' | 'files';
  readonly device?: string;
  readonly userId?: string;
  /** The app refuses a database with a later schema. */
  readonly schema?: number;
  /** The app reads the state, and does not call `start`. */
  readonly skipsStart?: boolean;
}

const FOLDER = 'app';

const remote = storageAt('');

interface Notes {
  add(texts: readonly string[]): unknown;
  all(): string[] | Promise<string[]>;
}

let account: BackupAccount;
let backups: Backups;
let notes: Notes;
let db: { exec(sql: string, options?: object): unknown; selectValues(sql: string): unknown[] };

async function inSqlite({ kind, schema = 1 }: Design) {
  const url = '/sqlite/index.mjs';
  const sqlite3 = await (await import(url)).default();
  if (kind === 'opfs-sahpool') await sqlite3.installOpfsSAHPoolVfs({});
  notes = {
    add: (texts) =>
      db.exec('INSERT INTO notes SELECT value FROM json_each(?)', { bind: [JSON.stringify(texts)] }),
    all: () => db.selectValues('SELECT text FROM notes') as string[],
  };
  return sqliteDatabase(sqlite3, {
    path: 'notes.db',
    vfs: kind,
    onOpen(opened) {
      db = opened as never;
      const [found] = db.selectValues('PRAGMA user_version') as [number];
      if (found > schema) throw new Error('the schema is newer');
      if (found < schema) db.exec(`CREATE TABLE IF NOT EXISTS notes (text); PRAGMA user_version = ${schema}`);
    },
  });
}

function inDexie({ schema = 1 }: Design) {
  const dexie = new Dexie('notes');
  dexie.version(schema).stores({ notes: '++id' });
  const table = dexie.table<{ text: string }>('notes');
  notes = {
    add: (texts) => table.bulkAdd(texts.map((text) => ({ text }))),
    all: async () => (await table.toArray()).map(({ text }) => text),
  };
  return exportedDatabase({
    name: 'notes.json',
    export: () => dexie.export(),
    import: (data) => dexie.import(data, { clearTablesBeforeImport: true }),
    isEmpty: async () => (await table.count()) === 0,
  });
}

async function mediaFolder(): Promise<FileSystemDirectoryHandle> {
  const root = await navigator.storage.getDirectory();
  const folder = await root.getDirectoryHandle(FOLDER, { create: true });
  return folder.getDirectoryHandle('media', { create: true });
}

async function writeMedia(name: string, content: string | Blob): Promise<void> {
  const file = await (await mediaFolder()).getFileHandle(name, { create: true });
  const stream = await file.createWritable();
  await stream.write(content);
  await stream.close();
}

async function agreeing(action: (options: object) => Promise<ActionResult>): Promise<ActionResult> {
  let result = await action({});
  while (result.kind === 'confirm') result = await action({ accept: result.losses });
  return result;
}

/**
 * Runs the work once, just before a call that matches.
 * @param pattern for texts such as `move notes.db notes.db.incoming` and `fetch /bucket/snapshots/1 PUT`
 * @param skipped how many matching calls go first
 */
function before(pattern: string, skipped: number, work: () => unknown): void {
  let left = skipped;
  const calls = [
    [FileSystemFileHandle.prototype, ['move', 'createWritable', 'createSyncAccessHandle']],
    [FileSystemDirectoryHandle.prototype, ['getFileHandle', 'removeEntry']],
    [globalThis, ['fetch']],
  ] as unknown as [Record<string, (...given: unknown[]) => unknown>, string[]][];
  for (const [owner, names] of calls)
    for (const name of names) {
      const real = owner[name];
      if (real === undefined) continue;
      owner[name] = async function (...given) {
        const [first, second] = given;
        const { method, create } = Object(second);
        const words = typeof first === 'string' ? [first, method ?? create] : [this['name'], second];
        if (new RegExp(pattern).test([name, ...words].join(' ')) && left-- === 0) await work();
        return real.apply(this, given);
      };
    }
}

/** Lets such a call hang, so that the test can close the tab at that step. */
const stopBefore = (pattern: string, skipped: number): Promise<'stopped'> =>
  new Promise((stopped) => before(pattern, skipped, () => new Promise(() => stopped('stopped'))));

const commands = {
  async start(design: Design) {
    const { kind, device, userId = 'dana' } = design;
    const database =
      kind === 'files' ? undefined : kind === 'dexie' ? inDexie(design) : await inSqlite(design);
    account = openBackupAccount({ userId, remote, verifyPerson: () => true });
    backups = openBackups({ account, folder: FOLDER, database, device });
    backups.subscribe(() => undefined);
    return design.skipsStart ? backups.status() : backups.start();
  },
  turnOn: (printedKey: string) => account.turnOn({ printedKey }),
  unlock: (key: string) => account.unlock({ key }),
  signOut: (options?: Parameters<BackupAccount['signOut']>[0]) => account.signOut(options),
  state: () => backups.state,
  devices: () => backups.devices(),
  list: () => backups.list(),
  backUp: () => backups.backUp(),
  ask: () => backups.restore(),
  restore: (id?: string) => agreeing((options) => backups.restore({ ...options, id })),
  erase: () => agreeing((options) => backups.erase(options)),
  answer: (answer: 'restore' | 'give-up') =>
    agreeing((options) => backups.answer(backups.state.alerts[0]?.id ?? '', answer, options)),
  stopRestoreBefore: (pattern: string, skipped = 0, id?: string): Promise<unknown> =>
    Promise.race([stopBefore(pattern, skipped), commands.restore(id)]),
  stopBackupBefore: (pattern: string, skipped: number): Promise<unknown> =>
    Promise.race([stopBefore(pattern, skipped), commands.backUp()]),
  addBefore: (pattern: string, text: string): void => before(pattern, 0, () => commands.add(text)),
  shootBefore: (pattern: string, skipped: number, name: string, text: string): void =>
    before(pattern, skipped, () => commands.shoot(name, text)),
  add: async (...texts: string[]) => void (await notes.add(texts)),
  notes: () => notes.all(),
  sql: (sql: string) => void db.exec(sql),

  /** Writes a photo that repeats this text. */
  shoot: (name: string, text: string, count = 1) => writeMedia(name, text.repeat(count)),
  /** Writes a video that cannot be compressed. */
  film(name: string, mebibytes: number) {
    const pieces = Array.from({ length: 16 * mebibytes }, () =>
      crypto.getRandomValues(new Uint8Array(1 << 16)),
    );
    return writeMedia(name, new Blob(pieces));
  },
  async remove(name: string, isNoted: boolean) {
    if (isNoted) await backups.noteDeleted([`media/${name}`]);
    await (await mediaFolder()).removeEntry(name);
  },
  async photos() {
    const photos: Record<string, string> = {};
    for await (const file of (await mediaFolder()).values())
      if (file.kind === 'file') photos[file.name] = await (await file.getFile()).text();
    return photos;
  },
};

export type Commands = typeof commands;

const run = ([name, given]: [keyof Commands, never[]]): unknown =>
  (commands[name] as (...all: never[]) => unknown)(...given);

if (globalThis.document) Object.assign(globalThis, { run });
else
  globalThis.onmessage = async ({ data, ports: [port] }) => {
    try {
      port?.postMessage({ result: JSON.stringify(await run(data)) });
    } catch (error) {
      port?.postMessage({ error: `${error} ${(error as Error).stack}` });
    }
  };
