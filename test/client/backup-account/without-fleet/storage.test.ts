/** Tests an account that has only the storage (docs/understand/without-a-fleet.md). */
import { expect, test } from 'vitest';
import { parseKey } from '../../../../src/client/account/actions/typed-key.ts';
import { generateKey, printedKeyOf } from '../../../../src/client/index.ts';
import { SoftwareAuthenticator } from '../../authenticator.ts';
import { agreeing, idOf, PASSCODE, PASSKEYS, Phone, World } from './world.ts';

test('a printed key names the group of each single typing error, and notices exchanged lines', () => {
  const key = '07'.repeat(32);
  const paper = printedKeyOf(key);
  expect([parseKey(paper.toLowerCase()), parseKey(key)]).toEqual([key, key]);
  const symbols = paper.replace(/\W/g, '');
  for (let at = 0; at < 60; at += 1) {
    const typed = symbols.slice(0, at) + (symbols[at] === '2' ? '3' : '2') + symbols.slice(at + 1);
    expect(() => parseKey(typed)).toThrow(
      `line ${at < 30 ? 1 : 2} of this key is mistyped, probably in group ${Math.floor((at % 30) / 5) + 1}`,
    );
  }
  expect(() => parseKey(paper.split('\n').reverse().join(' '))).toThrow('wrong order');
});

test('a printed key turns backups on and restores them, and the storage never sees it', async () => {
  const world = new World();
  const first = new Phone(world);
  expect(await first.shows()).toBe('off');
  expect(await first.account.turnOn({ passcode: PASSCODE })).toMatchObject({ reason: 'needs-printed-key' });
  const [phone, paper] = await world.turnedOn();
  expect(await phone.account.changePasscode(PASSCODE)).toMatchObject({ reason: 'needs-fleet' });
  expect(await phone.backUp('Hello')).toBe('done');
  expect(await first.shows()).toBe('needs-unlock');
  expect(await first.account.unlock({ key: generateKey() })).toMatchObject({ kind: 'wrong' });
  expect(await (await world.unlocked(paper)).restore()).toBe('Hello');
  const stored = Buffer.concat([...world.objects.values()]);
  expect([stored.includes(parseKey(paper)), stored.includes(parseKey(paper), 0, 'hex')]).toEqual([
    false,
    false,
  ]);
});

test('a passkey unlocks, other devices hear of it, and it ends with its key', async () => {
  const world = new World();
  const [, paper] = await world.turnedOn();
  const passkeys = { ...PASSKEYS, authenticators: new SoftwareAuthenticator() };
  const [phone, other, fresh] = [
    new Phone(world, false, { passkeys }),
    await world.unlocked(paper),
    new Phone(world, false, { passkeys }),
  ];
  await phone.account.unlock({ key: paper });
  expect(await phone.account.addMethod({ passkeyName: 'Laptop' })).toMatchObject({ kind: 'done' });
  expect([await phone.shows(), await other.shows()]).toEqual(['on', 'on method-added']);
  expect(other.account.state.methods).toMatchObject([{ name: 'Laptop' }]);
  expect(await fresh.account.unlock({ passkey: true })).toMatchObject({ kind: 'done' });
  expect(await fresh.uses(paper)).toBe(true);
  await phone.rotate();
  expect(world.names('.passkey.')).toEqual([]);
});

test('reminders ask for the printed key, and typing it allows a sign-out', async () => {
  const [phone, paper] = await new World().turnedOn();
  phone.clockOffsetMs = 40 * 86_400_000;
  expect(await phone.shows()).toBe('on printed-key-reminder');
  expect(await phone.account.signOut()).toMatchObject({ kind: 'confirm' });
  await phone.account.unlock({ key: paper });
  expect(await phone.shows()).toBe('on');
  expect(await phone.account.signOut()).toMatchObject({ kind: 'done' });
});

test('an emptied storage and forged markers stop nothing', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  world.objects.clear();
  world.objects.set(`keys/${idOf(paper)}.off.${'0'.repeat(24)}.${'0'.repeat(32)}`, new Uint8Array());
  expect(await phone.shows()).toBe('on');
  expect(await phone.backUp('Hello')).toBe('done');
  expect(world.names('keys/').filter((name) => name.includes('.key.'))).toHaveLength(1);
});

test('a rotation stops the other device for good, and the new paper restores the earlier backup', async () => {
  const world = new World();
  const [phone, old] = await world.turnedOn();
  const other = await world.unlocked(old);
  await phone.backUp('Hello');
  const paper = await phone.rotate();
  expect(await (await world.unlocked(paper)).restore()).toBe('Hello');
  expect(await other.shows()).toBe('needs-unlock key-replaced');
  world.remove('.replaced.');
  expect(await other.account.unlock({ key: old })).toMatchObject({ kind: 'earlier-key' });
  expect(await other.uses(old)).toBe(false);
  expect(await phone.account.reportLostDevice({ printedKey: paper })).toMatchObject({
    kind: 'state-changed',
  });
  expect(await phone.account.reportLostDevice({ printedKey: old })).toMatchObject({ reason: 'used-key' });
  expect([await phone.uses(paper), world.names('.replaced.').length]).toEqual([true, 1]);
});

