/**
 * What the users of an app do around the loss of a fleet. Each is named after what happens to the account.
 *
 *   node disaster-program.ts RELEASE before-snapshot|after-snapshot|after-restore
 */
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Fetch, Vault } from '../../../src/client/index.ts';
import { keyOf, PASSCODES, SEED, WRONG_PASSCODE } from '../stored-secrets.ts';
import { connect, readProfile, sdk } from './release-sdk.ts';

/** Without it, an account cannot change for a week after the restore. */
const NO_WAIT = { policy: { coolingOffSeconds: 0 } };

async function store(user: string, passcode: string, options = {}): Promise<Vault> {
  const vault = await connect(user, 'phone');
  await vault.store(passcode, keyOf(user), options);
  return vault;
}

async function mistype(user: string, times: number): Promise<Vault> {
  const vault = await store(user, PASSCODES.first);
  for (let guess = 0; guess < times; guess += 1) await vault.recover(WRONG_PASSCODE + guess);
  return vault;
}

async function beforeSnapshot(): Promise<void> {
  const locked = await mistype('locked', 10);
  await mistype('mistyped', 8);
  for (const user of ['unchanged', 'rotated', 'half-back'])
    await (await store(user, PASSCODES.first)).setSecret(keyOf(user), 'seed', SEED);
  await (await connect('rotated', 'tablet')).recover(PASSCODES.first);
  await store('changed', PASSCODES.first);
  await store('changed-again', PASSCODES.first, NO_WAIT);
  while ((await locked.status()).kind !== 'locked') await sleep(500);
}

async function afterSnapshot(): Promise<void> {
  for (const user of ['rotated', 'half-back'])
    await (await connect(user, 'phone')).rotate(keyOf(user), PASSCODES.second, { newKey: keyOf(user, 1) });
  await store('changed', PASSCODES.second);
  await store('changed-again', PASSCODES.second, NO_WAIT);
  for (const user of ['joined', 'conflicted']) await store(user, PASSCODES.second);
}

/** The phone is switched off when it has sent the first record of its rotation again. */
async function bringHalfBack(): Promise<void> {
  const web = sdk.fetchWith(readFileSync(readProfile().caFile, 'utf8'));
  const ended = Promise.withResolvers<void>();
  const fetch: Fetch = async (url, init) => {
    const response = await web.fetch(url, init);
    if (!url.endsWith('/activate')) return response;
    ended.resolve();
    return new Promise(() => undefined);
  };
  const reading = (await connect('half-back', 'phone', { fetch })).status();
  await Promise.race([ended.promise, reading.then(() => assert.fail('the phone has sent no record'))]);
  process.exit(0);
}

/** The phones of `changed`, `changed-again` and `joined` stay offline, with records that the fleet lacks. */
async function afterRestore(): Promise<void> {
  cpSync('devices/rotated-phone', 'devices/rotated-phone-before', { recursive: true });
  const rotated = await connect('rotated', 'phone');
  await rotated.status();
  assert.equal(await rotated.checkKey(keyOf('rotated', 1)), 'current');

  const tablet = await connect('changed-again', 'tablet');
  await tablet.store(PASSCODES.third, keyOf('changed-again'), NO_WAIT);
  await store('joined-after', PASSCODES.third);

  // Only a passcode of the new era has more than three guesses.
  const mistyped = await mistype('mistyped-after', 4);
  assert.partialDeepStrictEqual(await mistyped.status(), { guessesLeft: 6 });

  await (await connect('conflicted', 'tablet')).store(PASSCODES.third, keyOf('conflicted', 1));
  const { conflicts } = await (await connect('conflicted', 'phone')).status();
  assert.partialDeepStrictEqual(conflicts, [{ kind: 'passcode', state: 'replaced' }]);

  await bringHalfBack();
}

const STAGES = {
  'before-snapshot': beforeSnapshot,
  'after-snapshot': afterSnapshot,
  'after-restore': afterRestore,
};
await STAGES[process.argv[3] as keyof typeof STAGES]();
