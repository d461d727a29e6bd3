/** Tests a native app that begins without a fleet. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { Person, Phone } from './phone.ts';
import { SERVER } from './server.ts';

it('a native app backs up with a printed key, and then adds a passcode', { timeout: 120_000 }, async () => {
  const person = new Person(new Phone(), randomUUID());
  const { folder, userId, keyStore, verifyPerson, onState } = person.accountArguments as Record<
    string,
    unknown
  >;
  const server = { url: SERVER, headers: () => ({ user: person.user }) };
  const args = { ...server, folder, userId, keyStore, verifyPerson, onState };
  person.account = await person.phone.host.root.create('holdfast.openBackupAccountWithoutFleet', args);
  await person.openBackups();
  let printedKey = '';
  for (const action of ['turnOn', 'reportLostDevice', 'finishReset']) {
    printedKey = await person.call('newPrintedKey');
    let result = await person.call(`${action}WithPrintedKey`, { printedKey });
    while (result.kind === 'confirm')
      result = await person.call(`${action}WithPrintedKey`, { printedKey, accept: result.losses });
    expect(result, action).toMatchObject({ kind: 'done' });
  }
  person.write('media/17.jpg');
  expect(await person.backUp()).toMatchObject({ kind: 'done' });

  await person.open(server);
  expect(await person.call('refresh')).toMatchObject({ source: 'storage', hasPrintedKey: true });
  expect(await person.call('changePasscode', { passcode: person.passcode })).toMatchObject({ kind: 'done' });
  expect(await person.call('refresh')).toMatchObject({ screen: 'on', source: 'fleet', alerts: [] });
  expect(await person.call('exportPrintedKey')).toBe(printedKey);
});
