/** Tests a native app that begins without a fleet. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { Person, Phone } from './phone.ts';
import { SERVER } from './server.ts';

const serverOf = ({ user }: Person) => ({ url: SERVER, headers: () => ({ user }) });

async function openWithoutFleet(phone: Phone, user: string): Promise<Person> {
  const person = new Person(phone, user);
  const { folder, userId, keyStore, verifyPerson, onState } = person.accountArguments as Record<
    string,
    unknown
  >;
  const args = { ...serverOf(person), folder, userId, keyStore, verifyPerson, onState };
  person.account = await phone.host.root.create('holdfast.openBackupAccountWithoutFleet', args);
  return person;
}

/** Runs an action with a new printed key, and accepts its questions. @returns that key */
async function withNewKey(person: Person, action: string): Promise<string> {
  const printedKey = await person.call('newPrintedKey');
  let result = await person.call(`${action}WithPrintedKey`, { printedKey });
  while (result.kind === 'confirm')
    result = await person.call(`${action}WithPrintedKey`, { printedKey, accept: result.losses });
  expect(result, action).toMatchObject({ kind: 'done' });
  return printedKey;
}

it('a native app backs up with a printed key, and then adds a passcode', { timeout: 120_000 }, async () => {
  const person = await openWithoutFleet(new Phone(), randomUUID());
  await person.openBackups();
  const printedKey = await withNewKey(person, 'turnOn');
  person.write('media/17.jpg');
  expect(await person.backUp()).toMatchObject({ kind: 'done' });

  await person.open(serverOf(person));
  expect(await person.call('refresh')).toMatchObject({ source: 'storage', hasPrintedKey: true });
  expect(await person.call('changePasscode', { passcode: person.passcode })).toMatchObject({ kind: 'done' });
  expect(await person.call('refresh')).toMatchObject({ screen: 'on', source: 'fleet', alerts: [] });
  expect(await person.call('exportPrintedKey')).toBe(printedKey);
});

it('a native app replaces its printed key, and starts over on another device', {
  timeout: 120_000,
}, async () => {
  const first = await openWithoutFleet(new Phone(), randomUUID());
  await withNewKey(first, 'turnOn');
  const replacement = await withNewKey(first, 'reportLostDevice');
  expect(await first.call('exportPrintedKey')).toBe(replacement);

  const second = await openWithoutFleet(first.phone, first.user);
  expect(await second.call('refresh')).toMatchObject({ screen: 'needs-unlock' });
  await second.call('requestReset');
  const newKey = await withNewKey(second, 'finishReset');
  expect(await second.call('exportPrintedKey')).toBe(newKey);
});
