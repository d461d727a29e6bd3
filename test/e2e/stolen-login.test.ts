/**
 * A thief with the login of an account, step by step, and the owner with the backup key: what a login alone
 * can do.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE, RECOVERY_CODE, UNLIMITED_GUESSES } from '#protocol/registration';
import { pendingAnnouncements } from '../../src/client/vault/low-level/pending-changes.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { ownerOf } from '../../src/protocol/device/open-secret.ts';
import { TwoFleets } from '../backup/device/two-fleets.ts';
import { Device } from '../cli/person.ts';
import { QUICK, type TestFleet } from './fleet.ts';

let fleets: TwoFleets;
/** The fleet where everybody begins. */
let fleet: TestFleet;
beforeAll(async () => {
  fleets = await TwoFleets.up();
  fleet = fleets.old;
});
afterAll(() => fleets?.down());

const RIGHT = normalisePasscode('271828');
const NEXT = normalisePasscode('314159');
const THIEFS = normalisePasscode('60417733218905');
const key = systemRandom(32);
const policy = { ...QUICK.policy, coolingOffSeconds: 600 };
const patient = { ...QUICK, policy };
const code = {
  ...patient,
  policy: { ...policy, guesses: UNLIMITED_GUESSES },
  kdf: { kind: 'none' } as const,
};
const owner = (n = 0) => fleet.device('owner', n);
const thief = () => fleet.device('owner', 7);

describe('a thief with a login alone', () => {
  beforeAll(async () => {
    expect(await (await owner()).deposit(PASSCODE, new Secret(key), RIGHT, patient)).toMatchObject({
      kind: 'deposited',
    });
  });

  it('must wait as long as the owner chose for a replacement, a further recovery method or a deletion', async () => {
    const device = await thief();
    const own = new Secret(systemRandom(32));
    const waits = { kind: 'waiting', secondsLeft: expect.closeTo(600, -2) };
    expect(await device.deposit(PASSCODE, own, THIEFS, patient)).toMatchObject(waits);
    const quick = { ...code, policy: { ...code.policy, coolingOffSeconds: 0 } };
    expect(await device.deposit(RECOVERY_CODE, own, THIEFS, quick)).toMatchObject(waits);
    expect(await (await fleet.device('owner', 8)).remove(PASSCODE)).toMatchObject(waits);
  });

  it('is seen by the owner, who cancels the change with the backup key', async () => {
    const device = await owner();
    const opened = await device.recover(PASSCODE, RIGHT);
    if (opened.kind !== 'opened') return expect.fail(opened.kind);
    const { events } = await device.events(PASSCODE);
    for (const method of [PASSCODE, RECOVERY_CODE]) {
      const waiting = pendingAnnouncements(
        events.filter(({ slot }) => slot === device.slot(method)),
        method === PASSCODE ? 1 : 0,
      );
      expect(waiting.length).toBeGreaterThan(0);
      for (const announced of waiting) {
        const by = { registration: opened.registration, owner: opened.opened.owner };
        expect(await device.cancel(method, announced, by)).toMatchObject({ kind: 'cancelled' });
      }
    }
    const own = new Secret(systemRandom(32));
    // A quorum confirms the cancellation. The last node gets it a moment later, or by catch-up.
    const again = async () => (await thief()).deposit(PASSCODE, own, THIEFS, patient);
    await expect.poll(again, { timeout: 30_000, interval: 500 }).toMatchObject({ kind: 'refused' });
  });

  it('cannot delay the owner, whose new passcode, recovery code and removals take effect at once', async () => {
    const device = await owner(1);
    expect(await device.deposit(PASSCODE, new Secret(key), NEXT, patient)).toMatchObject({
      kind: 'deposited',
    });
    expect(await device.deposit(RECOVERY_CODE, new Secret(key), RIGHT, code)).toMatchObject({
      kind: 'deposited',
    });
    expect(await device.recover(RECOVERY_CODE, RIGHT)).toMatchObject({ kind: 'opened', confirmed: true });
    const opened = await device.recover(PASSCODE, NEXT);
    if (opened.kind !== 'opened') return expect.fail(opened.kind);
    expect(await device.remove(RECOVERY_CODE, { authority: opened })).toMatchObject({ kind: 'deposited' });
  });

  it('can use up the guesses of the passcode, which the owner sees, and the owner sets another one at once', async () => {
    const device = await thief();
    for (let i = 0; i < 10; i += 1)
      expect(await device.recover(PASSCODE, THIEFS)).toMatchObject({ kind: 'wrong' });
    const { events } = await (await owner()).events(PASSCODE);
    expect(
      events.filter(({ kind }) => kind === 'guess').reduce((sum, { count }) => sum + count, 0),
    ).toBeGreaterThanOrEqual(10);
    expect(await (await owner(2)).deposit(PASSCODE, new Secret(key), RIGHT, patient)).toMatchObject({
      kind: 'deposited',
    });
    const opened = await (await owner(3)).recover(PASSCODE, RIGHT);
    expect(opened.kind === 'opened' && opened.opened.secret).toEqual(key);
  });

  it("cannot choose a waiting time beyond the tenant's bounds", async () => {
    const device = await fleet.device('nobody-yet');
    const yearly = { ...patient, policy: { ...policy, coolingOffSeconds: 365 * 86_400 } };
    expect(await device.deposit(PASSCODE, new Secret(key), RIGHT, yearly)).toMatchObject({ kind: 'refused' });
  });
});