test('a rotation whose marker fails is not done, and the next refresh finishes it', async () => {
  const world = new World();
  const [phone] = await world.turnedOn();
  world.fails = (_, name) => name.includes('.replaced.');
  const result = await phone.account.reportLostDevice({ printedKey: phone.account.newPrintedKey() });
  expect(result).toMatchObject({
    kind: 'unavailable',
    message: expect.stringContaining('Keep this printed key'),
  });
  expect(await phone.shows()).toBe('on unfinished-rotation');
  world.fails = () => false;
  expect([await phone.shows(), world.names('.replaced.').length]).toEqual(['on', 1]);
});

test('a rotation whose record fails pauses backups, and can be repeated with the same paper', async () => {
  const world = new World();
  const [phone, old] = await world.turnedOn();
  const printedKey = phone.account.newPrintedKey();
  world.fails = (operation) => operation === 'put';
  expect(await phone.account.reportLostDevice({ printedKey })).toMatchObject({ kind: 'unavailable' });
  world.fails = () => false;
  phone.restart();
  expect([await phone.shows(), await phone.uses(old)]).toEqual(['on unfinished-rotation', false]);
  expect(await phone.account.reportLostDevice({ printedKey })).toMatchObject({ kind: 'done' });
  expect([await phone.shows(), await phone.uses(printedKey)]).toEqual(['on', true]);
});

test('a record that arrives late does not switch the device to a discarded paper', async () => {
  const world = new World();
  const phone = new Phone(world);
  const discarded = phone.account.newPrintedKey();
  world.hides = (name) => name.includes(idOf(discarded));
  expect(await phone.account.turnOn({ printedKey: discarded })).toMatchObject({ kind: 'unavailable' });
  const [, paper] = await world.turnedOn();
  await phone.account.unlock({ key: paper });
  world.hides = () => false;
  expect(await phone.uses(paper)).toBe(true);
});

test('a backup fails if the device cannot look for the marker', async () => {
  const world = new World();
  const [phone] = await world.turnedOn();
  world.fails = (_, name) => name === 'keys/';
  expect(await phone.backUp('Hello')).toBe('failed');
  expect((await phone.account.prepareBackup()).key).toBeUndefined();
  expect(world.names('snapshots/')).toEqual([]);
});

test('two keys both go on, and typing one on the other device writes nothing and can be undone', async () => {
  const world = new World();
  const [first, a] = await world.turnedOn();
  world.hides = (name) => name.includes(idOf(a));
  const [second, b] = await world.turnedOn();
  world.hides = () => false;
  expect([await first.shows(), await second.shows()]).toEqual(['on other-key', 'on other-key']);
  expect([await first.backUp('A'), await second.backUp('B')]).toEqual(['done', 'done']);
  const before = world.names('keys/');
  await first.account.unlock({ key: b });
  await second.account.unlock({ key: a });
  expect([await first.uses(b), await second.uses(a), world.names('keys/')]).toEqual([true, true, before]);
  await first.account.unlock({ key: a });
  expect(await first.uses(a)).toBe(true);
});

test('the holder of a device cannot switch its key, by claiming a rotation, typing twice or signing out', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  const own = generateKey();
  await world.thief.putRecord(own, 'key', { earlier: [parseKey(paper)], abandoned: [] });
  phone.restart();
  phone.isWithOwner = false;
  for (const _ of [1, 2])
    expect(await phone.account.unlock({ key: own })).toMatchObject({ reason: 'not-verified' });
  expect([await phone.uses(paper), await phone.account.exportKey()]).toEqual([true, undefined]);
  await agreeing((options) => phone.account.signOut(options));
  phone.restart();
  expect(await phone.account.unlock({ key: own })).toMatchObject({ reason: 'not-verified' });
});

test('records that a thief adds to an earlier key never reach the current one', async () => {
  const world = new World();
  const [phone, old] = await world.turnedOn();
  const paper = await phone.rotate();
  await world.thief.putRecord(parseKey(old), 'key', {
    earlier: [generateKey(), generateKey()],
    abandoned: [],
  });
  await phone.account.refresh();
  for (const device of [phone, await world.unlocked(paper)])
    expect(await device.account.keysForRestore()).toEqual([paper, old].map(parseKey));
});

test('a paper whose key a thief has marked still restores', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  await phone.backUp('Hello');
  await world.thief.mark(parseKey(paper), 'replaced');
  const fresh = new Phone(world);
  expect(await fresh.account.unlock({ key: paper })).toMatchObject({ kind: 'earlier-key' });
  expect([await fresh.shows(), await fresh.restore()]).toEqual(['needs-unlock', 'Hello']);
});

test('starting over keeps the old backups, and the old paper does not switch back', async () => {
  const world = new World();
  const [lost, old] = await world.turnedOn();
  await lost.backUp('Hello');
  const phone = new Phone(world);
  const paper = await phone.startOver();
  expect(await phone.shows()).toBe('on');
  expect(await phone.account.unlock({ key: old })).toMatchObject({ kind: 'earlier-key' });
  expect([await phone.uses(paper), await phone.restore()]).toEqual([true, 'Hello']);
});

test('turning off stops the other device, and deleting everything leaves only markers', async () => {
  const world = new World();
  const [phone, paper] = await world.turnedOn();
  const other = await world.unlocked(paper);
  await phone.backUp('Hello');
  expect(await agreeing((options) => phone.account.turnOff(options))).toMatchObject({ kind: 'done' });
  expect([await phone.shows(), await other.shows()]).toEqual(['off', 'off key-deleted']);
  expect(await agreeing((options) => phone.backups.deleteAll(options))).toMatchObject({ kind: 'done' });
  expect([...world.objects.keys()]).toEqual(world.names('.off.'));
  expect(await new Phone(world).shows()).toBe('off');
});
