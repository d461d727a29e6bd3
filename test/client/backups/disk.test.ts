/** Tests that a backup leaves the app its room, and that Node's file calls follow the rules of Windows. */
import '../fast-crypto.ts';
import fs, { closeSync, openSync, truncateSync, writeFileSync, writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { newFolder } from '../history/samples.ts';
import { World } from './world.ts';

const MB = 1e6;

it.each([
  ['small', 10_000, false],
  ['large', 60_000, false],
  ['large, with a reader', 60_000, true],
])('the copy of a database (%s) never takes the last 20 MB of the disk', async (_, messages, hasReader) => {
  const phone = await new World().phone();
  phone.hasReader = hasReader;
  phone.restart();
  phone.say('old', messages);
  phone.database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  phone.disk = { totalBytes: 1000 * MB, otherBytes: 0 };
  phone.disk.otherBytes = phone.freeBytes - 21 * MB;
  expect(await phone.backups.backUp()).toMatchObject({
    kind: 'failed',
    message: expect.stringMatching(/Free \d+ MB/),
  });
  phone.disk.otherBytes -= 15 * MB;
  expect(await phone.backups.backUp()).toMatchObject({ kind: 'done' });
});

it("a database's lock bytes are not read", () => {
  const path = join(newFolder(), 'large.db');
  const LOCKS_AT = 2 ** 30;
  const descriptor = openSync(path, 'w');
  writeSync(descriptor, Buffer.alloc(532, 1), 0, 532, LOCKS_AT - 10);
  closeSync(descriptor);
  const read = () => [...nodeFileSystem.readDatabase!(path, LOCKS_AT - 10, new Uint8Array(1000).fill(9))];
  expect(read()).toEqual([...Array(10).fill(1), ...Array(512).fill(0), ...Array(10).fill(1)]);
  truncateSync(path, LOCKS_AT);
  expect(read()).toEqual(Array(10).fill(1));
});

it('on Windows, a read-only file is not opened for writing in order to sync it', async () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  onTestFinished(() => platform.mockRestore());
  const folder = newFolder();
  writeFileSync(join(folder, 'contract.pdf'), 'signed', { mode: 0o444 });
  // Even root cannot open a read-only file for writing there.
  const refusing = vi.spyOn(fs, 'openSync').mockImplementation(() => {
    throw Object.assign(new Error('operation not permitted'), { code: 'EPERM' });
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    refusing.mockRestore();
    syncBuiltinESMExports();
  });
  await expect(nodeFileSystem.syncFile(join(folder, 'contract.pdf'))).resolves.toBeUndefined();
});
