/**
 * A tiny messenger that backs up its SQLite history, with the key in a Holdfast vault.
 *
 *   node message-history.ts PROFILE USER DEVICE CLOUD say TEXT | show | backup | drop-days | restore
 *
 * DEVICE is the folder of this device, and CLOUD stands for your storage. The passcode comes from standard
 * input. It logs in at a development fleet, which lets everybody in.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { backup, DatabaseSync } from 'node:sqlite';
import { connect, generateKey, type LoginRequest, type Vault } from '@holdfast/client';
import { type History, openHistory } from '@holdfast/client/history';
import { fileItem, folderStorage, restoreToFolder } from '@holdfast/client/history/node';
import { fileStorage } from '@holdfast/client/node';

const [profile = '', user = '', device = '', cloud = '', command = '', text = ''] = process.argv.slice(2);
const [databaseFile, keyFile] = [join(device, 'history.db'), join(device, 'backup.key')];

async function login({ clientKey }: LoginRequest): Promise<string> {
  const { accounts } = JSON.parse(readFileSync(profile, 'utf8'));
  const body = JSON.stringify({ user, clientKey });
  return (await (await fetch(`${accounts}/login`, { method: 'POST', body })).json()).pass;
}

async function askPasscode(): Promise<string> {
  process.stderr.write('Passcode: ');
  for await (const line of createInterface({ input: process.stdin })) return line;
  return '';
}

async function recoverKey(vault: Vault): Promise<string> {
  void vault.prepare();
  const got = await vault.recover(await askPasscode(), { confirmLater: true });
  if (got.kind === 'opened') return got.key;
  throw new Error(got.kind === 'wrong' ? `Wrong passcode: ${got.guessesLeft} guesses left` : got.kind);
}

async function storeNewKey(vault: Vault): Promise<string> {
  const key = generateKey();
  await vault.store(await askPasscode(), key, { about: [user] });
  return key;
}

/** Asks for the passcode once on each device. A phone would keep the key in its keychain. */
async function connectHistory(): Promise<History> {
  const vault = await connect({ profile, login, keptKeys: command === 'backup' && existsSync(keyFile) });
  if (!existsSync(keyFile)) {
    const isFirst = command === 'backup' && (await vault.status()).kind === 'nothing';
    writeFileSync(keyFile, await (isFirst ? storeNewKey : recoverKey)(vault), { mode: 0o600, flush: true });
  }
  const key = readFileSync(keyFile, 'utf8');
  return openHistory({
    vault,
    key,
    storage: folderStorage(cloud),
    state: fileStorage(device),
    cache: folderStorage(device),
    format: 2,
  });
}

function open(): DatabaseSync {
  const database = new DatabaseSync(databaseFile);
  database.exec('CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY, text TEXT NOT NULL)');
  database.exec('CREATE TABLE IF NOT EXISTS marks (id INTEGER PRIMARY KEY, mark TEXT NOT NULL)');
  database.exec('PRAGMA secure_delete = ON');
  return database;
}

/** Makes a consistent copy with a new mark. @returns its marks, which tell what snapshots it has grown from */
async function copyDatabase(copy: string): Promise<string[]> {
  const database = open();
  database.exec('INSERT INTO marks (mark) VALUES (hex(randomblob(12)))');
  await backup(database, copy);
  database.close();
  const copied = new DatabaseSync(copy);
  if (copied.prepare('PRAGMA quick_check').get()?.['quick_check'] !== 'ok')
    throw new Error('The database is corrupt');
  const rows = copied.prepare('SELECT mark FROM marks ORDER BY id').all();
  copied.close();
  return rows.map(({ mark }) => String(mark));
}

function explainFullStorage(cause: Error & { code?: string }): never {
  if (cause.code !== 'disk-full') throw cause;
  const advice = 'Get more space, or run drop-days to give up the backups of earlier days';
  throw new Error(`The storage is full. ${advice}`, { cause });
}

/** Backs up a copy, never the file that the app writes to. */
async function backUp(): Promise<void> {
  const history = await connectHistory();
  const copy = join(device, 'copy.db');
  const marks = await copyDatabase(copy);
  const { keyChecked, missing, rivals, lockedOut, skipped, gone } = await history
    .backup([fileItem('history.db', copy, { inPlace: true })], { marks, skipUnreadable: true })
    .catch(explainFullStorage);
  rmSync(copy);
  for (const { name } of gone ?? []) process.stderr.write(`${name} has shrunk since the last backup\n`);
  if (!keyChecked) process.stderr.write('No fleet answered, so the key may have been replaced\n');
  if (missing.length > 0) process.stderr.write('The storage has lost earlier backups\n');
  if (rivals.length > 0) process.stderr.write('Another backup has messages that this device lacks\n');
  if (lockedOut) process.stderr.write('Your passcode is locked: choose a new one\n');
  for (const { name, why } of skipped) process.stderr.write(`${name} was not backed up: ${why}\n`);
  await history.prune({ keep: 7, keepDays: 30 });
  const { damage } = await history.check({ budgetBytes: 10e6 });
  if (damage.length > 0) process.stderr.write('Some backups are damaged. The next one is whole again\n');
}

async function restore(): Promise<void> {
  if (existsSync(databaseFile)) throw new Error('This device has a history already');
  const history = await connectHistory();
  const snapshot = await history.open();
  if (!snapshot.items.some(({ name }) => name === 'history.db'))
    throw new Error('The backup has no database');
  const { failed, rivals = [] } = await restoreToFolder(snapshot, device);
  for (const { id } of rivals) process.stderr.write(`The backup ${id} may have further messages\n`);
  if (failed.length > 0) throw new Error(failed.map(({ name, why }) => `${name}: ${why}`).join('\n'));
}

function show(): void {
  for (const row of open().prepare('SELECT text FROM messages ORDER BY id').all())
    process.stdout.write(`${row['text']}\n`);
}

mkdirSync(device, { recursive: true, mode: 0o700 });
if (command === 'say') open().prepare('INSERT INTO messages (text) VALUES (?)').run(text);
else if (command === 'show') show();
else if (command === 'backup') await backUp();
else if (command === 'drop-days') await (await connectHistory()).prune({ keep: 1 });
else if (command === 'restore') await restore();
else throw new Error('Expected say, show, backup, drop-days or restore');
