/** All methods that a native app can call, by class (docs/spec/embedded.md). */
import { fail } from '#protocol/base';
import type { Backups } from '../../../backups/backups.ts';
import type { MobileConnectOptions } from '../../mobile/connect.ts';
import type { HostedAccount, HostedAccountOptions } from '../hosted-account.ts';
import type { HostedBackupsOptions } from '../hosted-backups.ts';
import { advancedMethods } from './advanced-actions.ts';
import { backupAccountMethods } from './backup-account.ts';
import { accountState, guardedAction } from './backup-account-types.ts';
import { backupsMethods, backupsState } from './backups.ts';
import {
  boolean,
  callback,
  database,
  integer,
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

/** The objects that a call's handles refer to, and the functions that create new objects. */
export interface Target {
  readonly hosted: HostedAccount;
  readonly backups: Backups;
  openBackupAccount(options: HostedAccountOptions): void;
  openBackups(options: HostedBackupsOptions): Promise<void>;
}

const method = methodsOf<Target>();

const policy = record('VaultPolicy', 'The limits of the passcodes that this app stores.', {
  guesses: [optional(integer), 'So many wrong guesses in a row lock the passcode: at most 10.'],
  coolingOffSeconds: [
    optional(integer),
    'How long the owner can cancel a change that was made without the key.',
  ],
  graceSeconds: [optional(integer), 'How long the nodes keep a locked key.'],
  pinDigits: [optional(integer), 'The fewest digits of a PIN: 4 to 6, by default 6.'],
});

const loginRequest = record('LoginRequest', 'What a login needs to bind its token to this device.', {
  nonce: [string, 'The thumbprint of the client key, for the claim `nonce` or `cnf.jkt`.'],
  clientKey: [string, 'The public client key, as the JSON text of a JWK.'],
  isRenewal: [boolean, 'The last token no longer serves, so do not return a cached one.'],
});

const login = callback(loginRequest, string);

const loginThrough =
  (ask: ValueOf<typeof login>): MobileConnectOptions['login'] =>
  ({ nonce, clientKey, refused }) =>
    ask({ nonce, clientKey: JSON.stringify(clientKey), isRenewal: refused !== undefined });

const headers = callback(nothing, map(string));
const HEADERS = "Gives the headers of this person's login, for that server.";

const headersThrough = (ask: ValueOf<typeof headers>) => async () => Object.fromEntries(await ask());

const deviceParams = {
  folder: [path, "For this device's state. Keep it out of the system's cloud backup."],
  userId: [string, "Your app's id of the person. The device keeps their keys under it."],
  keyStore: [keyStore, 'Where the device keeps backup keys.'],
} as const;

const verifyPerson = [
  optional(callback(guardedAction, boolean)),
  'Asks for the screen lock or a fresh sign-in. Without it, the actions that need it throw `configuration`.',
] as const;

const openBackupAccount = method({
  doc: 'Opens the account of the person who is signed in. It makes no request. Close it when they sign out.',
  creates: 'backupAccount',
  params: {
    profile: [string, 'Which fleet to trust, as JSON.'],
    ...deviceParams,
    about: [optional(list(string)), 'What an attacker knows of the person, such as the name.'],
    policy: optional(policy),
    patienceMs: [optional(integer), 'How long a call waits for the nodes. By default 45 seconds.'],
    resetStorage: [optional(boolean), 'Replaces damaged state. An unfinished guess may then count twice.'],
    verifyPerson,
    url: [
      optional(string),
      "Where your app's server runs `historyHandler`. Keep passing it if your app began without a fleet.",
    ],
    headers: [optional(headers), HEADERS],
    onState: stateCallback(accountState),
    login: [login, "Gives the token of your app's login. It must not call this account."],
  },
  result: nothing,
  run: (target, { login, verifyPerson, headers, signal: _, ...options }) =>
    target.openBackupAccount({
      ...options,
      ...(verifyPerson && { verifyPerson: ({ action }) => verifyPerson(action) }),
      ...(headers && { headers: headersThrough(headers) }),
      login: loginThrough(login),
    }),
});

// This has a name of its own, because with an optional `login` Swift would bind a trailing closure to `verifyPerson`, and
// Kotlin could not tell two overloads apart.
const openBackupAccountWithoutFleet = method({
  doc: 'Opens the account of the person who is signed in, in an app without a fleet. It makes no request. Close it when they sign out.',
  creates: 'backupAccount',
  params: {
    url: [string, "Where your app's server runs `historyHandler`."],
    ...deviceParams,
    verifyPerson,
    onState: stateCallback(accountState),
    headers: [headers, HEADERS],
  },
  result: nothing,
  run: (target, { verifyPerson, headers, signal: _, ...options }) =>
    target.openBackupAccount({
      ...options,
      ...(verifyPerson && { verifyPerson: ({ action }) => verifyPerson(action) }),
      headers: headersThrough(headers),
    }),
});

const openBackups = method({
  doc: "Opens the backups of the app's folder and database. It makes no request. They are closed with the account.",
  creates: 'backups',
  params: {
    url: [string, "Where your app's server runs `historyHandler`."],
    folder: [path, "The app's data. All files below it are backed up."],
    database: [optional(database), 'Without it, the folder may have no database that is open.'],
    device: [optional(string), 'Names this device in its snapshots.'],
    checkBytesPerWeek: [
      optional(integer),
      'How much a backup downloads once a week to verify contents. By default 10 MB.',
    ],
    overdueDays: [optional(integer), 'After so many days without a backup there is an alert. By default 3.'],
    compressFiles: [optional(boolean), 'False stores files uncompressed. The database is always compressed.'],
    exclude: [optional(list(string)), 'The files and folders to leave out, such as `cache` or `*.tmp`.'],
    followLinks: [optional(list(string)), 'The paths in the folder that may be links to folders.'],
    keepDays: [optional(integer), "For how many days this device's earlier backups are kept. By default 30."],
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
    otherDatabases: [optional(list(database)), 'The further databases that the app keeps open.'],
    rewrites: [
      optional(list(string)),
      'The files that the app empties or shortens on purpose, such as `*.log`.',
    ],
    syncsDevices: [optional(boolean), "True if the app synchronises a person's devices by itself."],
    onState: stateCallback(backupsState),
    headers: [headers, HEADERS],
  },
  result: nothing,
  run(target, { headers, signal: _, getDatabaseKey: get, setDatabaseKey: set, ...rest }) {
    const { isDatabaseKeyElsewhere, ...options } = rest;
    if (Boolean(get) !== Boolean(set)) fail('configuration', 'pass both getDatabaseKey and setDatabaseKey');
    const elsewhere = isDatabaseKeyElsewhere ? 'kept-elsewhere' : undefined;
    const databaseKey = get && set ? { get: () => get(), set } : elsewhere;
    return target.openBackups({
      ...options,
      databaseKey,
      headers: headersThrough(headers),
    });
  },
});

export const API: Readonly<
  Record<'holdfast' | 'backupAccount' | 'backups', Readonly<Record<string, Method<Target>>>>
> = {
  holdfast: { openBackupAccount, openBackupAccountWithoutFleet },
  backupAccount: { ...backupAccountMethods, ...advancedMethods, openBackups },
  backups: backupsMethods,
};
