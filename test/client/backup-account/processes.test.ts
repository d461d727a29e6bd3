/** Tests Node's key store when it is shared by processes that run at once or are killed. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import { fileStorage } from '../../../src/client/platforms/node/files.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';

const source = (path: string) => JSON.stringify(join(import.meta.dirname, '../../../src/client', path));

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-keys-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

test('two processes that add keys at once lose none, and only the user can read the key file', async () => {
  const folder = newFolder();
  // A typed key is saved although the fleet is down. Each process waits until the other has begun.
  const program = `
    import { fileStorage } from ${source('platforms/node/files.ts')};
    import { generateKey } from ${source('index.ts')};
    import { MemoryFleet } from ${source('platforms/testing/index.ts')};
    const keyStore = fileStorage(process.argv[1]);
    const login = () => Promise.reject(new TypeError('fetch failed'));
    const account = new MemoryFleet().openBackupAccount('dana', { keyStore, login });
    await keyStore.setItem(process.argv[2], 'ready');
    while (!(await keyStore.getItem(process.argv[3])));
    for (let count = 0; count < 20; count += 1) await account.unlock({ key: generateKey() });`;
  const run = (...names: string[]) =>
    promisify(execFile)(process.execPath, ['--input-type=module', '-e', program, folder, ...names]);
  await Promise.all([run('first', 'second'), run('second', 'first')]);
  const account = new MemoryFleet().openBackupAccount('dana', { keyStore: fileStorage(folder) });
  expect(await account.keysForRestore()).toHaveLength(40);
  const [record] = readdirSync(folder).filter((name) => /^holdfast\.keys\.\w+$/.test(name));
  expect(statSync(join(folder, String(record))).mode & 0o777).toBe(0o600);
});

test('a process waits for the lock until its holder is killed, or the call is aborted', async () => {
  const folder = newFolder();
  const program = `
    import { fileStorage } from ${source('platforms/node/files.ts')};
    await fileStorage(process.argv[1]).withLock('name', async () => {
      console.log('holding');
      await new Promise((resolve) => setTimeout(resolve, 3_600_000));
    });`;
  const holder = spawn(process.execPath, ['--input-type=module', '-e', program, folder]);
  onTestFinished(() => void holder.kill('SIGKILL'));
  await once(holder.stdout, 'data');
  const take = (signal?: AbortSignal) => fileStorage(folder).withLock?.('name', async () => 'taken', signal);
  await expect(take(AbortSignal.timeout(200))).rejects.toMatchObject({ code: 'aborted' });
  const waiting = take();
  holder.kill('SIGKILL');
  expect(await waiting).toBe('taken');
});

test('if the lock cannot be taken, keys are read, but none is written', async () => {
  const folder = newFolder();
  const login = () => Promise.reject(new TypeError('fetch failed'));
  const keyStore = fileStorage(folder);
  const account = new MemoryFleet().openBackupAccount('dana', { keyStore, login });
  await account.unlock({ key: generateKey() });
  const name = String(readdirSync(folder).find((file) => /^holdfast\.keys\.\w+$/.test(file)));
  const lock = join(folder, `${name}.lock`);
  const before = await keyStore.getItem(name);
  // A folder in the place of the lock stops root too, unlike a read-only folder.
  rmSync(lock);
  mkdirSync(lock);

  await account.refresh();
  expect(await account.keysForRestore()).toHaveLength(1);
  await account.unlock({ key: generateKey() });
  await expect(keyStore.withLock?.(name, async () => keyStore.setItem(name, ''))).rejects.toMatchObject({
    code: 'device-storage',
    message: expect.stringContaining(`${lock} cannot be locked`),
  });
  expect(await keyStore.getItem(name)).toBe(before);
});
