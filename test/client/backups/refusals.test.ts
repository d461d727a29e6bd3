/** Checks that trouble outside the app is a result, which names its cause and has the urgent alerts. */
import '../fast-crypto.ts';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { HoldfastError } from '../../../src/client/index.ts';
import { agreeing } from './messenger.ts';
import { Phone } from './phone.ts';
import { DAY_MS, World } from './world.ts';

async function strangerRequestsReset(world: World): Promise<void> {
  const { account } = new Phone(world);
  await account.refresh();
  expect(await agreeing((options) => account.requestReset(options))).toMatchObject({ kind: 'done' });
  world.fleet.advance(2 * DAY_MS);
}

const hasReset = {
  urgentAlerts: expect.arrayContaining([expect.objectContaining({ kind: 'pending-change' })]),
};

it.each(['put', 'list'])(
  'a storage that refuses each %s hides no alert, and nothing throws',
  async (refused) => {
    const world = new World();
    const phone = await world.usedPhone();
    await strangerRequestsReset(world);
    world.bucket.hook = (verb) => {
      if (verb === refused) throw new HoldfastError('configuration', 'HTTP 403 (AccessDenied)');
    };
    const problem = { code: 'storage-refused', detail: 'HTTP 403 (AccessDenied)' };
    expect(await phone.live(1)).toMatchObject({ kind: 'failed', problem, ...hasReset });
    const erased = await agreeing((options) => phone.backups.erase(options));
    expect(erased).toMatchObject({ kind: 'unavailable', ...problem });
  },
);

it('a backup that cannot read its own state file still reports a stranger’s reset request', async () => {
  const world = new World();
  const phone = await world.phone();
  await strangerRequestsReset(world);
  mkdirSync(dirname(phone.folder), { recursive: true });
  phone.remove('.holdfast-backups');
  phone.write('.holdfast-backups', 'a file in the place of the folder');
  phone.restart();
  expect(await phone.live(1)).toMatchObject({
    kind: 'failed',
    problem: { code: 'device-storage' },
    ...hasReset,
  });
});

it.each([
  ['<html>502 Bad Gateway</html>', 'account-service-away'],
  ['{"error":"upstream.timed.out"}', 'account-service-away'],
  ['', 'pass-refused'],
])('if the login answers %j, the problem is %s', async (answer, code) => {
  const phone = await new World().phone();
  phone.login = async () => answer;
  phone.restart();
  expect((await phone.account.refresh()).problem).toMatchObject({ code });
});
