/** Guests who made accounts under release 0.3 keep them when `allowAnonymous` is unset, and no new ones get in. */
import '../client/fast-signatures.ts';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { connect, fileStorage } from '../../src/client/platforms/node/index.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { MAIN } from '../cli/holdfast.ts';
import { TestFleet, withTenant } from '../e2e/fleet.ts';
import { end } from '../end.ts';
import { PLAYED, startProviders } from '../node/exchange/providers.ts';
import { refused } from '../refusal.ts';

useCheapKdf();
const folder = mkdtempSync(join(tmpdir(), 'holdfast-guests-'));
const [played, supabase] = [await startProviders(), PLAYED['Supabase']!];
const [port] = await freePorts(1);
const url = `http://127.0.0.1:${port}`;
const service = {
  issuer: played.base + supabase.issuer,
  audience: 'vault',
  jwksUrl: `${url}/.well-known/jwks.json`,
};
const key = generateKey();
let fleet: TestFleet;
let exchange: ChildProcess | undefined;
let log = '';

async function restartExchange(settings: object): Promise<void> {
  if (exchange !== undefined) await end(exchange);
  const file = join(folder, 'exchange.json');
  const provider = { jwksUrl: played.base + supabase.keys, idTokens: { audiences: ['app'] } };
  writeFileSync(file, JSON.stringify({ ...service, ...provider, port, url, dataDir: 'data', ...settings }));
  exchange = spawn(process.execPath, [MAIN, 'exchange', 'start', '--config', file]);
  for (const output of [exchange.stdout, exchange.stderr])
    output?.on('data', (text) => {
      log += text;
    });
  await vi.waitFor(() => fetch(service.jwksUrl), { timeout: 120_000, interval: 250 });
}

const idToken = (sub: string, isGuest: boolean): Promise<string> =>
  played.sign(supabase, { aud: 'app', sub, is_anonymous: isGuest });

function newDevice(user: string, isGuest = true): Promise<Vault> {
  const { tenant, caFile } = fleet.profile;
  return connect({
    profile: { tenant, caFile, entry: fleet.entry.line, allowSimulated: true, exchange: url },
    login: () => idToken(user, isGuest),
    storage: fileStorage(mkdtempSync(join(folder, 'device-'))),
  });
}

beforeAll(async () => {
  // This gives the passes that 0.3 gave.
  await restartExchange({ allowAnonymous: true });
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts' ? config : withTenant(config, { accountServices: [service] }),
  );
  await (await newDevice('earlier')).store('83120465', key);
  await restartExchange({});
});
afterAll(async () => {
  await fleet?.down();
  if (exchange !== undefined) await end(exchange);
  played.close();
  rmSync(folder, { recursive: true });
});

test('the exchange warns only when it starts without allowAnonymous', async () => {
  await expect.poll(() => log.match(/allowAnonymous is not set/g)).toHaveLength(1);
});

test('a guest recovers, changes and deletes their key, and stores another', async () => {
  const vault = await newDevice('earlier');
  expect(await vault.recover('83120465')).toMatchObject({ kind: 'opened', key });
  await vault.store('55190273', key);
  await vault.setSecret(key, 'seed', Uint8Array.of(7));
  expect(await vault.recoverWithCode(await vault.addRecoveryCode(key))).toMatchObject({ key });
  await vault.delete(key);
  await vault.store('99417263', generateKey());
  expect((await vault.status()).kind).toBe('stored');
});

test('a new guest gets an account only after signing up', async () => {
  const vault = await newDevice('later');
  await expect(vault.store('83120465', key)).rejects.toEqual(refused('not-allowed', 'allowAnonymous'));
  expect((await vault.status()).kind).toBe('nothing');
  await (await newDevice('later', false)).store('83120465', key);
});
