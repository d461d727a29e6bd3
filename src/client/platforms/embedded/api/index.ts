/** All methods that a native app can call, by class (docs/spec/embedded.md). */
import { fail, toId } from '#protocol/base';
import type { Backups } from '../../../backups/backups.ts';
import { inBackground } from '../../../history/concurrency.ts';
import { nextReminder } from '../../../vault/passcode/reminders.ts';
import type { CallOptions } from '../../../vault/results.ts';
import type { Vault } from '../../../vault/vault.ts';
import type { MobileConnectOptions } from '../../mobile/connect.ts';
import type { FileHistory, FileHistoryOptions } from '../../mobile/file-history.ts';
import type { HostedAccount, HostedAccountOptions } from '../hosted-account.ts';
import type { HostedBackupsOptions } from '../hosted-backups.ts';
import { accountMethods } from './account.ts';
import { backupAccountMethods } from './backup-account.ts';
import { accountState, guardedAction } from './backup-account-types.ts';
import { backupsMethods, backupsState } from './backups.ts';
import {
  boolean,
  callback,
  database,
  integer,
  key,
  keyStore,
  list,
  type Method,
  map,
  methodsOf,
  nothing,
  optional,
  path,
  record,
  stateCallback,
  string,
  type ValueOf,
} from './describe.ts';
import { historyMethods } from './history.ts';
import { about, vaultMethods } from './vault.ts';
import { fleetError, loginRequest, policyMembers } from './vault-types.ts';

/** The objects that a call's handles refer to, and the functions that create new objects. */
export interface Target {
  readonly hosted: HostedAccount;
  readonly backups: Backups;
  readonly vault: Vault;
  readonly history: FileHistory;
  openBackupAccount(options: HostedAccountOptions): void;
  openBackups(options: HostedBackupsOptions): Promise<void>;
  vaultOfAccount(options: CallOptions): Promise<Vault>;
  connect(options: MobileConnectOptions): Promise<Vault>;
  openHistory(options: FileHistoryOptions): void;
}

const method = methodsOf<Target>();

const device = {
  profile: [string, 'Which fleet to trust, as JSON.'],
  folder: [path, "For this device's state. Keep it out of the system's cloud backup."],
} as const;

const settings = {
  policy: optional(
    record('VaultPolicy', 'The limits of the passcodes that this app stores.', {
      ...policyMembers,
      pinDigits: [optional(integer), 'The fewest digits of a PIN: 4 to 6, by default 6.'],
    }),
  ),
  patienceMs: [optional(integer), 'How long a call waits for the nodes. By default 45 seconds.'],
  resetStorage: [optional(boolean), 'Replaces damaged state. An unfinished guess may then count twice.'],
} as const;

const login = callback(loginRequest, string);

const loginThrough =
  (ask: ValueOf<typeof login>): MobileConnectOptions['login'] =>
  ({ nonce, clientKey, refused }) =>
    ask({ nonce, clientKey: JSON.stringify(clientKey), isRenewal: refused !== undefined });

const vaultInfo = record('VaultInfo', 'The properties of a vault.', {
  accountId: [string, 'Names the account in all fleets.'],
  safetyNumber: [list(string), 'People who see the same digits use the same fleet keys.'],
});

const infoOf = ({ account, safetyNumber }: Vault): ValueOf<typeof vaultInfo> => ({
  accountId: account.id,
  safetyNumber,
});

const openBackupAccount = method({
  doc: 'Opens the account of the person who is signed in. It makes no request. Close it when they sign out.',
  creates: 'backupAccount',
  params: {
    ...device,
    userId: [string, "Your app's id of the person. The device keeps their keys under it."],
    keyStore: [keyStore, 'Where the device keeps backup keys.'],
    about,
    ...settings,
    verifyPerson: [
      optional(callback(guardedAction, boolean)),
      'Asks for the screen lock or a fresh sign-in. Without it, the actions that need it throw `configuration`.',
    ],
    onState: stateCallback(accountState),
    login: [login, "Gives the token of your app's login. It must not call this account."],
  },
  result: nothing,
  run: (target, { login, verifyPerson, signal: _, ...options }) =>
    target.openBackupAccount({
      ...options,
      ...(verifyPerson && { verifyPerson: ({ action }) => verifyPerson(action) }),
      login: loginThrough(login),
    }),
});

const vault = method({
  doc: 'Connects to the lower layer, for histories, secrets and contacts. Ask again for each task, and close it after.',
  creates: 'vault',
  result: vaultInfo,
  run: async (target, args) => infoOf(await target.vaultOfAccount(args)),
});

