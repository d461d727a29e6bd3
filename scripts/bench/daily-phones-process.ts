/** Runs the phones of many users, and makes only the requests to the fleet that their daily backups make. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { Agent, fetch as undiciFetch } from 'undici';
import * as sdk from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { multiplyWithOpenSsl } from '../../src/platform/openssl/multiply.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { serve } from './child.ts';
import type { Profile } from './development-fleet.ts';
import { type LoadResult, load, requireAllDone } from './load.ts';

interface PhoneSetup {
  readonly profile: Profile;
  readonly users: number;
}

export interface Visits extends LoadResult {
  readonly requests: number;
  /** The number of visits. Each stands for one user's day. */
  readonly days: number;
}

const AT_ONCE = 8;
const PASSCODE = '83120465';

// Otherwise preparing the phones would take longer than the measurement.
multiplyWithOpenSsl();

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

async function addPhone(profile: Profile, user: string): Promise<void> {
  const visit = deviceOf(profile, user);
  await visit((options) => sdk.openBackupAccount(options).turnOn({ passcode: PASSCODE }));
  // The first refresh of a device is not a routine one.
  await visit((options) => sdk.openBackupAccount(options).refresh());
  phones.push(() =>
    visit(async (options) => {
      const { canBackUp, problem } = await sdk.openBackupAccount(options).refresh();
      if (!canBackUp || problem) throw new Error(problem?.detail ?? 'backups are not on');
      counts.days += 1;
    }),
  );
}

async function counted(work: () => Promise<LoadResult>): Promise<Visits> {
  Object.assign(counts, { requests: 0, days: 0 });
  return { ...(await work()), ...counts };
}

serve({
  /** The first few phones are only for the warm-up. */
  async prepare({ profile, users }: PhoneSetup): Promise<void> {
    const tasks = Array.from({ length: AT_ONCE + users }, (_, at) => () => addPhone(profile, `person-${at}`));
    requireAllDone(await load(AT_ONCE / 2, () => tasks.pop()));
  },
  warmUp: (durationMs: number) => counted(() => load(AT_ONCE, (worker) => phones[worker], durationMs)),
  visit(users: number): Promise<Visits> {
    const coming = phones.splice(AT_ONCE, users);
    return counted(() => load(AT_ONCE, () => coming.pop()));
  },
});
