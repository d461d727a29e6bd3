/**
 * Tests how a backend deletes an account by a handle. vault-faults.test.ts interrupts these calls at every
 * step.
 */
import './fast-crypto.ts';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { Coordinator } from '../../src/client/platforms/testing/coordinator.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { ownerOf } from '../../src/protocol/device/open-secret.ts';
import { runs } from '../sweep.ts';
import { DAY_MS, Device, NEW_PIN, PIN } from './device.ts';
import { replaceKey } from './replace-key.ts';
import { secret } from './rotation/account.ts';
import { watchNodes } from './watch-nodes.ts';

const WEEK_MS = 7 * DAY_MS;
const key = generateKey();

/** Creates an account, and announces its deletion. Each call of the backend comes from a new process. */
async function announced(prepare?: (phone: Vault, fleet: MemoryFleet) => Promise<unknown>) {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, key);
  await phone.addRecoveryCode(key);
  await prepare?.(phone, fleet);
  const backend = async () => (await fleet.connect('dana')).account;
  const announce = async (id = '1') => (await backend()).announceDeletion(id);
  const first = await announce();
  if (first.kind !== 'waiting') throw new Error(`expected a wait, and got ${first.kind}`);
  const finish = async (handle = first.handle) => (await (await backend()).finishDeletion(handle)).kind;
  return { fleet, phone, first, announce, finish };
}

const kindsIn = async (vault: Vault) => (await vault.account.methods()).map(({ method }) => method.kind);

test('finishDeletion waits, deletes everything in all fleets, and never touches a later key', async () => {
  const { fleet, first, announce, finish } = await announced(async (phone, replaced) => {
    await phone.setSecret(key, 'seed', Uint8Array.of(1));
    replaced.replace();
  });
  expect(first.secondsLeft).toBe(WEEK_MS / 1000);
  fleet.advance(WEEK_MS - 1000);
  expect(await announce()).toEqual({ ...first, secondsLeft: 1 });
  const phone = await fleet.connect('dana');
  expect([await finish(), (await phone.announced()).length]).toEqual(['waiting', 3]);
  fleet.advance(1000);
  expect(await Promise.all([finish(), finish()])).toEqual(['done', 'done']);
  expect([await kindsIn(phone), await announce('2')]).toEqual([[], { kind: 'nothing' }]);

  const newPhone = await fleet.connect('dana');
  await newPhone.store(NEW_PIN, generateKey());
  expect([await finish(), await newPhone.announced()]).toEqual(['changed', []]);
});

test.for([
  ['lost', RECOVERY_CODE],
  ['lost', PASSCODE],
  ['rolled back', RECOVERY_CODE],
  ['rolled back', PASSCODE],
] as const)('the owner sees and cancels the deletion even if a record is %s: %o', async ([fate, method]) => {
  const nodes = watchNodes();
  const isPasscode = method === PASSCODE;
  let code = '';
  const { fleet, finish } = await announced(async (phone) => {
    const slot = clientOf(phone).slot(method);
    const earlier = new Map(nodes().map((node) => [node, node.records.get(slot)!]));
    await phone.store(PIN, key);
    code = await phone.addRecoveryCode(key);
    for (const [{ records }, record] of earlier)
      if (fate === 'lost') records.delete(slot);
      else records.set(slot, record);
  });
  const tablet = await fleet.connect('dana');
  expect(await tablet.announced()).toHaveLength(2);
  expect(await tablet.cancel(key)).toBe(2);
  fleet.advance(365 * DAY_MS);
  expect(await finish()).toBe('cancelled');
  expect((await (isPasscode ? tablet.recoverWithCode(code) : tablet.recover(PIN))).kind).toBe('opened');
});

test.for([
  ['lost at one node while another is down', PASSCODE],
  ['lost at one node while another is down', RECOVERY_CODE],
  ['back at an earlier removal', RECOVERY_CODE],
] as const)('the owner can cancel the deletion even if a record is %s: %o', async ([fate, method]) => {
  const nodes = watchNodes();
  const { fleet, finish } = await announced(async (phone) => {
    if (fate !== 'back at an earlier removal') return;
    await phone.account.delete({ owners: [ownerOf(secret(key))], keepPasscode: true });
    const slot = clientOf(phone).slot(method);
    const earlier = new Map(nodes().map((node) => [node, node.records.get(slot)!]));
    await phone.addRecoveryCode(key);
    for (const [{ records }, record] of earlier) records.set(slot, record);
  });
  const tablet = await fleet.connect('dana');
  if (fate !== 'back at an earlier removal') {
    nodes()[0]!.records.delete(clientOf(tablet).slot(method));
    fleet.stop(3);
  }
  expect(await tablet.cancel(key)).toBe(2);
  fleet.start(3);
  fleet.advance(365 * DAY_MS);
  expect(await finish()).toBe('cancelled');
});

