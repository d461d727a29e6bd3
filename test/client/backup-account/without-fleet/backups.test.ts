/** Tests `Backups` on an account that reads the storage, and what its questions and alerts say. */
import { expect, test } from 'vitest';
import { generateKey } from '../../../../src/client/index.ts';
import { agreeing, idOf, World } from './world.ts';

const NO_HISTORY = { earlier: [], abandoned: [] };
const DELETE_ALL = { accept: ['backups', 'backed-up-data'] } as const;

/** Turns backups on for a device, and stores the record of a second key. */
async function withOtherKey() {
  const world = new World();
  const [phone] = await world.turnedOn();
  const other = generateKey();
  await world.thief.putRecord(other, 'key', NO_HISTORY);
  return { world, phone, other };
}

test('a deleteAll that fails gives up no other key', async () => {
  const { world, phone, other } = await withOtherKey();
  world.fails = (operation) => operation === 'put';
  expect((await phone.backups.deleteAll(DELETE_ALL)).kind).toBe('unavailable');
  world.fails = () => false;
  expect(await phone.shows()).toBe('on other-key');
  expect((await phone.account.unlock({ key: other })).kind).toBe('done');
});

test('a deleteAll that is interrupted after its marker can be repeated beside another key', async () => {
  const { world, phone } = await withOtherKey();
  world.fails = () => world.names('.off.').length > 0;
  expect((await phone.backups.deleteAll(DELETE_ALL)).kind).toBe('unavailable');
  world.fails = () => false;
  expect((await phone.backups.deleteAll(DELETE_ALL)).kind).toBe('done');
  expect([await phone.shows(), world.names('.key.')]).toEqual(['off', []]);
});

test('deleteAll leaves the record of a key that appears at its end', async () => {
  const { world, phone, other } = await withOtherKey();
  world.hides = (name) => name.includes(idOf(other));
  world.fails = (_, prefix) => {
    if (prefix === 'packs/') world.hides = () => false;
    return false;
  };
  await phone.backups.deleteAll(DELETE_ALL);
  expect(world.names(idOf(other))).toHaveLength(1);
});

test('beside another key, turning off says that its devices go on, and claims no rotation', async () => {
  const { phone } = await withOtherKey();
  for (const { message } of [await phone.account.turnOff(), await phone.backups.deleteAll()])
    expect(message).toContain('except those that use another key');
  await agreeing((options) => phone.account.turnOff(options));
  expect(phone.account.state.alerts[0]?.message).toContain('or turned off');
});

test('after the deposit, only an app with the fleet offers to turn off, and says that all devices stop', async () => {
  const [phone] = await new World().turnedOn();
  await phone.deposit();
  expect((await phone.account.turnOff()).message).toMatch(
    /^Backups will stop on all your devices\. Your key/,
  );
  phone.restart(false);
  const { screen, actions } = await phone.account.refresh();
  expect([screen, actions.includes('turnOff')]).toEqual(['on', false]);
});

test('no passcode is offered for a key that was reported lost', async () => {
  const [phone] = await new World().turnedOn();
  await phone.account.reportLostDevice('55190273');
  phone.restart(true);
  expect(await phone.shows()).toBe('on unfinished-rotation');
});

test('after a switch of keys, the new key alone restores data that has not changed', async () => {
  const { world, phone, other } = await withOtherKey();
  await phone.backUp('Hello');
  await phone.account.unlock({ key: other });
  expect((await phone.backups.backUp()).kind).toBe('done');
  expect(await (await world.unlocked(other)).restore()).toBe('Hello');
});

test('the alert for one vanished file speaks of one', async () => {
  const [phone] = await new World().turnedOn();
  await phone.backUp('Hello');
  phone.removeNote();
  await phone.backups.backUp();
  const alert = (await phone.backups.status()).alerts.find(({ kind }) => kind === 'vanished-files');
  expect(alert).toMatchObject({
    message: expect.stringContaining('bring it back. It stays'),
    answers: [{ label: 'Bring it back' }, { label: 'I deleted it' }],
  });
});
