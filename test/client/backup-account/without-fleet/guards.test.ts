/** Tests the checks that keep a device from using a key that the person has not chosen, or from stopping unnoticed. */
import { expect, test } from 'vitest';
import { parseKey } from '../../../../src/client/account/actions/typed-key.ts';
import { generateKey } from '../../../../src/client/index.ts';
import { agreeing, idOf, Phone, World } from './world.ts';

test.for(['turnOff', 'withdrawReset', 'unlock', 'turnOn'] as const)(
  'after %s, a record that arrives late does not start the key of the unfinished setup',
  async (action) => {
    const world = new World();
    const isReset = action === 'withdrawReset' || action === 'unlock';
    const [phone, paper] = isReset ? await world.turnedOn() : [new Phone(world), ''];
    const { account } = phone;
    const printedKey = account.newPrintedKey();
    world.hides = (name) => name.includes('.key.') && name.includes(idOf(printedKey));
    if (isReset) {
      await account.reportLostDevice('55190273');
      await account.requestReset();
    }
    const setUp = isReset ? 'finishReset' : 'turnOn';
    expect((await agreeing((options) => account[setUp]({ printedKey }, options))).kind).toBe('unavailable');
    if (action === 'turnOn') {
      world.fails = (operation) => operation === 'put';
      expect((await account.turnOn({ printedKey: account.newPrintedKey() })).kind).toBe('unavailable');
      world.fails = () => false;
    } else {
      const result = await (action === 'unlock' ? account.unlock({ key: paper }) : account[action]());
      expect(result.kind).toBe('done');
    }
    world.hides = () => false;
    await account.refresh();
    expect(account.state.canBackUp).toBe(false);
  },
);

test('a turnOff that failed does not silence the alert when somebody else turns backups off', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  world.fails = (operation) => operation === 'put';
  expect((await agreeing((options) => phone.account.turnOff(options))).kind).toBe('unavailable');
  world.fails = () => false;
  expect(await phone.shows()).toBe('on');
  await world.thief.mark(parseKey(paper), 'off');
  expect(await phone.shows()).toBe('off key-deleted');
});

test('taking another key does not count as an unlock', async () => {
  const world = new World();
  const [phone] = await world.turnedOn();
  const other = generateKey();
  await world.thief.putRecord(other, 'key', { earlier: [], abandoned: [] });
  phone.restart();
  expect((await phone.account.unlock({ key: other })).kind).toBe('done');
  phone.isWithOwner = false;
  expect(await phone.account.exportKey()).toBeUndefined();
});

test('the holder of a device can neither turn backups off nor start over', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  phone.restart();
  phone.isWithOwner = false;
  const { account } = phone;
  expect(await agreeing((options) => account.turnOff(options))).toMatchObject({ reason: 'not-verified' });
  await world.thief.mark(parseKey(paper), 'replaced');
  await account.requestReset();
  const printedKey = account.newPrintedKey();
  expect(await agreeing((options) => account.finishReset({ printedKey }, options))).toMatchObject({
    reason: 'not-verified',
  });
});

test('a key that was turned off cannot be turned on again, even if the storage is emptied', async () => {
  const world = new World();
  const [phone, printedKey] = await world.turnedOn();
  await agreeing((options) => phone.account.turnOff(options));
  world.objects.clear();
  expect(await phone.account.turnOn({ printedKey })).toMatchObject({ reason: 'used-key' });
});

test('a note that a thief writes after the report of a loss does not prevent the rotation', async () => {
  const world = new World();
  const [phone, stolen] = await world.turnedOn();
  await world.thief.putRecord(parseKey(stolen), 'fleet', { earlier: [], abandoned: [] });
  expect(await phone.uses(await phone.rotate())).toBe(true);
});

test('a device whose key was replaced does not show "off" if the storage hides the new key', async () => {
  const world = new World();
  const [phone, old] = await world.turnedOn();
  const other = await world.unlocked(old);
  const paper = await phone.rotate();
  world.hides = (name) => name.includes(idOf(paper));
  expect(await other.shows()).toBe('needs-unlock key-replaced');
});

test('a thief with a replaced key cannot change its marker to "off" for a device that has seen it', async () => {
  const world = new World();
  const [phone, stolen] = await world.turnedOn();
  await world.thief.mark(parseKey(stolen), 'replaced');
  await phone.account.refresh();
  world.objects.clear();
  await world.thief.mark(parseKey(stolen), 'off');
  expect(await phone.shows()).toBe('needs-unlock key-replaced');
});

test('of two concurrent setups on one device, the one that is done has the key in use', async () => {
  const phone = new Phone(new World());
  const [a, b] = [phone.account.newPrintedKey(), phone.account.newPrintedKey()];
  const results = await Promise.all([a, b].map((printedKey) => phone.account.turnOn({ printedKey })));
  expect(results.map(({ kind }) => kind === 'done')).toEqual([await phone.uses(a), await phone.uses(b)]);
  expect(phone.account.state.canBackUp).toBe(true);
});

test('a rotation that is killed at any moment keeps the old key, and leads to the new one', async () => {
  for (let calls = 0, isDone = false; !isDone; calls += 1) {
    const world = new World();
    const [phone, old] = await world.turnedOn();
    const printedKey = phone.account.newPrintedKey();
    await phone.killAfter(calls, async () => {
      isDone = (await phone.account.reportLostDevice({ printedKey })).kind === 'done';
    });
    await phone.account.reportLostDevice({ printedKey });
    expect([await phone.uses(printedKey), world.names('.replaced.').length], `${calls}`).toEqual([true, 1]);
    const fresh = await world.unlocked(printedKey);
    expect(await fresh.account.keysForRestore()).toEqual([printedKey, old].map(parseKey));
  }
});
