/**
 * Checks the invariants of docs/spec/embedded.md, on generated sequences of all calls by two people on one
 * phone.
 */
import { expect, it } from 'vitest';
import { API } from '../../../src/client/platforms/embedded/api/index.ts';
import { digestsOf } from '../../native/scenario.ts';
import { Dice } from '../history/network.ts';
import { newAuthenticator } from './authenticator.ts';
import { fits } from './fits.ts';
import { Person, Phone } from './phone.ts';

type Json = ReturnType<typeof JSON.parse>;

const SEEDS = process.env['HOLDFAST_LONG'] === '1' ? [1, 2, 3, 4, 5, 6] : [1];
const CALLS = (['backupAccount', 'backups'] as const).flatMap((owner) =>
  Object.entries(API[owner]).flatMap(([name, method]) =>
    method.creates ? [] : { ...method, name: `${owner}.${name}` },
  ),
);

/**
 * The calls after which a person has no key to back up with, and so starts again. In a fleet, a lost device that is
 * reported with a printed key stops backups until a passcode is given.
 */
const ENDING_CALLS = [
  'backupAccount.turnOff',
  'backupAccount.signOut',
  'backups.deleteAll',
  'backupAccount.reportLostDeviceWithPrintedKey',
];

/**
 * Returns arguments for any embedded call, by parameter name, and first sets up what the given call needs.
 */
async function argumentsFor(call: string, person: Person, authenticator: Json): Promise<Json> {
  const code = await person.call('newRecoveryCode');
  const args: Json = {
    ...authenticator,
    passcode: person.passcode,
    newPasscode: `${person.passcode}71`,
    text: await person.call('exportKey'),
    recoveryCode: code,
    code,
    codes: [code],
    value: Buffer.from(person.user).toString('base64url'),
    id: 'unknown',
    alertId: 'unknown',
    answerId: 'dismiss',
    paths: ['gone'],
    accept: [
      'backups',
      'backed-up-data',
      'device-data',
      'keys-on-device',
      'recovery-code',
      'contact',
      'secret',
    ],
    onProgress() {},
  };
  if (call.endsWith('PrintedKey')) {
    await person.account.call('close');
    person.hasServer = true;
    await person.open();
    args.printedKey = await person.call('newPrintedKey');
  }
  if (call.endsWith('unlockWithPasskey')) args.relyingParty = undefined;
  if (call.endsWith('unlockWithRecoveryCode'))
    await person.call('addRecoveryCode', { recoveryCode: code, accept: args.accept });
  if (/(WithContacts|removeContact)$/.test(call))
    await person.call('addContact', { name: args.name, code, accept: args.accept });
  if (call.startsWith('backups.')) {
    args.name = `media/${call}`;
    person.write(args.name, person.user);
    await person.backUp();
    args.id = (await person.backups.call('backups.devices'))[0].id;
  }
  return args;
}

it.each(SEEDS)(
  'the invariants hold for every embedded call, in random order and with faults (seed %i)',
  { timeout: 900_000 },
  async (seed) => {
    const dice = new Dice(seed);
    const phone = new Phone();
    const authenticator = newAuthenticator();
    const people = await Promise.all([phone.signUp(), phone.signUp()]);
    const codes = new Set<string>();

    for (const left = [...CALLS]; left.length > 0;) {
      const { name, params, result } = left.splice(dice.below(left.length), 1)[0]!;
      if (dice.oneIn(2)) people.reverse();
      const [person, other] = people;
      const all = await argumentsFor(name, person, authenticator);
      const args = Object.fromEntries(Object.keys(params).map((param) => [param, all[param]]));
      const call = (signal?: AbortSignal) =>
        (name.startsWith('backups.') ? person.backups : person.account).call(name, args, signal);

      const fault = ['abort', 'close', 'lock'][dice.below(3)];
      const controller = new AbortController();
      let steps = dice.below(dice.oneIn(2) ? 2 : 15);
      if (fault === 'lock') phone.fails = () => steps-- <= 0 && 'EPERM';
      else
        phone.stalls = () => {
          if (steps === 0 && fault === 'abort') controller.abort();
          if (steps === 0 && fault === 'close') setImmediate(() => void person.account.call('close'));
          return steps-- <= 0;
        };
      let answer = await call(controller.signal).catch((error) => error);
      expect(phone.openRequests(), `${name} after ${fault}`).toBe(0);
      Object.assign(phone, { stalls: () => false, fails: () => false });
      if (fault === 'close') await person.open();

      const meanwhile = other.call('refresh');
      // A failure is an error, the result `unavailable`, or a result with a problem.
      const failure = answer?.problem ?? answer?.result ?? answer;
      if (failure?.code !== undefined || answer instanceof Error) {
        expect(failure, name).toMatchObject({ code: fault === 'lock' ? 'device-storage' : 'aborted' });
        for (const secret of [all.text, all.passcode, all.code, 'eyJ', 'X-Amz'])
          expect(failure.message + JSON.stringify(failure)).not.toContain(secret);
        codes.add(failure.code);
        answer = await call();
      }
      expect(fits(result, answer), `${name}: ${JSON.stringify(answer)}`).toBe(true);
      expect(await meanwhile).toMatchObject({ screen: 'on', canBackUp: true });

      if (name.endsWith('reportLostDevice')) {
        person.passcode = all.newPasscode;
        // Until a backup has told the storage of the new key, `Backups` does so in the background, during any call.
        person.write('after the rotation');
        expect(await person.backUp()).toMatchObject({ kind: 'done' });
      }
      if (ENDING_CALLS.includes(name)) people[0] = await phone.signUp();
      expect(await people[0].call('refresh'), name).toMatchObject({ screen: 'on', canBackUp: true });
    }

    expect([...codes].sort()).toEqual(['aborted', 'device-storage']);
    for (const person of people) {
      person.write('last', person.user);
      expect(await person.backUp()).toMatchObject({ kind: 'done' });
      const [{ id }] = await person.backups.call('backups.devices');
      const moved = new Person(new Phone(phone.fleet), person.user);
      await moved.open();
      expect(await moved.call('unlock', { passcode: person.passcode })).toMatchObject({ kind: 'done' });
      expect(await moved.backups.call('backups.restore', { id })).toMatchObject({ kind: 'done' });
      expect(digestsOf(moved)).toEqual(digestsOf(person));
    }
  },
);
