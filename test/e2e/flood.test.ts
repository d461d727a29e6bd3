/** A thief floods real nodes with the owner's login, and uses up the tenant's budget. Everybody else still gets through. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { flood, type Recorded, recording } from '../../scripts/bench/flood.ts';
import { connect, generateKey, type LoginRequest, memoryTexts } from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { fetchWith } from '../../src/client/platforms/node/index.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { NEW_PIN, PIN } from '../client/device.ts';
import { type Config, TestFleet, withTenant } from './fleet.ts';

/** The thief's four addresses send twice as many to each node. */
const REQUESTS_PER_MINUTE = 1200;

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts'
      ? config
      : {
          ...withTenant(config, { requestsPerMinute: REQUESTS_PER_MINUTE }),
          public: { ...(config['public'] as Config), connectionsMax: 128 },
        },
  );
});
afterAll(() => fleet?.down());

test('during a request flood, the owner refreshes, cancels, recovers and rotates, and another person signs up', async () => {
  const authority = readFileSync(fleet.profile.caFile, 'utf8');
  const web = fetchWith(authority);
  onTestFinished(web.close);
  const { tenant, accounts } = fleet.profile;
  const profile = {
    tenant,
    entry: readFileSync(join(fleet.folder, 'fleet-entry.json'), 'utf8'),
    allowSimulated: true,
  };
  const device = (user: string, fetch = web.fetch) => {
    const login = async ({ nonce }: LoginRequest) =>
      (await web.fetch(`${accounts}/login?user=${user}&nonce=${nonce}`, {})).text();
    return connect({ profile, login, fetch, storage: memoryTexts(), argon2id: nativeArgon2id });
  };
  const [owner, key] = [await device('alice'), generateKey()];
  await owner.store(PIN, key);
  await owner.addRecoveryCode(key);
  const sent: Recorded[] = [];
  await (await device('alice', recording(web.fetch, sent))).startOver();

  // Without its announcements, which would only come back after each cancellation.
  const requests = sent.filter(({ path }) => path !== '/v1/register');
  const urls = fleet.entry.fleets.flatMap(({ nodes }) => nodes.map(({ url }) => url));
  const stop = new AbortController();
  const flooding = flood({ requests, urls, authority, addresses: 4, stop: stop.signal });
  onTestFinished(() => stop.abort());
  // The budget begins with a minute's requests. A node whose queue is full has used them up.
  const isFlooded = async (metrics = '') =>
    /path="\/v1\/status",status="503"/.test(await (await fetch(metrics)).text());
  for (const { metrics } of requireLayout(fleet.folder).nodes)
    await expect.poll(() => isFlooded(metrics), { timeout: 300_000, interval: 1000 }).toBe(true);

  expect(await owner.account.read()).toMatchObject({ isEmpty: false });
  expect(await owner.cancel(key)).toBeGreaterThan(0);
  expect(await (await device('alice')).recover(PIN)).toMatchObject({ kind: 'opened', key });
  expect(await owner.rotate(key, NEW_PIN)).toMatchObject({
    ended: [{ kind: 'recovery-code' }],
    unfinished: [],
  });
  await (await device('bob')).store(PIN, generateKey());
  stop.abort();
  expect(await flooding).toBeGreaterThan(REQUESTS_PER_MINUTE);
}, 900_000);