it('a thief who registered first and then deleted the account cannot add a recovery code with votes collected earlier', async () => {
  const user = 'grace';
  const thiefs = new Secret(systemRandom(32));
  const first = await fleet.device(user, 7);
  expect(await first.deposit(PASSCODE, thiefs, THIEFS, patient)).toMatchObject({ kind: 'deposited' });
  let isHeld = true;
  const fetch: typeof fleet.fetch = (url, init) =>
    isHeld && url.endsWith('/activate') ? Promise.reject(new Error('held back')) : fleet.fetch(url, init);
  const holding = await fleet.device(user, 7, { fetch, patienceMs: 15_000 });
  await expect(holding.deposit(RECOVERY_CODE, thiefs, THIEFS, code)).rejects.toMatchObject({
    code: 'no-quorum',
  });
  expect(await first.remove(PASSCODE, { owner: ownerOf(thiefs) })).toMatchObject({ kind: 'deposited' });
  expect(await (await fleet.device(user)).deposit(PASSCODE, new Secret(key), RIGHT, patient)).toMatchObject({
    kind: 'deposited',
  });
  isHeld = false;
  await holding.push(RECOVERY_CODE);
  expect((await first.status(RECOVERY_CODE)).registration?.core.tombstone).toBe(true);
  expect(await first.remove(PASSCODE, { owner: ownerOf(thiefs) })).toMatchObject({ kind: 'waiting' });
});

describe('while people move to a newer fleet, a thief with a login', () => {
  const PIN = '271828';
  const device = async (user: string, name: string, profile: keyof TwoFleets['profiles'] = 'both') =>
    new Device((await fleets.home(user, name, fleets.profiles[profile])).path);
  const refused = {
    code: 1,
    err: expect.stringMatching(/^error: held-elsewhere: another fleet holds a backup key of this account/m),
  };
  let laptop: Device;

  beforeAll(async () => {
    await (await device('carol', 'laptop', 'before')).json(['passcode', 'set'], { passcode: PIN });
    laptop = await device('carol', 'laptop');
  });

  it('cannot open the account in the newer fleet, with the CLI or with a client of their own', async () => {
    const stranger = await device('carol', 'stranger');
    expect(await stranger.run(['passcode', 'set'], { passcode: '938461' })).toMatchObject(refused);
    expect(await stranger.run(['passcode', 'set', '--new-key'], { passcode: '938461' })).toMatchObject(
      refused,
    );
    // This client hides the old fleet, and so brings no statement of it.
    const client = await fleets.new.device('carol', 0, await fleets.old.login('carol'));
    const outcome = await client.deposit(PASSCODE, new Secret(systemRandom(32)), THIEFS, patient);
    expect(outcome).toMatchObject({
      kind: 'refused',
      refusals: [0, 1, 2].map(() => ({ refusal: { refused: 'held-elsewhere' } })),
    });
  });

  it("can announce the account's deletion in the old fleet, where the owner sees it and cancels it", async () => {
    const stranger = await device('carol', 'stranger');
    expect(await stranger.json(['delete', '--announce', '--yes'])).toMatchObject([
      { method: 'passcode', done: false },
    ]);
    expect((await laptop.run(['status'])).out).toContain(
      'URGENT: A reset or a deletion of your account was requested on',
    );
    const dropped = await laptop.run(['cancel'], {}, [
      join(import.meta.dirname, '../cli/dropping-program.ts'),
      '/v1/cancel',
    ]);
    expect(dropped).toMatchObject({
      code: 5,
      err: expect.stringContaining('1 of 1 announced changes are not cancelled yet'),
    });
    expect(await laptop.json(['cancel'])).toMatchObject([{ method: 'passcode', outcome: 'cancelled' }]);
  });

  it('delays neither an owner who moves nor a new person who signs up there', async () => {
    expect(await laptop.json(['move'], { passcode: PIN })).toMatchObject({
      moves: [{ method: 'passcode', done: true }],
    });
    await (await device('dave', 'laptop')).json(['passcode', 'set'], { passcode: PIN });
  });

  it('cannot take the account of an owner who has lost everything, and who starts over after the waiting time', async () => {
    await (await device('erin', 'lost', 'before')).json(['passcode', 'set', '--cooling-off', '10'], {
      passcode: PIN,
    });
    const erin = await device('erin', 'new');
    expect(await erin.run(['passcode', 'set'], { passcode: PIN })).toMatchObject(refused);
    const held = () => erin.json<unknown[]>(['delete', '--announce', '--yes']);
    const claim = async () => (await erin.run(['key', '--claim'])).out;
    const before = await claim();
    expect(await held()).toMatchObject([{ method: 'passcode', done: false }]);
    expect(await claim(), 'the tenant may have signed for this key').toBe(before);
    await expect.poll(held, { timeout: 30_000, interval: 1000 }).toEqual([]);
    await erin.json(['passcode', 'set'], { passcode: PIN });
  });

  it('cannot open the account while too few nodes of the old fleet say who owns it', async () => {
    await fleets.old.stop(2, 3);
    expect(await (await device('frank', 'laptop')).run(['passcode', 'set'], { passcode: PIN })).toMatchObject(
      { code: 5, err: expect.stringContaining('error: no-quorum') },
    );
    await fleets.old.start(2, 3);
    const begins = async () =>
      (await (await device('frank', 'laptop')).run(['passcode', 'set'], { passcode: PIN })).code;
    await expect.poll(begins, { timeout: 60_000 }).toBe(0);
  });
});
