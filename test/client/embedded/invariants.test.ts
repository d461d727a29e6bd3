/**
 * Checks the invariants of docs/spec/embedded.md, on generated sequences of all calls by two people on one
 * phone.
 */
import { expect, it } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import { API } from '../../../src/client/platforms/embedded/api/index.ts';
import { passkeyCallbacks, RELYING_PARTY } from '../../compat/embedded/passkeys.ts';
import { digestsOf } from '../../native/scenario.ts';
import { Dice } from '../history/network.ts';
import { newFolder } from '../history/samples.ts';
import { fits } from './fits.ts';
import { type Person, Phone } from './phone.ts';

type Json = ReturnType<typeof JSON.parse>;

const SEEDS = process.env['HOLDFAST_LONG'] === '1' ? [1, 2, 3, 4, 5, 6] : [1];
const CALLS = (['vault', 'account', 'history'] as const).flatMap((owner) =>
  Object.entries(API[owner]).flatMap(([name, method]) =>
    method.creates ? [] : { ...method, name: `${owner}.${name}` },
  ),
);

/**
 * Returns arguments for any embedded call, by parameter name, and first sets up what the given call needs.
 */
async function argumentsFor(call: string, person: Person, passkeys: Json): Promise<Json> {
  const { key, passcode, vault, history } = person;
  const inJson = (name: string) => async (options: string) =>
    JSON.stringify(await passkeys[name](JSON.parse(options)));
  const args: Json = {
    key,
    passcode,
    oldKey: key,
    keys: [key],
    newKey: generateKey(),
    newPasscode: `${passcode}71`,
    name: 'Zoë',
    value: Buffer.from(person.user).toString('base64url'),
    user: { name: 'a', displayName: 'A' },
    createPasskey: inJson('createPasskey'),
    getPasskey: inJson('getPasskey'),
    items: person.items,
    folder: newFolder(),
    keep: 1,
    marks: [crypto.randomUUID()],
    show() {},
    onProgress() {},
  };
  if (call === 'vault.addPasskey') args.relyingParty = RELYING_PARTY;
  if (/WithCode|\.remove$/.test(call)) args.code = await vault.call('vault.addRecoveryCode', { key });
  if (call === 'account.remove') args.method = (await vault.call('account.methods'))[1];
  if (call === 'vault.recoverWithContacts')
    await vault.call('vault.addContact', {
      key,
      name: 'Bob',
      show: (code: string) => void Object.assign(args, { codes: [code] }),
    });
  if (call.startsWith('history.')) {
    person.write(`media/${call}`, person.user);
    args.id = (await person.backUp()).id;
    args.keyIds = [(await history.call('history.usage')).keyId];
  }
  return args;
}

it.each(SEEDS)(
  'the invariants hold for every embedded call, in random order and with faults (seed %i)',
  { timeout: 900_000 },
  async (seed) => {
    const dice = new Dice(seed);
    const phone = new Phone();
    const passkeys = passkeyCallbacks();
    const people = await Promise.all([phone.signUp(), phone.signUp()]);
    for (const person of people) person.write('db', person.user);
    const codes = new Set<string>();

    for (const left = [...CALLS]; left.length > 0;) {
      const { name, params, result } = left.splice(dice.below(left.length), 1)[0]!;
      if (dice.oneIn(2)) people.reverse();
      const [person, other] = people;
      const all = await argumentsFor(name, person, passkeys);
      const args = Object.fromEntries(Object.keys(params).map((param) => [param, all[param]]));
      const call = (signal?: AbortSignal) =>
        (name.startsWith('history.') ? person.history : person.vault).call(name, args, signal);

      const fault = ['abort', 'close', 'lock'][dice.below(3)];
      const controller = new AbortController();
      let steps = dice.below(dice.oneIn(2) ? 2 : 15);
      if (fault === 'lock') phone.fails = () => steps-- <= 0 && 'EPERM';
      else
        phone.stalls = () => {
          if (steps === 0 && fault === 'abort') controller.abort();
          if (steps === 0 && fault === 'close') setImmediate(() => void person.vault.call('close'));
          return steps-- <= 0;
        };
      let answer = await call(controller.signal).catch((error) => error);
      expect(phone.openRequests(), `${name} after ${fault}`).toBe(0);
      Object.assign(phone, { stalls: () => false, fails: () => false });
      if (fault === 'close') await person.connect();

      const meanwhile = other.vault.call('vault.checkKey', { key: other.key });
      if (answer instanceof Error) {
        expect(answer, name).toMatchObject({ code: fault === 'lock' ? 'device-storage' : 'aborted' });
        for (const secret of [all.key, all.newKey, all.passcode, all.code, 'eyJ', 'X-Amz'].filter(Boolean))
          expect(answer.message + JSON.stringify(answer)).not.toContain(secret);
        codes.add(Reflect.get(answer, 'code'));
        // The first attempt may already have done the deletion.
        answer = await call().catch((error) =>
          error.code === 'missing' && name.includes('delete') ? undefined : Promise.reject(error),
        );
      }
      expect(answer === undefined || fits(result, answer), `${name}: ${JSON.stringify(answer)}`).toBe(true);
      expect(await meanwhile).toBe('current');

      if (name === 'vault.rotate')
        await Object.assign(person, { key: all.newKey, passcode: all.newPasscode }).openHistory();
      if (/^(vault|account)\.delete$/.test(name))
        await person.vault.call('vault.store', { passcode: person.passcode, key: person.key });
      expect(await person.vault.call('vault.checkKey', { key: person.key }), name).toBe('current');
    }

    expect([...codes].sort()).toEqual(['aborted', 'device-storage']);
    const backups = await Promise.all(people.map((person) => person.backUp()));
    for (const [at, person] of people.entries()) {
      expect(await (await phone.fleet.connect(person.user)).recover(person.passcode)).toMatchObject({
        key: person.key,
      });
      const data = newFolder();
      await person.history.call('history.restore', { folder: data, id: backups[at].id });
      expect(digestsOf({ data })).toEqual(digestsOf(person));
    }
  },
);
