/** Tests secrets, contacts, reset orders and an app's own key through the embedded interface. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, vi } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import { openHistory, serverStorage } from '../../../src/client/platforms/node/history/main.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { digestsOf } from '../../native/scenario.ts';
import { newFolder } from '../history/samples.ts';
import { contentOf, MIB } from '../history/site.ts';
import { Person, Phone } from './phone.ts';
import { SERVER, withServer } from './server.ts';
import { trustStaffOf } from './staff.ts';

const DONE = { kind: 'done' };
const confirm = (loss: string) => ({ kind: 'confirm', losses: [loss] });

async function onNewPhone({ phone, user }: Person): Promise<Person> {
  const person = new Person(new Phone(phone.fleet), user);
  await person.open();
  return person;
}

it('a secret is replaced or removed only after a confirmation, and an outage does not look like no secret', async () => {
  const person = await new Phone().signUp();
  expect(await person.call('setSecret', { name: 'seed', value: 'AP-A' })).toMatchObject(DONE);
  expect(await person.call('setSecret', { name: 'seed', value: 'AQ' })).toMatchObject(confirm('secret'));
  expect(await person.call('removeSecret', { name: 'seed' })).toMatchObject(confirm('secret'));
  expect(await person.call('secrets')).toMatchObject({ result: DONE, secrets: { seed: 'AP-A' } });

  const locked = await onNewPhone(person);
  expect(await locked.call('secrets')).toEqual({
    result: expect.objectContaining({ kind: 'state-changed' }),
  });
  person.phone.fleet.stop(1, 2, 3);
  expect(await person.call('secrets')).toEqual({ result: expect.objectContaining({ kind: 'unavailable' }) });
  person.phone.fleet.start(1, 2, 3);

  expect(await person.call('removeSecret', { name: 'seed', accept: ['secret'] })).toMatchObject(DONE);
  expect((await person.call('secrets')).secrets).toEqual({});
});

it('contacts change only for a verified person, and their codes unlock after the waiting time', async () => {
  const person = await new Phone().signUp();
  const verifyPerson = vi.fn((_action: string): boolean => false);
  await person.open({ verifyPerson });
  const codes = [await person.call('newRecoveryCode'), await person.call('newRecoveryCode')];
  const refused = { kind: 'refused', reason: 'not-verified' };
  expect(await person.call('addContact', { name: 'Ann', code: codes[0] })).toMatchObject(refused);
  verifyPerson.mockReturnValue(true);
  expect(await person.call('addContact', { name: 'Ann', code: codes[0] })).toMatchObject(DONE);
  expect(await person.call('addContact', { name: 'Ann', code: codes[1] })).toMatchObject(confirm('contact'));
  await person.call('addContact', { name: 'Bob', code: codes[1], needed: 2, waitSeconds: 60 });
  const contacts = { names: ['Ann', 'Bob'], needed: 2, waitSeconds: 60, ofEarlierKey: false };
  expect((await person.call('contacts')).contacts).toEqual(contacts);

  const helped = await onNewPhone(person);
  expect(await helped.call('unlockWithContacts', { codes })).toMatchObject({ kind: 'wait' });
  person.phone.fleet.advance(DAY_MS);
  expect(await helped.call('unlockWithContacts', { codes })).toMatchObject(DONE);
  expect(await helped.call('exportKey')).toBe(await person.call('exportKey'));

  const removal = { name: 'Bob', needed: 1, accept: ['contact'] };
  expect(await person.call('removeContact', { name: 'Bob' })).toMatchObject(confirm('contact'));
  verifyPerson.mockReturnValueOnce(false);
  expect(await person.call('removeContact', removal)).toMatchObject(refused);
  expect(await person.call('removeContact', removal)).toMatchObject(DONE);
  expect((await person.call('contacts')).contacts).toMatchObject({ names: ['Ann'], needed: 1 });
});

it('`addContact` saves no contact with an empty code', async () => {
  const person = await new Phone().signUp();
  expect(await person.call('addContact', { name: 'Ann', code: '' })).toMatchObject({ kind: 'refused' });
  expect((await person.call('contacts')).contacts.names).toEqual([]);
});

it.each([
  ['finishReset', 'on'],
  ['finishResetWithRecoveryCode', 'on'],
  ['requestDeletion', 'off'],
])(
  '`%s` with a reset order works only on the device of its claim, and a thief cannot cancel it',
  async (name, screen) => {
    const thief = await new Phone().signUp();
    const { fleet } = thief.phone;
    const [owner, other] = [await onNewPhone(thief), await onNewPhone(thief)];
    const resetOrder = await trustStaffOf(fleet)(owner.user, await owner.call('resetClaim'));
    const method = {
      finishReset: { passcode: '55190273' },
      finishResetWithRecoveryCode: { recoveryCode: await owner.call('newRecoveryCode') },
    }[name];
    expect(await owner.call(name, { ...method, resetOrder })).toMatchObject(confirm('backups'));

    const args = { ...method, resetOrder, accept: ['backups'] };
    expect(await other.call(name, args)).toMatchObject({ kind: 'refused', reason: 'other-claim' });
    const { kind, untilMs } = await owner.call(name, args);
    expect(kind).toBe('wait');
    await thief.call('cancelPendingChanges');
    fleet.advance(untilMs - fleet.nowMs + 1000);
    expect(await owner.call(name, args)).toMatchObject(DONE);
    expect(await owner.call('refresh')).toMatchObject({ screen });
    expect(await thief.call('refresh')).toMatchObject({ canBackUp: false });
  },
);

it('`turnOn` takes a key that the app already has', async () => {
  const person = new Person(new Phone(), 'alice');
  await person.open();
  const key = generateKey();
  expect(await person.call('turnOn', { passcode: person.passcode, key })).toMatchObject(DONE);
  expect(await (await person.phone.fleet.connect('alice')).recover(person.passcode)).toMatchObject({ key });
});

/** Returns a SQLite file of about 700 kB. */
function databaseWithMessages(): Uint8Array {
  const path = join(newFolder(), 'app.db');
  using database = new DatabaseSync(path);
  database.exec(`CREATE TABLE messages AS
    WITH RECURSIVE ids(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids LIMIT 20000)
    SELECT id, 'message ' || hex(randomblob(8)) AS text FROM ids`);
  return readFileSync(path);
}

it('the script restores a database and a file that Node has compressed with Zstandard', async () => {
  const person = new Person(new Phone(), randomUUID());
  await person.open();
  const key = generateKey();
  await person.call('turnOn', { passcode: person.passcode, key });
  const items = [
    { name: 'app.db', inPlace: true, data: databaseWithMessages() },
    { name: 'media/notes.txt', data: Buffer.alloc(1_100_000, 'a line of text\n') },
  ];
  const fetch = withServer(() => expect.unreachable('a history without a vault asks no fleet'));
  const storage = serverStorage({ url: SERVER, headers: () => ({ user: person.user }), fetch });
  const blockSizes: number[] = [];
  function compressZstd(block: Uint8Array) {
    blockSizes.push(block.length);
    return nodePrimitives.compressZstd!(block);
  }
  await openHistory({ storage, key, primitives: { compressZstd } }).backup(items, { marks: [randomUUID()] });
  expect(blockSizes).toEqual(expect.arrayContaining([32 * 8192, MIB]));

  expect(await person.backups.call('backups.restore')).toMatchObject(DONE);
  expect(digestsOf(person)).toEqual(contentOf(items));
});
