/** All that a native app can call, by class (docs/spec/embedded.md). */
import { toId } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import type { MobileConnectOptions } from '../../mobile/connect.ts';
import type { FileHistory, FileHistoryOptions } from '../../mobile/file-history.ts';
import { nextReminder } from '../../passcode/reminders.ts';
import type { Vault } from '../../vault/vault.ts';
import { accountMethods } from './account.ts';
import {
  added,
  boolean,
  callback,
  integer,
  key,
  list,
  type Method,
  map,
  methodsOf,
  nothing,
  optional,
  path,
  record,
  string,
} from './describe.ts';
import { historyMethods } from './history.ts';
import { vaultMethods } from './vault.ts';
import { fleetError, loginRequest, policyMembers } from './vault-types.ts';

/** The objects that the handles of a call name, and how it makes new ones. */
export interface Target {
  readonly vault: Vault;
  readonly history: FileHistory;
  connect(options: MobileConnectOptions): Promise<Vault>;
  openHistory(options: FileHistoryOptions): void;
}

const method = methodsOf<Target>();

const connect = method({
  doc: 'Connects to the vault of the person who is logged in. Close it when they log out.',
  creates: 'vault',
  params: {
    profile: [string, 'Which fleet to trust, as JSON.'],
    folder: [path, "For this device's state. Keep it out of the system's cloud backup."],
    fleet: [optional(string), 'The id of a fleet, or `active`. By default the one that has the account.'],
    policy: optional(
      record('VaultPolicy', 'The limits of the passcodes that this app stores.', {
        ...policyMembers,
        pinDigits: [optional(integer), 'The fewest digits of a PIN: 4 to 6, by default 6.'],
      }),
    ),
    patienceMs: [optional(integer), 'How long a call waits for the nodes. By default 45 seconds.'],
    resetStorage: [optional(boolean), 'Replaces damaged state. An unfinished guess may then count twice.'],
    onUnreached: [
      optional(callback(fleetError, nothing)),
      'A call goes on without this fleet. Warn the person.',
    ],
    keptKeys: [
      added(boolean),
      "For a nightly backup: fetches no fleet keys while the device's own are fresh.",
    ],
    login: [
      callback(loginRequest, string),
      "Gives the token of your app's login. It must not call this vault.",
    ],
  },
  result: record('VaultInfo', 'The properties of a vault.', {
    accountId: [string, 'Names the account in all fleets.'],
    safetyNumber: [list(string), 'People who see the same digits use the same fleet keys.'],
  }),
  async run(target, { fleet, login, onUnreached, ...options }) {
    const { account, safetyNumber } = await target.connect({
      ...options,
      ...(fleet !== undefined && { fleet: fleet === 'active' ? fleet : toId(fleet) }),
      login: ({ nonce, clientKey, refused }) =>
        login({ nonce, clientKey: JSON.stringify(clientKey), isRenewal: refused !== undefined }),
      ...(onUnreached && {
        onUnreached: (id, { code, message }) => void inBackground(onUnreached({ fleet: id, code, message })),
      }),
    });
    return { accountId: account.id, safetyNumber };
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
  Record<'holdfast' | 'vault' | 'account' | 'history', Readonly<Record<string, Method<Target>>>>
> = {
  holdfast: {
    connect,
    nextReminder: method({
      doc: 'Plans the next reminder of the passcode. The pauses grow while the person remembers it.',
      params: { nowMs: integer, last: optional(reminder), wasRight: optional(boolean) },
      result: reminder,
      run: (_, { nowMs, last, wasRight }) => nextReminder(nowMs, last, wasRight),
    }),
  },
  vault: { ...vaultMethods, openHistory },
  account: accountMethods,
  history: historyMethods,
};
