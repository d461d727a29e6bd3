/**
 * Tests every method of `Vault` and `Vault.account`, interrupted at each request, with a storage that throws
 * from each write on, and with a second call beside it. No secret takes effect that the person has not seen,
 * none that they hold stops working unless a call said so, and one intent costs one guess.
 */
import './fast-signatures.ts';
import { describe, expect, it } from 'vitest';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { HoldfastError, Vault } from '../../src/client/index.ts';
import { AccountManager } from '../../src/client/vault/account-manager.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { sample } from '../sweep.ts';
import { type Fault, PIN } from './device.ts';
import { CASES, type Case, opens, Person } from './vault-cases.ts';

async function begin({ isNew, before }: Case): Promise<[Person, Vault]> {
  const person = new Person();
  person.other = await person.fleet.connect('alice');
  const vault = await person.device.connect();
  if (!isNew) await vault.store(PIN, person.key);
  await before?.(vault, person);
  return [person, vault];
}

/** Returns the digests of the active passcode and recovery code. */
const activeRegistrations = ({ other }: Person) =>
  Promise.all(
    [PASSCODE, RECOVERY_CODE].map(async (method) => (await clientOf(other).registration(method))?.digest),
  );

async function expectDone(one: Case, result: unknown, person: Person): Promise<void> {
  const status = await person.other.status();
  if (status.kind === 'stored') expect(status.guessesLeft).toBe(10 - (one.guesses ?? 0));
  if (!one.before) expect(await person.other.announced()).toHaveLength(one.announces ?? 0);
  await one.after(result, person);
}

/**
 * Runs a case with a fault at one step, and checks the outcome.
 * @returns the operation that was sent last; undefined if the call has fewer steps
 */
async function interrupt(one: Case, fault: Fault, step: number): Promise<string | undefined> {
  const [person, vault] = await begin(one);
  const { device } = person;
  const before = await activeRegistrations(person);
  device.fail(fault, step);
  let result = await one
    .call(vault, person, { signal: device.abort.signal })
    .catch((error: unknown) => error);
  await vault.flush();
  if (!device.isHit) return undefined;
  const last = device.sent.at(-1) ?? '';
  device.mend();
  const after = await activeRegistrations(person);
  // With a full storage the app goes on. Otherwise it may as well have been killed.
  const again = fault === 'write' ? vault : await device.connect();
  if (result instanceof Error) {
    expect(result).toBeInstanceOf(HoldfastError);
    const { code, evidence } = result as HoldfastError;
    expect(code).toBe({ write: 'device-storage', abort: 'aborted' }[fault as string] ?? 'no-quorum');
    if (before.join() !== after.join()) expect(evidence['mayBeInForce']).toBe(true);
    // Calls that only read must activate nothing.
    await again.prepare();
    if (one.method === 'addRecoveryCode') {
      const seen = person.codes.at(before[1] === after[1] ? 0 : -1) ?? '';
      if (before[1] !== after[1])
        expect(await again.status()).toMatchObject({ interruptedCode: 'took-effect' });
      opens(await again.recoverWithCode(seen), person.key);
    }
    expect(await activeRegistrations(person)).toEqual(after);
    result = await one.call(again, person, {});
  }
  await clientOf(again).push(PASSCODE);
  await expectDone(one, result, person);
  return last;
}

function methodsOf(prototype: object): readonly string[] {
  if (prototype === Object.prototype) return [];
  const own = Object.getOwnPropertyNames(prototype).filter((name) => name !== 'constructor');
  return [...own, ...methodsOf(Object.getPrototypeOf(prototype))];
}

it('the test cases cover every method of Vault and AccountManager', () => {
  const methods = [
    ...methodsOf(Vault.prototype),
    ...methodsOf(AccountManager.prototype).map((name) => `account.${name}`),
  ];
  expect(new Set(CASES.map(({ method }) => method))).toEqual(new Set(methods));
});

const FAULTS: Fault[] = ['reply', 'write', 'request', 'abort'];
/** Consecutive status requests differ only in their slot, so a short run tries every eighth. */
const STATUS_STRIDE = sample([8], [1]).at(-1) ?? 1;

describe.each(CASES.map((one) => [`${one.method} ${one.about ?? ''}`, one] as const))('%s', (_, one) => {
  it.each(one.isCentral ? FAULTS : sample(FAULTS.slice(0, 2), FAULTS.slice(2)))(
    'survives a fault at each step: %s',
    { timeout: 600_000 },
    async (fault) => {
      for (let step = 0, statuses = 0; ; step += statuses > 3 && fault !== 'write' ? STATUS_STRIDE : 1) {
        const last = await interrupt(one, fault, step).catch((cause: unknown) => {
          throw new Error(`at step ${step}`, { cause });
        });
        if (last === undefined) break;
        statuses = last === 'status' ? statuses + 1 : 0;
      }
    },
  );

  it('takes effect once if it is called twice at the same time, even through a second connection', async () => {
    const [person, vault] = await begin(one);
    const second = await person.device.connect();
    const [first, twin] = await Promise.allSettled(
      [vault, second].map((which) => one.call(which, person, {})),
    );
    expect(first).toMatchObject({ status: 'fulfilled' });
    expect(twin).toMatchObject(one.isNew ? { reason: { code: 'not-allowed' } } : { status: 'fulfilled' });
    await vault.flush();
    await second.flush();
    await expectDone(one, first?.status === 'fulfilled' && first.value, person);
  });
});
