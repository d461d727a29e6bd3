/** An app that windows.test.ts runs on Node for Windows. It writes what it saw in each scenario to a JSON file. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { Backups } from '../../../src/client/history.ts';
import {
  folderStorage,
  openBackups,
  sqliteDatabase,
} from '../../../src/client/platforms/node/history/index.ts';
import { fileStorage } from '../../../src/client/platforms/node/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';

const PASSCODE = '830947';
const READ_ONLY = 0o444;
const fleet = new MemoryFleet();
const root = fs.mkdtempSync(join(tmpdir(), 'Zoë Müller '));

interface Design {
  readonly schema?: number;
  /** The journal mode of a second database, which has a connection of its own. */
  readonly archive?: 'WAL' | 'DELETE';
  readonly isArchiveListed?: boolean;
}

const CREATE_TABLE = 'CREATE TABLE IF NOT EXISTS messages (text)';

class Device {
  readonly home = fs.mkdtempSync(join(root, 'device-'));
  readonly folder = join(this.home, 'data');
  readonly user: string;
  readonly design: Design;
  backups!: Backups;
  main!: DatabaseSync;
  archive: DatabaseSync | undefined;

  constructor(user: string, design: Design) {
    this.user = user;
    this.design = design;
  }

  /** Turns backups on if this is the user's first device, and unlocks them otherwise. */
  static async started(user: string, design: Design = {}): Promise<Device> {
    const device = new Device(user, design);
    fs.mkdirSync(device.path('media'), { recursive: true });
    const account = fleet.openBackupAccount(user, {
      storage: fileStorage(join(device.home, 'trust')),
      keyStore: fileStorage(join(device.home, 'keys')),
    });
    const { screen } = await account.refresh();
    const secret = { passcode: PASSCODE };
    const result = await (screen === 'off' ? account.turnOn(secret) : account.unlock(secret));
    if (result.kind !== 'done') throw new Error(`${screen}: ${result.message}`);
    const main = sqliteDatabase(device.path('messages.db'), () => device.#openMain());
    const archive = sqliteDatabase(device.path('archive.db'), () => device.#openArchive());
    device.backups = openBackups({
      account,
      remote: folderStorage(join(root, user)),
      folder: device.folder,
      database: design.isArchiveListed ? [main, archive] : main,
      stateFolder: join(device.home, 'state'),
    });
    await device.backups.start();
    if (design.archive && !design.isArchiveListed) device.#openArchive();
    return device;
  }

  #openMain(): DatabaseSync {
    const { schema = 1 } = this.design;
    const database = new DatabaseSync(this.path('messages.db'));
    if (Number(database.prepare('PRAGMA user_version').get()?.['user_version']) > schema) {
      database.close();
      throw new Error('the schema is newer than this app');
    }
    database.exec(`PRAGMA journal_mode = WAL; PRAGMA user_version = ${schema}; ${CREATE_TABLE}`);
    this.main = database;
    return database;
  }

  #openArchive(): DatabaseSync {
    this.archive = new DatabaseSync(this.path('archive.db'));
    this.archive.exec(`PRAGMA journal_mode = ${this.design.archive}; ${CREATE_TABLE}`);
    return this.archive;
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Adds a message to each database. */
  say(text: string): void {
    for (const database of [this.main, this.archive])
      database?.prepare('INSERT INTO messages VALUES (?)').run(text);
  }

  /** Returns the messages of each database, and the text of each file in `media`. */
  contents() {
    const textsOf = (database?: DatabaseSync) =>
      database
        ?.prepare('SELECT text FROM messages')
        .all()
        .map(({ text }) => text);
    const media = fs
      .readdirSync(this.path('media'))
      .map((name) => [name, fs.readFileSync(this.path(`media/${name}`), 'utf8')]);
    return { main: textsOf(this.main), archive: textsOf(this.archive), media: Object.fromEntries(media) };
  }

  /** Restores, and agrees to every question. */
  async restore() {
    let result = await this.backups.restore();
    while (result.kind === 'confirm') result = await this.backups.restore({ accept: result.losses });
    return { result, state: this.backups.state, contents: this.contents() };
  }
}

/** Makes a user's first device with a message and some files, and backs it up. */
async function firstDevice(user: string, design?: Design) {
  const device = await Device.started(user, design);
  device.say('hello');
  fs.writeFileSync(device.path('media/contract.pdf'), 'signed', { mode: READ_ONLY });
  fs.writeFileSync(device.path('media/photo.jpg'), 'a photo');
  fs.utimesSync(device.path('media/photo.jpg'), new Date(), new Date('2020-02-03T04:05:06Z'));
  fs.mkdirSync(device.path('albums/empty'), { recursive: true });
  return { device, backup: await device.backups.backUp() };
}

async function newDevice() {
  const { backup } = await firstDevice('new');
  const next = await Device.started('new');
  return {
    backup,
    ...(await next.restore()),
    photoDate: fs.statSync(next.path('media/photo.jpg')).mtime,
    albums: fs.readdirSync(next.path('albums')),
    nextBackup: await next.backups.backUp(),
  };
}

async function sameDevice() {
  const { device } = await firstDevice('same');
  device.say('later');
  fs.rmSync(device.path('media/photo.jpg'));
  return { ...(await device.restore()), nextBackup: await device.backups.backUp() };
}

async function usedDevice() {
  await firstDevice('used');
  const next = await Device.started('used');
  next.say('own');
  fs.writeFileSync(next.path('media/contract.pdf'), 'a draft', { mode: READ_ONLY });
  fs.writeFileSync(next.path('media/photo.jpg'), '', { mode: READ_ONLY });
  return { ...(await next.restore()), nextBackup: await next.backups.backUp() };
}

async function olderApp() {
  await firstDevice('older', { schema: 2 });
  const next = await Device.started('older');
  next.say('own');
  return { ...(await next.restore()), nextBackup: await next.backups.backUp() };
}

/** Restores a backup of two databases, and then writes to both. */
async function twoDatabases(user: string, archive: 'WAL' | 'DELETE', isArchiveListed: boolean) {
  const { backup } = await firstDevice(user, { archive, isArchiveListed: true });
  const next = await Device.started(user, { archive, isArchiveListed });
  next.say('own');
  const restored = await next.restore();
  next.say('new');
  return { backup, ...restored, contents: next.contents(), nextBackup: await next.backups.backUp() };
}

/** Restores while the app has a new second database open, which is an empty file until its first write. */
async function emptyDatabase() {
  await firstDevice('empty', { archive: 'DELETE', isArchiveListed: true });
  const next = await Device.started('empty');
  const archive = new DatabaseSync(next.path('archive.db'));
  const restored = await next.restore();
  archive.exec(CREATE_TABLE);
  next.archive = archive;
  next.say('new');
  return { ...restored, contents: next.contents() };
}

/** Tries what Windows refuses and Linux allows. @returns the codes of the errors */
function rules() {
  const codeOf = (work: () => unknown): string | undefined => {
    try {
      work();
      return undefined;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code;
    }
  };
  const file = join(root, 'read-only');
  const database = join(root, 'open.db');
  fs.writeFileSync(file, '', { mode: READ_ONLY });
  new DatabaseSync(database).exec(CREATE_TABLE);
  return {
    platform: process.platform,
    writeReadOnly: codeOf(() => fs.openSync(file, 'r+')),
    renameOpen: codeOf(() => fs.renameSync(database, `${database}.old`)),
  };
}

const SCENARIOS = {
  rules,
  newDevice,
  sameDevice,
  usedDevice,
  olderApp,
  listed: () => twoDatabases('listed', 'WAL', true),
  unlistedWal: () => twoDatabases('wal', 'WAL', false),
  unlistedDelete: () => twoDatabases('delete', 'DELETE', false),
  emptyDatabase,
};

export type Report = Record<keyof typeof SCENARIOS, object>;

const report: Record<string, object> = {};
for (const [name, scenario] of Object.entries(SCENARIOS)) {
  try {
    report[name] = await scenario();
  } catch (error) {
    report[name] = { thrown: (error as Error).stack };
  }
}
fs.writeFileSync('report.json', JSON.stringify(report));
