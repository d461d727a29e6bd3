/** All that a native app can call, by class (docs/spec/embedded.md). */
import { toId } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import type { MobileConnectOptions } from '../../mobile/connect.ts';
import type { FileHistory, FileHistoryOptions } from '../../mobile/file-history.ts';
import { nextReminder } from '../../passcode/reminders.ts';
import type { CallOptions } from '../../vault/results.ts';
import type { Vault } from '../../vault/vault.ts';
import type { HostedAccount, HostedAccountOptions } from '../hosted-account.ts';
import { accountMethods } from './account.ts';
import { backupAccountMethods } from './backup-account.ts';
import { accountState } from './backup-account-types.ts';
import {
  added,
  boolean,
  callback,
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

/** The objects that the handles of a call name, and how it makes new ones. */
export interface Target {
  readonly hosted: HostedAccount;
  readonly vault: Vault;
  readonly history: FileHistory;
  openBackupAccount(options: HostedAccountOptions): void;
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
    onState: stateCallback(accountState),
    login: [login, "Gives the token of your app's login. It must not call this account."],
  },
  result: nothing,
  run: (target, { login, signal: _, ...options }) =>
    target.openBackupAccount({ ...options, login: loginThrough(login) }),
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
      added(boolean),
      "For a nightly backup: fetches no fleet keys while the device's own are fresh.",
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

const openHistory = method({
  doc: "Opens this person's message history, which may still be empty. It makes no request.",
  creates: 'history',
  params: {
    key,
    url: [string, "Where your app's server runs `historyHandler`."],
    name: [optional(string), 'Tells apart several histories on this device: letters and digits.'],
    device: [optional(string), 'Names this device in its snapshots.'],
    headers: [callback(nothing, map(string)), "Gives the headers of this person's login, for that server."],
  },
  result: nothing,
  run: (target, { headers, ...options }) =>
    target.openHistory({ ...options, headers: async () => Object.fromEntries(await headers()) }),
});

const reminder = record('Reminder', 'When to ask for the passcode next.', {
  dueMs: [integer, 'In milliseconds since 1970.'],
  days: integer,
});

export const API: Readonly<
  Record<
    'holdfast' | 'backupAccount' | 'vault' | 'account' | 'history',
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
  backupAccount: { ...backupAccountMethods, vault },
  vault: { ...vaultMethods, openHistory },
  account: accountMethods,
  history: historyMethods,
};
