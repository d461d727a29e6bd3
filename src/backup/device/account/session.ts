/** Opens this device's `BackupAccount` for one command. Every rule about the account is in that object. */
import { join } from 'node:path';
import {
  type AccountReading,
  type AccountState,
  BackupAccount,
  memoryTexts,
  type Resumed,
  type VaultPolicy,
} from '#client';
import { fileStorage } from '#client/node';
import { hashWithOpenSsl, multiplyWithOpenSsl } from '#platform/openssl';
import { useNativeBase64url } from '#platform/system';
import { fail, type Id } from '#protocol/base';
import { Connector } from '../fleet/connect.ts';
import { describeSeconds, methodName } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import type { Profile } from '../state.ts';
import { deduplicate, type Log } from '../ui.ts';
import { forgetOldRotation, migrateHome } from './migrate.ts';
import { describeHold, MUST_MOVE } from './results.ts';

export interface Session {
  readonly account: BackupAccount;
  readonly home: DeviceHome;
  readonly profile: Profile;
  readonly log: Log;
  /** Opens the account in a fleet that it has left, or is to leave. Nothing of that is saved but unfinished guesses. */
  inFleet(fleet: Id): Session;
}

export interface SessionOptions {
  /** For a passcode that the command stores. */
  readonly policy?: VaultPolicy;
  /** By default, the device saves backup keys only after `holdfast key --keep`. */
  readonly keep?: 'cancel-key';
}

/** Runs a command with the account, and then closes its connections. Nothing is sent until the command asks the fleet. */
export async function withAccount<T>(
  home: DeviceHome,
  rawLog: Log,
  work: (session: Session) => Promise<T>,
  { policy = {}, keep }: SessionOptions = {},
): Promise<T> {
  // Do this first: in JavaScript, deriving the owner key for the saved state takes a tenth of a short command.
  multiplyWithOpenSsl();
  hashWithOpenSsl();
  useNativeBase64url();
  const log = deduplicate(rawLog);
  const connector = new Connector(home, log, policy);
  const open = (profile: Profile, savesKeys: boolean, fleet?: Id): Session => {
    const store = fleet === undefined ? fileStorage(join(home.path, 'account')) : memoryTexts();
    // The object needs only the tenant. The connector reads the fleet's files, so a kept key works without them.
    const identity = { tenant: profile.tenant, entry: 'read when connecting' };
    const options = {
      profile: identity,
      login: () => '',
      userId: profile.user,
      about: [profile.user],
      keep: savesKeys && keep === undefined ? 'backup-key' : 'cancel-key',
      recipientOf: async (key: string) => (await import('./recipient.ts')).describeRecipient(key),
      // The CLI needs no screen lock: whoever can run it can also read its files.
      verifyPerson: () => true,
    } as const;
    const connect = () => connector.connect(profile, fleet);
    const platform = async () => ({ profile: identity, storage: store, keyStore: store, connect });
    const account = new BackupAccount(options, platform);
    return { account, home, profile, log, inFleet: (id) => open(profile, false, id) };
  };
  await migrateHome(home, (profile) => open(profile, false).account);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => connector.close());
  return await work(open(await home.load(), (await home.kept())?.keepsKey === true));
}

export const EARLIER_PASSCODE = 'finished an earlier change: the passcode that you chose then is active';

/** The account's state, and the reading from which it is computed. */
export type FreshState = AccountState & { readonly reading: AccountReading };

/**
 * Continues what this device has begun, and reads the account. It makes no guess, and asks for nothing.
 * @throws what keeps the fleet from answering
 */
export async function readState(session: Session): Promise<FreshState> {
  const { account, home, log } = session;
  const before = await account.lastReading();
  await resumeChanges(session);
  const state = await account.refresh();
  if (state.problem !== undefined) throw state.problem.cause;
  const reading = (await account.lastReading()) as AccountReading;
  if (
    before?.owner !== undefined &&
    before.owner === reading.owner &&
    before.home.fleet !== reading.home.fleet
  )
    log('your backup key was moved to the newer fleet, under the same passcode');
  // Only a key that this device has made becomes its own without an unlock.
  if (before !== undefined && before.owner !== reading.owner && state.screen === 'on') log(EARLIER_PASSCODE);
  await forgetOldRotation(home, reading);
  return { ...state, reading };
}

export async function resumeChanges({ account, log }: Session): Promise<void> {
  for (const change of await account.resumeChanges()) log(describeResumed(change));
}

/** Checks that the account's fleet takes a new method, before the person is asked for anything. */
export async function requireWritable({ account }: Session): Promise<void> {
  const vault = await account.vault();
  if (vault.fleet.state === 'retiring') fail('not-allowed', MUST_MOVE);
  await vault.account.requireWritable();
}

function describeResumed({ method, outcome }: Resumed): string {
  const name = methodName(method);
  switch (outcome.kind) {
    case 'failed':
      return `an earlier change is saved, and not finished yet: ${outcome.error.message}`;
    case 'deposited':
      return `finished the change of your ${name} that was begun here`;
    case 'waiting':
      if (outcome.onHold) return describeHold(outcome.secondsLeft);
      return `the announced change of your ${name} waits ${describeSeconds(outcome.secondsLeft)} more`;
    case 'superseded':
      return `another device changed your ${name} first: the change that this device began has no effect`;
    case 'refused':
    case 'unfinished':
      return outcome.refusals.some(({ refusal }) => refusal.refused === 'cancelled')
        ? `the owner of the account cancelled the change of the ${name} that was begun here: it is dropped`
        : `the change of your ${name} that was begun here is not done: ${outcome.agreed?.message ?? 'too few nodes accepted it'}`;
  }
}
