/** All three tokens die, and their spares restore the fleet while its users carry on. */
import '../../client/fast-signatures.ts';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import type { Session } from '../../../src/backup/device/account/session.ts';
import { unlock } from '../../../src/backup/device/account/unlock.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { BackupAccount, memoryTexts } from '../../../src/client/index.ts';
import { testRestore } from './invariants.ts';

const users = testRestore({
  fates: ['spare', 'spare', 'spare'],
  generated: 1,
  fixed: [
    // The passcode comes back first, so nothing in its slot tells the phone that the rest is missing.
    {
      beforeSnapshot: ['code', 'secret'],
      afterSnapshot: [
        ['phone', 'rotate'],
        ['tablet', 'secret'],
      ],
      inTime: ['tablet', 'phone'],
      read: 'status',
    },
    // The tablet knows a rotation's removals, and cannot bring back its key.
    {
      beforeSnapshot: ['code'],
      afterSnapshot: [
        ['phone', 'rotate'],
        ['tablet', 'look as 0.5'],
      ],
      inTime: ['tablet'],
    },
    // The tablet has only seen the passcode.
    {
      beforeSnapshot: ['passcode'],
      afterSnapshot: [
        ['phone', 'passcode'],
        ['tablet', 'look'],
      ],
      inTime: ['tablet'],
      read: 'recover',
    },
    // A deletion comes back whole.
    { beforeSnapshot: ['code'], afterSnapshot: [['tablet', 'delete']], inTime: ['phone', 'tablet'] },
    // The account looks empty, and begins again.
    { beforeSnapshot: [], afterSnapshot: [['phone', 'passcode']], inTime: [] },
  ],
});

test("after a restore, the CLI shows the snapshot's time before it asks for the passcode, and again after a wrong one", async () => {
  const { vault } = await users()[0]!.device('new');
  const lines: string[] = [];
  const ask = async (): Promise<string> => {
    expect(lines).toEqual([expect.stringMatching(/restored from a snapshot of \d{4}-/)]);
    return '90417263';
  };
  const identity = { tenant: 'tenant', entry: 'entry' };
  const platform = {
    profile: identity,
    storage: memoryTexts(),
    keyStore: memoryTexts(),
    connect: async () => vault,
  };
  const account = new BackupAccount(
    { profile: identity, userId: 'new', login: () => '' },
    async () => platform,
  );
  const home = new DeviceHome(join(import.meta.dirname, 'missing'));
  const session = { account, home, log: (line: string) => void lines.push(line) } as Session;
  await expect(unlock(session, { method: PASSCODE, ask })).rejects.toThrow(/is wrong.*snapshot of/);
});

test('one node alone cannot convince a client that the fleet was restored', async () => {
  const user = users()[0]!;
  const { vault, network } = await user.device('new');
  network.tamper = ({ restored, ...rest }, site) =>
    site === user.script.firstSite % 3 ? { ...rest, restored: restored! } : rest;
  expect(await vault.status()).not.toHaveProperty('fromSnapshot');
});
