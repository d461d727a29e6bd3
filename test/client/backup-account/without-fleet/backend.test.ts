/** Tests the quickstart, and the parts of a backend that an app needs before and after it adds a fleet. */
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { calculateJwkThumbprint, createLocalJWKSet, jwtVerify } from 'jose';
import { expect, test } from 'vitest';
import { parseKey64, readBackupKeys } from '../../../../src/backup/device/account/key64.ts';
import { generateKey, printedKeyOf } from '../../../../src/client/index.ts';
import {
  type DeletionBackend,
  type DeletionRequest,
  deleteAccount,
  historyHandler,
} from '../../../../src/client/platforms/backend/history/index.ts';
import { createSigner } from '../../../../src/client/platforms/backend/signer/index.ts';
import { codeBlocks, ROOT } from '../../../docs/pages.ts';
import { PASSCODE, World } from './world.ts';

test('the quickstart restores on a second device, and writes nothing outside its folder', () => {
  const { folder } = new World();
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(ROOT, join(folder, 'node_modules/holdfast'));
  const [program = ''] = codeBlocks('docs/integrate/sdk.md', 'ts');
  writeFileSync(join(folder, 'app.mts'), program.replaceAll('@holdfast/', 'holdfast/'));
  const env = { ...process.env, XDG_STATE_HOME: join(folder, 'default') };
  expect(execFileSync(process.execPath, ['app.mts'], { cwd: folder, env, encoding: 'utf8' })).toBe('Hello\n');
  expect(existsSync(env.XDG_STATE_HOME)).toBe(false);
});

test('the signer makes a token for one user and device, which further claims cannot change', async () => {
  const pem = String(
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }),
  );
  const names = { issuer: 'https://users.example.org', audience: 'vault' };
  const { jwks, sign } = await createSigner({ pem, ...names });
  const token = await sign('dana', 'device', { sub: 'thief', exp: 1, plan: 'paid' });
  const { payload, protectedHeader } = await jwtVerify(
    token,
    createLocalJWKSet({ keys: [...jwks.keys] }),
    names,
  );
  expect(payload).toMatchObject({ sub: 'dana', cnf: { jkt: 'device' }, client_id: 'vault', plan: 'paid' });
  expect(protectedHeader.kid).toBe(await calculateJwkThumbprint(jwks.keys[0] ?? {}));
  await expect(sign('', 'device')).rejects.toMatchObject({ code: 'malformed' });
  await expect(createSigner({ pem: 'no key', ...names })).rejects.toMatchObject({ code: 'configuration' });
});

test('far beyond the quota, the handler signs a record for a rotation, but no data in "keys/"', async () => {
  const listing =
    '<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>dana/packs/a</Key><Size>9000000</Size></Contents><Contents><Key>dana/keys/a</Key><Size>100000</Size></Contents></ListBucketResult>';
  const access = { url: 'https://bucket.invalid/b', accessKeyId: 'a', secretAccessKey: 'b' };
  const bucket = { ...access, isVersioned: false, fetch: async () => new Response(listing) };
  const handler = historyHandler({ bucket, quotaBytes: 1e6 });
  const sizes = { 'packs/b': 1024, 'keys/b': 1024, 'keys/c': 100_000, 'keys/d': 100_000 };
  const requests = Object.entries(sizes).map(([name, bytes]) => ({ operation: 'put', name, bytes }));
  const request = new Request('https://app.invalid', { method: 'POST', body: JSON.stringify({ requests }) });
  const { urls } = await (await handler.handle(request, 'dana')).json();
  expect(urls.map(Boolean)).toEqual([false, true, true, false]);
});

function backendWith(optionsFor: DeletionBackend['optionsFor']) {
  const calls: string[] = [];
  const backend: DeletionBackend = {
    optionsFor,
    histories: {
      lastUploadMs: async () => 1,
      hasKeyRecords: async () => true,
      deleteAccount: async () => void calls.push('delete'),
    },
    notify: async () => void calls.push('notify'),
    save: async () => true,
  };
  return { calls, backend };
}

test('without a fleet, a deletion notifies the person and waits', async () => {
  const { calls, backend } = backendWith('no-fleet');
  const request = await deleteAccount(await deleteAccount({ user: 'dana' }, backend), backend);
  expect(calls).toEqual(['notify']);
  expect(await deleteAccount({ ...request, dueAtMs: 1 }, backend)).toMatchObject({ outcome: 'done' });
});

test('a thief who has registered first cannot have the backups deleted in a week', async () => {
  const { fleet } = new World();
  await (await fleet.connect('dana')).store(PASSCODE, generateKey());
  const { calls, backend } = backendWith((user) => fleet.optionsFor(user));
  let request: DeletionRequest = { user: 'dana' };
  for (const days of [8, 29, 2]) {
    request = await deleteAccount(request, backend);
    expect(calls).not.toContain('delete');
    fleet.advance(days * 86_400_000);
  }
  expect([(await deleteAccount(request, backend)).outcome, calls]).toEqual(['done', ['notify', 'delete']]);
});

test('the command line reads a printed key, and names a typing error in it', () => {
  const paper = printedKeyOf('07'.repeat(32));
  for (const typed of [paper, paper.replace('\n', ' ').toLowerCase()])
    expect(readBackupKeys(typed).map((key) => key.reveal())).toEqual([new Uint8Array(32).fill(7)]);
  expect(() => parseKey64(`Z${paper.slice(1)}`)).toThrow('line 1 of this key is mistyped');
  expect(() => parseKey64('07'.repeat(30))).toThrow('expected 64 digits');
});
