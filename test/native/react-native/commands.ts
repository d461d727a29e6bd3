/** The commands of ../commands.ts with React Native's samples, in this process. */
import { mkdirSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { onTestFinished } from 'vitest';
import type { BackupAlert, Backups } from '../../../src/client/history.ts';
import type { LoginRequest } from '../../../src/client/index.ts';
import {
  expoDatabase,
  type MobileBackupAccount,
  openBackupAccount,
} from '../../../src/client/platforms/react-native/index.ts';
import { importPage } from '../../client/history/samples.ts';
import type { Settings } from '../backend.ts';
import { expoSqlite } from './expo-sqlite.ts';
import { librariesFor } from './libraries.ts';

/** The SDK's adapter, and the app's own connection. */
function openDatabase(folder: string) {
  let connection: DatabaseSync | undefined;
  function close(): void {
    connection?.close();
    connection = undefined;
  }
  function run(sql: string): string[][] {
    connection ??= new DatabaseSync(`${folder}/messages.db`);
    return connection
      .prepare(sql)
      .all()
      .map((row) => Object.values(row).map(String));
  }
  onTestFinished(close);
  return {
    run,
    close,
    lent: expoDatabase(expoSqlite(folder), 'messages.db', { close, open: () => undefined }),
  };
}

const kindsOf = (alerts: readonly BackupAlert[]): string[] => alerts.map(({ kind }) => kind);

function observe(backups: Backups): Promise<string[]> {
  return new Promise((resolve) =>
    onTestFinished(
      backups.subscribe(({ lastBackupAtMs, alerts }) => lastBackupAtMs && resolve(kindsOf(alerts))),
    ),
  );
}

export async function startReactNative(settings: Settings) {
  const { profile, folder, data, passcode, user: userId } = settings;
  mkdirSync(data, { recursive: true });
  const sample = await importPage('react-native', 'testing');
  const trial = sample.trialBackend(settings.server, userId);
  const libraries = librariesFor(settings);
  const database = openDatabase(data);
  const seen: string[] = [];
  const app = {
    server: trial.server,
    folder: `file://${data}/`,
    database: database.lent,
    ask: async () => seen.push('question') > 0,
    show: async (text: string) => seen.push(text),
    notify: async ({ kind }: BackupAlert) => seen.push(`notification ${kind}`),
  };
  let account: MobileBackupAccount;
  let backups: Backups;

  async function login({ clientKey }: LoginRequest): Promise<string> {
    const init = { method: 'POST', headers: await trial.server.headers(), body: JSON.stringify(clientKey) };
    return (await fetch(`${settings.server}/login`, init)).text();
  }
  const questions: Record<string, (argument: string) => unknown[] | Promise<unknown[]>> = {
    sql: database.run,
    alerts: async () => kindsOf((await backups.status()).alerts),
    observe: () => observe(backups),
    devices: async () => (await backups.list()).map(({ device }) => device),
  };
  const actions: Record<string, (argument: string) => unknown> = {
    open(backend) {
      database.close();
      const options = { profile, folder, userId, libraries, patienceMs: 300_000, verifyPerson: () => true };
      account = openBackupAccount({ ...options, login: backend === 'trial' ? trial.login : login });
      backups = sample.openBackups(app, account);
    },
    setUp: () => sample.setUp(app, account, passcode),
    unlock: () => sample.perform(app, () => account.unlock({ passcode })),
    signOut: () => sample.perform(app, (options: object) => account.signOut(options)),
    async backUp() {
      const { problem, kind } = await sample.backUp(app, backups);
      seen.push(problem?.detail ?? kind);
    },
    restore: () => sample.restore(app, backups),
    resume: () => sample.resumeAtStart(app, backups),
    answer: (id) =>
      sample.answer(
        app,
        backups,
        backups.state.alerts.find(({ answers }) => answers.length > 0),
        id,
      ),
    noteDeleted: (name) => backups.noteDeleted([name]),
    erase: () => sample.perform(app, (options: object) => backups.erase(options)),
  };
  return async (command: string, argument = ''): Promise<unknown[]> => {
    if (command in questions) return questions[command]!(argument);
    await actions[command]!(argument);
    return seen.splice(0);
  };
}