const connect = method({
  doc: 'Connects to the vault of the person who is logged in. Close it when they log out.',
  creates: 'vault',
  params: {
    ...device,
    fleet: [optional(string), 'The id of a fleet, or `active`. By default the one that has the account.'],
    ...settings,
    onUnreached: [
      optional(callback(fleetError, nothing)),
      'A call goes on without this fleet. Warn the person.',
    ],
    keptKeys: [
      optional(boolean),
      "For a scheduled backup: fetches no fleet keys while the device's own are fresh.",
    ],
    login: [login, "Gives the token of your app's login. It must not call this vault."],
  },
  result: vaultInfo,
  async run(target, { fleet, login, onUnreached, ...options }) {
    const connected = await target.connect({
      ...options,
      ...(fleet !== undefined && { fleet: fleet === 'active' ? fleet : toId(fleet) }),
      login: loginThrough(login),
      ...(onUnreached && {
        onUnreached: (id, { code, message }) => void inBackground(onUnreached({ fleet: id, code, message })),
      }),
    });
    return infoOf(connected);
  },
});

const url = [string, "Where your app's server runs `historyHandler`."] as const;
const deviceName = [optional(string), 'Names this device in its snapshots.'] as const;
const headers = [
  callback(nothing, map(string)),
  "Gives the headers of this person's login, for that server.",
] as const;

const headersThrough = (ask: ValueOf<(typeof headers)[0]>) => async (): Promise<Record<string, string>> =>
  Object.fromEntries(await ask());

const openBackups = method({
  doc: "Opens the backups of the app's folder and database. It makes no request. They are closed with the account.",
  creates: 'backups',
  params: {
    url,
    folder: [path, "The app's data. All files below it are backed up."],
    database: [optional(database), 'Without it, the folder may have no database that is open.'],
    device: deviceName,
    checkBytesPerWeek: [
      optional(integer),
      'How much a backup downloads once a week to verify contents. By default 10 MB.',
    ],
    overdueDays: [optional(integer), 'After so many days without a backup there is an alert. By default 3.'],
    compressFiles: [optional(boolean), 'False stores files uncompressed. The database is always compressed.'],
    exclude: [optional(list(string)), 'The files and folders to leave out, such as `cache` or `*.tmp`.'],
    followLinks: [optional(list(string)), 'The paths in the folder that may be links to folders.'],
    keepDays: [optional(integer), "For how many days each device's earlier backups are kept. By default 30."],
    appVersion: [optional(string), 'It is listed with each snapshot.'],
    getDatabaseKey: [
      optional(callback(nothing, string)),
      'For an encrypted database: gives the key that opens it now. Each snapshot keeps that key.',
    ],
    setDatabaseKey: [
      optional(callback(string, nothing)),
      'Saves the key with which the app opens the database from now on. A restore calls it inside `whileClosed`.',
    ],
    isDatabaseKeyElsewhere: [optional(boolean), 'True if a new device gets that key by other means.'],
    onState: stateCallback(backupsState),
    headers,
  },
  result: nothing,
  run(target, { headers, signal: _, getDatabaseKey: get, setDatabaseKey: set, ...rest }) {
    const { isDatabaseKeyElsewhere, ...options } = rest;
    if (Boolean(get) !== Boolean(set)) fail('configuration', 'pass both getDatabaseKey and setDatabaseKey');
    const elsewhere = isDatabaseKeyElsewhere ? 'kept-elsewhere' : undefined;
    const databaseKey = get && set ? { get: () => get(), set } : elsewhere;
    return target.openBackups({ ...options, databaseKey, headers: headersThrough(headers) });
  },
});

const openHistory = method({
  doc: "Opens this person's message history, which may still be empty. It makes no request.",
  creates: 'history',
  params: {
    key,
    url,
    name: [optional(string), 'Tells apart several histories on this device: letters and digits.'],
    device: deviceName,
    headers,
  },
  result: nothing,
  run: (target, { headers, ...options }) =>
    target.openHistory({ ...options, headers: headersThrough(headers) }),
});

const reminder = record('Reminder', 'When to ask for the passcode next.', {
  dueMs: [integer, 'In milliseconds since 1970.'],
  days: integer,
});

export const API: Readonly<
  Record<
    'holdfast' | 'backupAccount' | 'backups' | 'vault' | 'account' | 'history',
    Readonly<Record<string, Method<Target>>>
  >
> = {
  holdfast: {
    openBackupAccount,
    connect,
    nextReminder: method({
      doc: 'Plans the next reminder of the passcode. The pauses grow while the person remembers it.',
      params: { nowMs: integer, last: optional(reminder), wasRight: optional(boolean) },
      result: reminder,
      run: (_, { nowMs, last, wasRight }) => nextReminder(nowMs, last, wasRight),
    }),
  },
  backupAccount: { ...backupAccountMethods, openBackups, vault },
  backups: backupsMethods,
  vault: { ...vaultMethods, openHistory },
  account: accountMethods,
  history: historyMethods,
};