test("the owner can cancel a deletion even if the nodes' records were rolled back to before the last recoveries", async () => {
  const nodes = watchNodes();
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana', { policy: { guesses: 3 } });
  await phone.store(PIN, key);
  const slot = clientOf(phone).slot(PASSCODE);
  const earlier = new Map(nodes().map((node) => [node, node.records.get(slot)!]));
  for (let i = 0; i < 3; i++) await phone.recover(PIN);
  for (const [{ records }, record] of earlier) records.set(slot, record);
  const tablet = await fleet.connect('dana');
  await tablet.account.announceDeletion('1');
  expect((await clientOf(tablet).status(PASSCODE)).lost).toBe(true);
  expect(await tablet.cancel(key)).toBe(1);
});

test("announced() lists a deletion even if no reachable coordinator has the method's record", async () => {
  const nodes = watchNodes();
  const { fleet, phone } = await announced();
  const { id, records } = nodes()[0]!;
  records.delete(clientOf(phone).slot(RECOVERY_CODE));
  const { fetch } = fleet.optionsFor('dana');
  const tablet = await fleet.connect('dana', {
    fetch: (url, init) =>
      url.includes(id.slice(0, 16)) ? fetch(url, init) : Promise.reject(new TypeError('offline')),
  });
  expect(await tablet.announced()).toHaveLength(2);
});

test("cancel throws record-lost if the key's only records are lost", async () => {
  const nodes = watchNodes();
  const { fleet } = await announced(async (vault) => {
    const client = clientOf(vault);
    for (const { records } of nodes())
      for (const method of [PASSCODE, RECOVERY_CODE]) records.delete(client.slot(method));
  });
  await expect((await fleet.connect('dana')).cancel(key)).rejects.toMatchObject({ code: 'record-lost' });
});

test('cancelling the deletion of one method stops the whole deletion, even if it is announced again', async () => {
  const { fleet, phone, announce, finish } = await announced();
  const change = (await phone.announced()).find(({ method }) => method.kind === 'passcode')!;
  const registration = (await phone.account.registration(PASSCODE))!;
  const owner = ownerOf(new Secret(Uint8Array.from(Buffer.from(key, 'hex'))));
  fleet.stop(3);
  await clientOf(phone).cancel(PASSCODE, change, { registration, owner });
  fleet.start(3);
  fleet.stop(1);
  fleet.advance(WEEK_MS);
  expect([await finish(), (await announce()).kind]).toEqual(['cancelled', 'cancelled']);
  expect(await clientOf(phone).holds(RECOVERY_CODE)).toBe('registration');
  expect((await announce('2')).kind).toBe('waiting');
});

test('finishDeletion announces nothing new, and refuses a damaged handle or that of another account', async () => {
  const { fleet, phone, first, announce, finish } = await announced();
  const [prefix, json] = first.handle.split('.');
  const unknown = Buffer.from(json!, 'base64url').toString().replace('"requestId":"1"', '"requestId":"2"');
  expect(await finish(`${prefix}.${Buffer.from(unknown).toString('base64url')}`)).toBe('changed');
  expect(await phone.announced()).toHaveLength(2);
  for (const handle of ['', first.handle.slice(0, -4), `${prefix}.e30`])
    await expect(finish(handle)).rejects.toMatchObject({ code: 'malformed' });
  await expect(announce('')).rejects.toMatchObject({ code: 'malformed' });
  const { account } = await fleet.connect('erin');
  await expect(account.finishDeletion(first.handle)).rejects.toThrow('belongs to another account');
  expect(await account.announceDeletion('1')).toEqual({ kind: 'nothing' });
  const elsewhere = await new MemoryFleet().connect('dana');
  expect(await elsewhere.account.finishDeletion(first.handle)).toEqual({ kind: 'changed' });
});

test('finishDeletion deletes an account with two keys, after a wait for each', async () => {
  const { fleet, phone, finish } = await announced((own) => replaceKey(own, NEW_PIN, generateKey(), key));
  const kinds: string[] = [];
  for (const _ of [1, 2]) {
    fleet.advance(WEEK_MS);
    kinds.push(await finish());
  }
  expect([kinds, await kindsIn(phone)]).toEqual([['waiting', 'done'], []]);
});

/**
 * Returns a device that gets the votes for its change, but cannot activate it until `isInterrupted` is false.
 */
async function interruptBeforeActivation(
  fleet: MemoryFleet,
): Promise<{ vault: Vault; isInterrupted: boolean }> {
  const { fetch } = fleet.optionsFor('dana');
  const device: { vault: Vault; isInterrupted: boolean } = {
    isInterrupted: true,
    vault: await fleet.connect('dana', {
      fetch: (url, init) =>
        device.isInterrupted && url.endsWith('activate')
          ? Promise.reject(new TypeError('offline'))
          : fetch(url, init),
    }),
  };
  return device;
}

