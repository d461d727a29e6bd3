/** Runs the phones of many accounts. Their histories are in memory, so only the fleet is asked. */
import { hash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { Agent, fetch as undiciFetch } from 'undici';
import { memoryTexts } from '../../src/client/device-state/versioned-json.ts';
import * as histories from '../../src/client/history/node/main.ts';
import * as sdk from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/node/index.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { serve } from './child.ts';
import type { Profile } from './development-fleet.ts';
import { type LoadResult, load } from './load.ts';

export interface PhoneSetup {
  readonly profile: Profile;
  readonly users: readonly string[];
}

export interface Nights extends LoadResult {
  readonly requests: number;
  readonly connections: number;
}

const verify = fastVerify();
const phones: (() => Promise<void>)[] = [];
const counts = { requests: 0, connections: 0 };

async function addPhone({ profile }: PhoneSetup, user: string): Promise<void> {
  const { tenant, rootFile, urls, entryFile, caFile, accounts } = profile;
  const keys = rootFile
    ? { root: readFileSync(rootFile, 'utf8'), urls }
    : { entry: readFileSync(entryFile, 'utf8') };
  const secureContext = createSecureContext({ ca: readFileSync(caFile, 'utf8') });
  const [key, state, storage] = [sdk.generateKey(), memoryTexts(), histories.memoryStorage()];

  /** Each visit has a new login and new connections. */
  async function visit(work: (vault: sdk.Vault) => Promise<void>): Promise<void> {
    const dispatcher = new Agent({ connect: { secureContext, maxCachedSessions: 0 } });
    dispatcher.on('connect', () => {
      counts.connections += 1;
    });
    const options: sdk.ConnectOptions = {
      profile: { tenant, allowSimulated: true, ...keys },
      storage: state,
      keptKeys: true,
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
    };
    await sdk
      .connect(options)
      .then(work)
      .finally(() => dispatcher.destroy());
  }

  await visit((vault) => vault.store('83120465', key));
  phones.push(() =>
    visit(async (vault) => {
      const history = histories.openHistory({ vault, key, storage, state, format: 2 });
      const { keyChecked } = await history.backup([{ name: 'messages.db', data: randomBytes(100) }]);
      if (!keyChecked) throw new Error('no fleet answered');
      await history.prune({ keep: 1 });
    }),
  );
}

serve({
  async prepare(setup: PhoneSetup): Promise<void> {
    for (const user of setup.users) await addPhone(setup, user);
  },
  async nights(durationMs: number): Promise<Nights> {
    Object.assign(counts, { requests: 0, connections: 0 });
    return { ...(await load(phones.length, (worker) => phones[worker], durationMs)), ...counts };
  },
});
