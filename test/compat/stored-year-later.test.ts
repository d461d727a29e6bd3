/**
 * A logged fleet that nobody looked after for a year: its entry and its cosignatures have ended, witness and
 * cosigner are gone, and all nodes start again. test/operator/renewal.test.ts adds a root that has ended.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ownClock } from '../e2e/clock.ts';
import { newestUnlessLong } from './releases.ts';
import { releasesWith } from './stored-fixtures.ts';
import { NODES, PASSCODE, StoredFleet } from './stored-fleet.ts';

describe.each(newestUnlessLong(releasesWith('fleet', '0.2')))('a fleet of $version', ({ version }) => {
  let stored: StoredFleet;
  beforeAll(async () => {
    stored = await StoredFleet.of(version);
    ownClock(stored.path('clock'), Math.ceil((stored.madeMs - Date.now()) / 1000) + 366 * 86_400);
    await stored.start(['accounts', ...NODES]);
  });
  afterAll(() => stored?.remove());

  test('after a year without renewal, a new device can restore but makes no backup with the recovered key', async () => {
    await stored.succeeds('setup --profile fleet/profile.json --user alice --home new');
    await stored.restores('alice.backup --home new --passcode-fd 3', PASSCODE);
    const next = await stored.holdfast('backup files --to new.next --home new');
    expect(next).toMatchObject({
      code: 1,
      err: expect.stringMatching(/out of date.*untrusted-bundle: .*New ones are paused/s),
    });
  });

  test('after a year without renewal, a device that has its key keeps making backups, and nobody can register', async () => {
    await stored.succeeds('backup files --to alice.next --home alice');
    await stored.succeeds('setup --profile fleet/profile.json --user erin --home erin');
    const first = await stored.holdfast('backup files --to erin.backup --home erin --passcode-fd 3', [
      '830947',
    ]);
    expect(first.err).toContain('error: untrusted-bundle');
  });
});
