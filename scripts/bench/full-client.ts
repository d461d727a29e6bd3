/**
 * The client as people use it under Node.js, with native Argon2id, native signature verification and all
 * checks.
 */
import { hash } from 'node:crypto';
import { type Dispatcher, fetch as undiciFetch } from 'undici';
import { Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { KDF_MIN, PASSCODE } from '#protocol/registration';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { activeFleet } from '../../src/protocol/fleet/entry.ts';
import { type Account, BENCH_POLICY, type BenchClient, INPUT } from './accounts.ts';
import { type ConnectionOptions, visitsOver } from './dispatchers.ts';

export interface FleetAccess extends ConnectionOptions {
  readonly entryLine: string;
  readonly tenant: string;
  /** Replaces Argon2id by one SHA-256, so that a time is that of the fleet and the protocol. */
  readonly skipsArgon2id?: boolean;
}

const verify = fastVerify();

/**
 * @returns a function that makes the client of an account; `via` is the index of the node that it asks first,
 * from 0
 */
export function fullClients({
  entryLine,
  authority,
  tenant,
  connections,
  skipsArgon2id,
}: FleetAccess): (account: Account, via: number) => BenchClient {
  const entry = parseEntry(entryLine);
  const origins = activeFleet(entry, { allowSimulated: true }).nodes.map(({ url }) => new URL(url).origin);
  const visit = visitsOver({ authority, connections });
  return ({ clientKey, accessToken }, via) => {
    const through = (url: string): string => {
      const { origin, pathname } = new URL(url);
      return `${origins[(origins.indexOf(origin) + via) % origins.length]}${pathname}`;
    };
    const pendingStore = memoryPendingStore();
    const client = async (dispatcher: Dispatcher) =>
      new VaultClient({
        entry,
        allowSimulated: true,
        tenant,
        accessToken: await accessToken(),
        clientKey,
        pendingStore,
        verify,
        argon2id: skipsArgon2id ? (password) => hash('sha256', password, 'buffer') : nativeArgon2id,
        fetch: (url, init) =>
          undiciFetch(through(url), { ...init, dispatcher } as Parameters<
            typeof undiciFetch
          >[1]) as unknown as Promise<Response>,
      });
    return {
      register: () =>
        visit(async (dispatcher) => {
          const done = await (await client(dispatcher)).deposit(
            PASSCODE,
            new Secret(systemRandom(32)),
            INPUT,
            {
              kdf: KDF_MIN,
              policy: BENCH_POLICY,
            },
          );
          if (done.kind !== 'deposited') throw new Error(`register: ${done.kind}`);
        }),
      typed: () =>
        visit(async (dispatcher) => {
          const device = await client(dispatcher);
          await device.prepare(PASSCODE);
          const beganMs = performance.now();
          const done = await device.recover(PASSCODE, INPUT, { confirmLater: true });
          const ms = performance.now() - beganMs;
          if (done.kind !== 'opened' || !(await device.flush())) throw new Error(`recover: ${done.kind}`);
          return ms;
        }),
      recover: () =>
        visit(async (dispatcher) => {
          const done = await (await client(dispatcher)).recover(PASSCODE, INPUT);
          if (done.kind !== 'opened' || !done.confirmed) throw new Error(`recover: ${done.kind}`);
        }),
    };
  };
}
