/**
 * Runs the manual's samples for phones as printed, and those of release 0.7, with only what `holdfast dev up`
 * provides.
 */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type Libraries, openBackupAccount } from '../../src/client/react-native/index.ts';
import { writeAppProfile } from '../../src/operator/dev/fleet/apps.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { importPage } from '../client/history/samples.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { runApp, type Settings } from './backend.ts';
import { backUpAndRestore, openPhone } from './backups-scenarios.ts';
import { type Apps, buildApps, starterOf } from './commands.ts';
import { importOldSample, startReactNative } from './react-native/commands.ts';
import { librariesFor, librariesWith } from './react-native/libraries.ts';
import { digestsOf, writeData } from './scenario.ts';

let apps: Apps;
let fleet: TestFleet;

beforeAll(async () => {
  apps = await buildApps();
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
  writeAppProfile(requireLayout(fleet.folder));
}, 1_500_000);
afterAll(() => fleet?.down());

function newPhone(user: string): Settings {
  const profile = readFileSync(join(fleet.folder, 'app-profile.json'), 'utf8');
  const home = mkdtempSync(join(fleet.folder, 'phone-'));
  // Swift's sample keeps its state in Application Support.
  vi.stubEnv('XDG_DATA_HOME', home);
  const folders = { folder: join(home, 'state'), data: join(home, 'data') };
  const { caFile } = fleet.profile;
  return { profile, server: JSON.parse(profile).accounts, caFile, user, passcode: '830947', ...folders };
}

it.each([
  ['kotlin', 'swift'],
  ['swift', 'kotlin'],
] as const)(
  'the samples of 0.7 back up in %s, and restore in %s',
  { timeout: 900_000 },
  async (first, second) => {
    const phone = newPhone(first);
    writeData(phone, 1);
    expect(await runApp(apps[first], 'samples', phone)).toEqual({ warnings: [] });
    const next = newPhone(first);
    expect(await runApp(apps[second], 'samples', next)).toEqual({ warnings: [] });
    expect(digestsOf(next)).toEqual(digestsOf(phone));
  },
);

it.each(['kotlin', 'swift'] as const)(
  'the samples back up in %s, and restore in React Native',
  { timeout: 900_000 },
  async (name) => {
    const phone = await openPhone(starterOf(apps, name), newPhone(`${name}-backups`), 'trial');
    await backUpAndRestore(phone, await openPhone(startReactNative, newPhone(`${name}-backups`), 'trial'));
  },
);

it('Kotlin and Swift on Linux say why they do not trust the fleet', { timeout: 900_000 }, async () => {
  const phone = newPhone('erin');
  const withoutAuthority = JSON.stringify({ ...JSON.parse(phone.profile), ca: undefined });
  await expect(runApp(apps.kotlin, 'samples', { ...phone, profile: withoutAuthority })).rejects.toThrow(
    "the server's certificate is not trusted",
  );
  await expect(
    runApp(apps.swift, 'samples', { ...phone, caFile: '/etc/ssl/certs/ca-certificates.crt' }),
  ).rejects.toThrow('cannot use "ca" of the profile');
});

it("React Native's samples of 0.7 back up and restore, if the system trusts the authority", {
  timeout: 900_000,
}, async () => {
  const app = await importOldSample();
  const { trialBackend } = await importPage('trial');
  const open = ({ server, user: userId, profile, folder }: Settings, libraries: Libraries) =>
    openBackupAccount({ profile, userId, login: trialBackend(server, userId).login, libraries, folder });
  const [phone, next] = [newPhone('dana'), newPhone('dana')];
  const host = {
    server: trialBackend(phone.server, phone.user).server,
    copyDatabase: async () => ({ file: `${phone.data}/messages.db`, marks: [crypto.randomUUID()] }),
    media: `${phone.data}/media`,
    restoring: async () => null,
    noteSkippedNight: (why: unknown) => Promise.reject(why),
    ...{ setRestoring: vi.fn(), tell: vi.fn(), show: vi.fn() },
  };
  await expect(open(phone, librariesWith(phone.folder, fetch)).vault()).rejects.toThrow(
    'cannot use "ca" of the profile',
  );
  writeData(phone, 1);
  const account = open(phone, librariesFor(phone));
  await account.turnOn({ passcode: phone.passcode });
  await app.runNight(account, host);
  await app.unlockAndRestore(open(next, librariesFor(next)), next.passcode, next.data, host);
  expect(digestsOf(next)).toEqual(digestsOf(phone));
});