test('if another change takes effect during the wait, announcing the deletion again restarts the full wait', async () => {
  let laptop!: Awaited<ReturnType<typeof interruptBeforeActivation>>;
  const { fleet, announce, finish } = await announced(async (_, own) => {
    laptop = await interruptBeforeActivation(own);
    await expect(laptop.vault.store(NEW_PIN, key)).rejects.toMatchObject({ code: 'no-quorum' });
  });
  fleet.advance(WEEK_MS - 1000);
  laptop.isInterrupted = false;
  await laptop.vault.account.resume();
  expect(await finish()).toBe('changed');
  fleet.advance(1000);
  expect(await announce()).toMatchObject({ kind: 'waiting', secondsLeft: WEEK_MS / 1000 });
  expect([await finish(), await kindsIn(laptop.vault)]).toEqual(['changed', ['passcode', 'recovery-code']]);
});

test('finishDeletion reports changed and deletes nothing if the owner has only begun a change', async () => {
  const { fleet, phone, finish } = await announced();
  const { vault } = await interruptBeforeActivation(fleet);
  await expect(vault.store(NEW_PIN, key)).rejects.toMatchObject({ code: 'no-quorum' });
  fleet.advance(WEEK_MS);
  expect([await finish(), await kindsIn(phone)]).toEqual(['changed', ['passcode', 'recovery-code']]);
});

test('finishDeletion deletes no method before the longest wait is over, even if that is in another fleet', async () => {
  const fleet = new MemoryFleet();
  const old = await fleet.connect('dana');
  await old.store(PIN, key);
  fleet.replace();
  const { fetch } = fleet.optionsFor('dana');
  const isOld = (url: string): boolean => old.fleet.nodes.some(({ id }) => url.includes(id.slice(0, 16)));
  const phone = await fleet.connect('dana', {
    policy: { coolingOffSeconds: DAY_MS / 1000 },
    fetch: (url, init) =>
      isOld(url) && url.endsWith('register') ? Promise.reject(new TypeError('offline')) : fetch(url, init),
  });
  await expect(phone.move(key)).rejects.toMatchObject({ code: 'no-quorum' });
  await phone.store(NEW_PIN, key);
  await phone.setSecret(key, 'seed', Uint8Array.of(1));
  const { account } = await fleet.connect('dana');
  const { handle } = Object(await account.announceDeletion('1'));
  fleet.advance(DAY_MS);
  expect((await account.finishDeletion(handle)).kind).toBe('waiting');
  expect(await phone.announced()).toHaveLength(3);
  fleet.advance(WEEK_MS - DAY_MS);
  expect((await account.finishDeletion(handle)).kind).toBe('done');
});

test('finishDeletion does not report done while only one node has the last tombstone', async () => {
  const catchUp = vi.spyOn(Coordinator.prototype, 'catchUp').mockReturnValue();
  onTestFinished(() => catchUp.mockRestore());
  const { fleet, phone, first } = await announced();
  fleet.advance(WEEK_MS);
  const { fetch } = fleet.optionsFor('dana');
  let activations = 0;
  let onlyNode: string | undefined;
  const { account } = await fleet.connect('dana', {
    fetch: async (url, init) => {
      const { host } = new URL(url);
      // Allow only this node, because the others would not show that tombstone.
      if (onlyNode !== undefined && host !== onlyNode) throw new TypeError('offline');
      if (url.endsWith('activate') && ++activations === 2) fleet.stop(2, 3);
      const response = await fetch(url, init);
      if (activations >= 2) onlyNode = host;
      return response;
    },
  });
  await expect(account.finishDeletion(first.handle)).rejects.toMatchObject({ code: 'no-quorum' });
  fleet.start(2);
  expect(await account.finishDeletion(first.handle)).toEqual({ kind: 'done' });
  const { reports } = await clientOf(phone).status(PASSCODE);
  expect(reports.map(({ generation }) => generation)).toEqual([2, 2]);
});

const ACTS = {
  waiting: (phone: Vault) => phone.recover(PIN),
  cancelled: (phone: Vault) => phone.cancel(key),
  'changed passcode': (phone: Vault) => phone.store(NEW_PIN, key),
  'changed secrets': (phone: Vault) => phone.setSecret(key, 'seed', Uint8Array.of(1)),
  'changed all': (phone: Vault) => phone.delete(key),
};

test('finishDeletion deletes only an untouched account, whatever the owner does and wherever it is interrupted', async () => {
  const names = Object.keys(ACTS) as (keyof typeof ACTS)[];
  const interruptions = fc.tuple(fc.constantFrom('request', 'reply'), fc.nat(24));
  const invariant = fc.property(fc.constantFrom(...names), interruptions, async (act, [fault, after]) => {
    const { fleet, phone, first, finish } = await announced();
    await ACTS[act](phone);
    const before = await kindsIn(phone);
    fleet.advance(WEEK_MS);
    const device = new Device(fleet, 'dana');
    const { account } = await device.connect();
    device.fail(fault, after);
    await account.finishDeletion(first.handle).catch((error) => expect(error.code).toBe('no-quorum'));
    const expected = act === 'waiting' ? ['done', []] : [act.split(' ')[0], before];
    expect([await finish(), await kindsIn(phone)]).toEqual(expected);
  });
  const examples = names.map((name): [typeof name, ['reply', number]] => [name, ['reply', 15]]);
  await fc.assert(invariant, { seed: 98, examples, numRuns: runs(7, 200) });
});
