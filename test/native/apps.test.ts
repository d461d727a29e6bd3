/**
 * Runs a short scenario in Kotlin and in Swift, with a logged fleet and an S3 server. packages.test.ts runs
 * the long one.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Backend, runApp } from './backend.ts';
import { useTwoPhones } from './backups-scenarios.ts';
import { type Apps, buildApps, starterOf } from './commands.ts';
import { robolectricApp } from './kotlin.ts';
import { ACCOUNT, digestsOf, EXTRAS, WITHOUT_FLEET, writeData } from './scenario.ts';
import { Staff } from './staff.ts';

const staff = new Staff();
let apps: Apps;
let backend: Backend;

beforeAll(async () => {
  apps = await buildApps();
  backend = await Backend.up(true, { erasureKeys: await staff.makeKeys() });
  backend.routes.set('/order', (claim, user) => staff.signOrder(backend.fleet, user, claim));
}, 1_500_000);
afterAll(async () => {
  staff.removeKeys();
  await backend?.down();
});

it.each(['kotlin', 'swift'] as const)(
  'the %s app keeps a secret, unlocks with a contact, and announces a reset with an order of the staff',
  async (name) => {
    expect(await runApp(apps[name], 'extras', backend.newDevice(`${name}-extras`))).toEqual(EXTRAS);
  },
);

it.each(['kotlin', 'swift'] as const)(
  "the %s app turns backups on, sees and cancels a thief's reset, unlocks a second device and signs out",
  async (name) => {
    const phone = backend.newDevice(`${name}-account`);
    writeData(phone, 0);
    rmSync(join(phone.data, 'messages.db'));
    expect(await runApp(apps[name], 'account', phone)).toEqual(ACCOUNT);
    expect(digestsOf({ data: `${phone.data}-second/media` })).toEqual(
      digestsOf({ data: `${phone.data}/media` }),
    );
  },
);

it.each(['kotlin', 'swift'] as const)(
  'the %s app backs up without a fleet, replaces its printed key, and restores on a second device',
  async (name) => {
    const phone = backend.newDevice(`${name}-without-fleet`);
    writeData(phone, 0);
    rmSync(join(phone.data, 'messages.db'));
    expect(await runApp(apps[name], 'without-fleet', phone)).toEqual(WITHOUT_FLEET);
    expect(digestsOf({ data: `${phone.data}-second/media` })).toEqual(
      digestsOf({ data: `${phone.data}/media` }),
    );
  },
);

it(
  'the Kotlin app backs up with `Backups`, and the Swift app restores and answers an alert',
  { timeout: 600_000 },
  () => useTwoPhones(starterOf(apps, 'kotlin'), starterOf(apps, 'swift'), backend, 'backups'),
);

it("AndroidDatabase restores beside the app's transactions, and a backup does not delete a damaged database", {
  timeout: 600_000,
}, async () => {
  const phone = backend.newDevice('android');
  mkdirSync(phone.data);
  expect(await runApp(robolectricApp(backend.fleet.folder), 'database', phone)).toEqual({
    results: Array(2).fill(['done', 'done', 'done', 'done']),
    halfTransactions: 0,
    alerts: expect.arrayContaining(['corrupt-database']),
    keptMessages: 1,
    survivesOwnCheck: false,
  });
});
