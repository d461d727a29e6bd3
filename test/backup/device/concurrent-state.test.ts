/** Tests that commands that run at the same time lose nothing of the device's state. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { trustStoreIn } from '../../../src/backup/device/fleet/keys.ts';
import { pendingStoreIn } from '../../../src/backup/device/fleet/pending-store.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { ran } from '../../cli/holdfast.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-concurrent-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const program = (file: string, code: string) => [
  '--input-type=module',
  '-e',
  `import * as it from '${join(import.meta.dirname, '../../../src/backup/device', file)}'; ${code}`,
];

it('processes that record backups at once keep all of them', async () => {
  const record = (name: string) => `await Promise.all([...'0123456789'].map((target) =>
    new it.DeviceHome('${folder}').updateBackupIndex(
      (all) => [...all, { folder: '${name}', target, atMs: 1 }], { device: '01234567', last: [] })));`;
  const ended = await Promise.all(
    ['a', 'b'].map((name) => ran(process.execPath, program('home.ts', record(name)))),
  );
  expect(ended).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect((await new DeviceHome(folder).backupIndex())?.last).toHaveLength(20);
});

it('a command that saves the profile keeps what another one added or removed meanwhile', async () => {
  const [one, other] = [new DeviceHome(folder), new DeviceHome(folder)];
  const profile = {
    entryFile: 'entry',
    accounts: 'https://accounts.example',
    tenant: 't',
    allowSimulated: false,
    user: 'bob',
  };
  await one.save({ ...profile, overStale: true });
  const old = await other.load();
  await one.save({ ...profile, caFile: 'ca' });
  await other.save({ ...old, allowSimulated: true });
  expect(await one.load()).toEqual({ ...profile, caFile: 'ca', allowSimulated: true });
});

it('a command that saves a pending operation keeps what another one added or removed meanwhile', async () => {
  const [one, other] = [
    pendingStoreIn(new DeviceHome(folder), NO_ID),
    pendingStoreIn(new DeviceHome(folder), NO_ID),
  ];
  const blind = new Uint8Array(32).fill(1);
  const attempt = { generation: 1, digest: NO_ID, attempt: 1, element: new Uint8Array(33), blind };
  await one.save(NO_ID, { begun: { before: 1 } });
  const old = await other.load(NO_ID);
  await one.save(NO_ID, {});
  await other.save(NO_ID, { ...old, attempt });
  await one.save(NO_ID, {});
  expect(await one.load(NO_ID)).toEqual({ attempt });
});

it("a slow command does not roll back the device's record of the transparency log", async () => {
  const known = trustStoreIn(new DeviceHome(folder), 'root');
  const at = (sequence: number, size: number, origin = 'log') => ({
    seen: { sequence, size, origin, digest: NO_ID, root: NO_ID, roots: '' },
    bundle: `${sequence} ${size}`,
  });
  await Promise.all([at(2, 3), at(1, 3), at(2, 2)].map(known.save));
  for (const older of [at(1, 3), at(2, 2)]) await known.save(older);
  expect(await known.load()).toEqual(at(2, 3));
  await known.save(at(4, 1, 'a new log'));
  expect(await known.load()).toEqual(at(4, 1, 'a new log'));
});

it('the lock of a killed command is removed', async () => {
  spawnSync(
    process.execPath,
    program('lock.ts', `await it.withLock('${folder}', () => process.kill(process.pid, 9));`),
  );
  expect(readdirSync(folder)).toHaveLength(1);
  await new DeviceHome(folder).withLock(async () => undefined);
  expect(readdirSync(folder)).toEqual([]);
});
