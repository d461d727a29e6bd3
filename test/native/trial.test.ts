/**
 * Runs the manual's samples for phones as printed, with only what `holdfast dev up`
 * provides.
 */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { openBackupAccount } from '../../src/client/platforms/react-native/index.ts';
import { writeAppProfile } from '../../src/operator/dev/fleet/apps.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { importPage } from '../client/history/samples.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { runApp, type Settings } from './backend.ts';
import { backUpAndRestore, openPhone } from './backups-scenarios.ts';
import { type Apps, buildApps, starterOf } from './commands.ts';
import { startReactNative } from './react-native/commands.ts';
import { librariesWith } from './react-native/libraries.ts';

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
  expect((await runApp(apps.kotlin, 'refresh', { ...phone, profile: withoutAuthority })).problem).toContain(
    "the server's certificate is not trusted",
  );
  const withSystemAuthorities = { ...phone, caFile: '/etc/ssl/certs/ca-certificates.crt' };
  expect((await runApp(apps.swift, 'refresh', withSystemAuthorities)).problem).toContain(
    'cannot use "ca" of the profile',
  );
});

it('React Native says why it does not trust the fleet', async () => {
  const { trialBackend } = await importPage('testing');
  const { server, user: userId, profile, folder } = newPhone('dana');
  const { login } = trialBackend(server, userId);
  const account = openBackupAccount({
    profile,
    userId,
    login,
    libraries: librariesWith(folder, fetch),
    folder,
  });
  await expect(account.vault()).rejects.toThrow('cannot use "ca" of the profile');
});
