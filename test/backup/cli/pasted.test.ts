/** Tests passcodes that contain invisible marks from pasting, on a fleet of three real processes. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { AccountStatus } from '../../../src/backup/device/account/status.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { Device } from '../../cli/person.ts';
import { TestFleet, waitingForAll } from '../../e2e/fleet.ts';
import { withVault } from '../device/session.ts';

const BUSY_MS = 400_000;
let fleet: TestFleet;

beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) => (name === 'accounts' ? config : waitingForAll(config)));
}, BUSY_MS);
afterAll(() => fleet?.down());

async function device(user: string): Promise<Device> {
  const made = new Device(join(fleet.folder, user));
  await made.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', user]);
  return made;
}

const PASTED = '\u200e271828\u200b';

it(
  'a pasted passcode with invisible marks works like the plain one, and a wrongly encoded one costs no guess',
  async () => {
    const grace = await device('grace');
    await grace.json(['passcode', 'set'], { passcode: PASTED });
    expect((await grace.run(['key'], { passcode: 'K\ufffdln 77' })).err).toMatch(
      /^error: malformed: .*wrong encoding/,
    );
    expect(await grace.run(['key'], { passcode: PASTED })).toMatchObject({
      code: 0,
      err: expect.not.stringContaining('guess'),
    });
    expect((await grace.json<AccountStatus>(['status'])).nodes).toContainEqual(
      expect.objectContaining({ tried: 1, cleared: 1 }),
    );
  },
  BUSY_MS,
);

it(
  'a passcode still works if it was registered with its invisible marks, as earlier releases did',
  async () => {
    const heidi = await device('heidi');
    const key = new Secret(systemRandom(32));
    await withVault(new DeviceHome(heidi.home), (vault) =>
      clientOf(vault).deposit(PASSCODE, key, normalisePasscode(PASTED)),
    );
    expect(await heidi.run(['key'], { passcode: PASTED })).toMatchObject({
      code: 0,
      err: expect.stringContaining('holdfast passcode change'),
    });
    // An old registration does not record that its passcode is not a recovery code. The count below shows
    // that the hint cost no guess.
    const made = await heidi.json<{ recoveryCode: string }>(['recovery-code', 'generate'], {
      passcode: PASTED,
    });
    expect((await heidi.run(['key'], { passcode: made.recoveryCode })).err).toMatch(
      /malformed: .*recovery code/,
    );
    const wrong = await heidi.run(['key'], { passcode: '\u200e314159' });
    expect(wrong).toMatchObject({
      code: 3,
      err: expect.stringMatching(/with a second guess.*8 guesses are left/s),
    });
  },
  BUSY_MS,
);
