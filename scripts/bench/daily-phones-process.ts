/** Runs the phones of many users, and makes only the requests to the fleet that their daily backups make. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { Agent, fetch as undiciFetch } from 'undici';
import { isReadingOld } from '../../src/client/account/state/refresh-due.ts';
import * as sdk from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/node/index.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { serve } from './child.ts';
import type { Profile } from './development-fleet.ts';
import { type LoadResult, load, requireAllDone } from './load.ts';

/** With `vault`, each backup checks its key, as in release 0.7. With `account`, a backup refreshes when that is due. */
export type Routine = 'vault' | 'account';

interface PhoneSetup {
  readonly profile: Profile;
  readonly users: number;
  readonly routine: Routine;
}

export interface Visits extends LoadResult {
  readonly requests: number;
  /** The users' days that these visits serve. */
  readonly days: number;
}

const AT_ONCE = 8;
const PASSCODE = '83120465';

const verify = fastVerify();
const phones: (() => Promise<void>)[] = [];
const counts = { requests: 0, days: 0 };

/** @returns a function that runs work with a new login and new connections */
function deviceOf({ tenant, entryFile, caFile, accounts }: Profile, user: string) {
  const secureContext = createSecureContext({ ca: readFileSync(caFile, 'utf8') });
  const saved = { storage: sdk.memoryTexts(), keyStore: sdk.memoryTexts(), userId: user };
  return async <T>(work: (options: sdk.BackupAccountOptions) => Promise<T>): Promise<T> => {
    const dispatcher = new Agent({ connect: { secureContext, maxCachedSessions: 0 } });
    return work({
      ...saved,
      profile: { tenant, allowSimulated: true, entry: readFileSync(entryFile, 'utf8') },
      verify,
      // Its known answer takes a few kilobytes. Nothing opens the registration.
      argon2id: (password, salt, costs) =>
        costs.memoryKiB < 1024 ? nativeArgon2id(password, salt, costs) : hash('sha256', password, 'buffer'),
      async login({ clientKey }) {
        const response = await fetch(`${accounts}/login`, {
          method: 'POST',
          body: JSON.stringify({ user, clientKey }),
        });
        return (await response.json()).pass;
      },
      fetch(url, init) {
        counts.requests += 1;
        return undiciFetch(url, { ...init, dispatcher } as never) as unknown as Promise<Response>;
      },
    }).finally(() => dispatcher.destroy());
  };
}

async function addVaultPhone(profile: Profile, user: string): Promise<void> {
  const [visit, key] = [deviceOf(profile, user), sdk.generateKey()];
  await visit(async (options) => (await sdk.connect(options)).store(PASSCODE, key));
  phones.push(() =>
    visit(async (options) => {
      await (await sdk.connect({ ...options, keptKeys: true })).checkKey(key);
      counts.days += 1;
    }),
  );
}

/** Counts the daily backups that one reading serves. The nodes refuse a phone whose clock is days ahead. */
function daysServedBy(reading: sdk.AccountReading): number {
  let days = 1;
  while (!isReadingOld(reading, 0, reading.readAtMs + days * DAY_MS)) days += 1;
  return days;
}

async function addAccountPhone(profile: Profile, user: string): Promise<void> {
  const visit = deviceOf(profile, user);
  const days = await visit(async (options) => {
    const account = sdk.openBackupAccount(options);
    await account.turnOn({ passcode: PASSCODE });
    await account.refresh();
    return daysServedBy(await (await account.vault()).account.read());
  });
  phones.push(() =>
    visit(async (options) => {
      const { canBackUp, problem } = await sdk.openBackupAccount(options).refresh();
      if (!canBackUp || problem) throw new Error(problem?.detail ?? 'backups are not on');
      counts.days += days;
    }),
  );
}

async function counted(work: () => Promise<LoadResult>): Promise<Visits> {
  Object.assign(counts, { requests: 0, days: 0 });
  return { ...(await work()), ...counts };
}

serve({
  /** The first few phones are only for the warm-up. */
  async prepare({ profile, users, routine }: PhoneSetup): Promise<void> {
    const add = routine === 'vault' ? addVaultPhone : addAccountPhone;
    const tasks = Array.from({ length: AT_ONCE + users }, (_, at) => () => add(profile, `person-${at}`));
    requireAllDone(await load(AT_ONCE / 2, () => tasks.pop()));
  },
  warmUp: (durationMs: number) => counted(() => load(AT_ONCE, (worker) => phones[worker], durationMs)),
  visit(users: number): Promise<Visits> {
    const coming = phones.splice(AT_ONCE, users);
    return counted(() => load(AT_ONCE, () => coming.pop()));
  },
});
