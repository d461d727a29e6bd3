/**
 * A tiny messenger that backs up its SQLite database, with the key in a Holdfast vault.
 *
 *   node message-history.ts PROFILE USER DEVICE CLOUD say TEXT | show | backup | restore | answer ANSWER
 *
 * DEVICE is the folder of this device, and CLOUD stands for your storage. The passcode and each "yes" come from
 * standard input. It logs in at a development fleet, which lets everybody in.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline/promises';
import { DatabaseSync } from 'node:sqlite';
import {
  type ActionResult,
  type ConfirmOptions,
  HoldfastError,
  type LoginRequest,
  openBackupAccount,
} from '@holdfast/client';
import type { AnswerId } from '@holdfast/client/history';
import { folderStorage, openBackups } from '@holdfast/client/history/node';
import { fileStorage } from '@holdfast/client/node';

const [profile = '', user = '', device = '', cloud = '', command = '', text = ''] = process.argv.slice(2);
const folder = `${device}/data`;

async function login({ clientKey }: LoginRequest): Promise<string> {
  const { accounts } = JSON.parse(readFileSync(profile, 'utf8'));
  const body = JSON.stringify({ user, clientKey });
  const response = await fetch(`${accounts}/login`, { method: 'POST', body });
  if (response.ok) return (await response.json()).pass;
  const code = response.status === 401 ? 'pass-refused' : 'account-service-away';
  throw new HoldfastError(code, `login: HTTP ${response.status}`);
}

let connection: DatabaseSync | undefined;

/** Opens the database on first use, so that a new device has none before its restore. */
function database(): DatabaseSync {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  connection ??= new DatabaseSync(`${folder}/messages.db`);
  return connection;
}

const keyStore = fileStorage(`${device}/keys`);
const account = openBackupAccount({
  profile,
  login,
  userId: user,
  // Your app asks for a fresh sign-in here. A development fleet has no passwords, so the name stands in for one.
  verifyPerson: async () => (await ask('Your user name:')) === user,
  keyStore,
  storage: fileStorage(`${device}/state`),
});
const backups = openBackups({
  account,
  remote: folderStorage(cloud),
  folder,
  database: {
    path: 'messages.db',
    withConnection: (use) => use((sql) => database().prepare(sql).all()),
    whileClosed(replace) {
      connection?.close();
      connection = undefined;
      return replace();
    },
  },
});

const input = createInterface({ input: process.stdin });
const lines = input[Symbol.asyncIterator]();

async function ask(question: string): Promise<string> {
  process.stderr.write(`${question} `);
  return (await lines.next()).value ?? '';
}

/** Runs an action, and asks before it loses anything. */
async function run(action: (options: ConfirmOptions) => Promise<ActionResult>): Promise<void> {
  let result = await action({});
  while (result.kind === 'confirm' && (await ask(`${result.message} Type yes to go on:`)) === 'yes')
    result = await action({ accept: result.losses });
  if (result.kind !== 'done') throw new Error(result.message);
}

/** Asks for the passcode once on each device. */
async function unlock(): Promise<void> {
  const { screen } = await account.refreshIfDue();
  if (screen === 'on') return;
  const passcode = await ask('Passcode:');
  if (screen !== 'off' || command !== 'backup') return run(() => account.unlock({ passcode }));
  const recoveryCode = account.newRecoveryCode();
  await run(() => account.turnOn({ passcode, recoveryCode }));
  process.stderr.write(`Write this recovery code down: ${recoveryCode}\n`);
}

async function backUp(): Promise<void> {
  const { kind, message, urgentAlerts } = await backups.backUp();
  // An app shows these as system notifications.
  for (const alert of urgentAlerts) {
    process.stderr.write(`${alert.message}\n`);
    for (const { id, label } of alert.answers) process.stderr.write(`  answer ${id}: ${label}\n`);
  }
  if (kind !== 'done' && kind !== 'partial') throw new Error(message);
}

/** Answers the most urgent alert about the data. */
async function answer(): Promise<void> {
  const alert = (await backups.status()).alerts.find(({ answers }) => answers.length > 0);
  await run((options) => backups.answer(alert?.id ?? '', text as AnswerId, options));
}

function say(): void {
  database().exec('CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY, text TEXT NOT NULL)');
  database().prepare('INSERT INTO messages (text) VALUES (?)').run(text);
}

function show(): void {
  for (const row of database().prepare('SELECT text FROM messages ORDER BY id').all())
    process.stdout.write(`${row['text']}\n`);
}

try {
  await backups.start();
  if (command === 'say') say();
  else if (command === 'show') show();
  else if (command === 'backup') await unlock().then(backUp);
  else if (command === 'restore') await unlock().then(() => run((options) => backups.restore(options)));
  else if (command === 'answer') await answer();
  else throw new Error('Expected say, show, backup, restore or answer');
} finally {
  input.close();
  connection?.close();
}
