/**
 * Tests what a backup to S3 rejects before it uploads anything. The store is a local server with an empty
 * bucket.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { checkBackupPaths } from '../../../src/backup/create/archive.ts';
import { backUpWithKey64, enterKey64 } from '../../../src/backup/device/account/key64.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { refused } from '../../refusal.ts';
import { startProxy } from './location.ts';

// No test can make a folder of 6 TiB.
vi.mock('../../../src/backup/create/scan.ts', () => ({
  scanFolder: async () => ({ exclude: [], unused: [], bytes: 6 * 2 ** 40 }),
}));

const root = mkdtempSync(join(tmpdir(), 'holdfast-refusals-'));
const folder = join(root, 'films');
mkdirSync(folder);
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rmSync(root, { recursive: true }));

function useStore(variables: Record<string, string>): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  const isolated = {
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  };
  for (const [name, value] of Object.entries({ ...isolated, ...variables })) vi.stubEnv(name, value);
}

it('a backup to S3 rejects a folder that is too large before it uploads anything', async () => {
  const methods = new Set<string | undefined>();
  await using store = await startProxy(new URL('http://127.0.0.1:9'), (_, { method }) => {
    methods.add(method);
    return method === 'GET' ? [200, '<ListBucketResult></ListBucketResult>'] : [404, ''];
  });
  useStore({
    AWS_ENDPOINT_URL: store.endpoint.href,
    AWS_ACCESS_KEY_ID: 'dummy',
    AWS_SECRET_ACCESS_KEY: 'dummy',
  });
  const home = new DeviceHome(join(root, 'home'));
  await enterKey64(home, async () => 'a1'.repeat(32));
  const backup = backUpWithKey64(home, folder, 's3://bucket/me', {
    log: () => undefined,
    bytes: () => undefined,
  });
  await expect(backup).rejects.toThrow(refused('too-large', /6144 GiB.*Nothing was uploaded/));
  expect([...methods].filter((method) => method !== 'GET' && method !== 'HEAD')).toEqual([]);
});

it('a backup to S3 reports missing credentials before it asks for a passcode', async () => {
  useStore({ AWS_ENDPOINT_URL: 'http://127.0.0.1:9' });
  await expect(checkBackupPaths(folder, 's3://bucket/me')).rejects.toThrow(
    refused('configuration', /S3 needs credentials/),
  );
});
