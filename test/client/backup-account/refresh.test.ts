/** Tests when a `BackupAccount` asks the fleet, at what cost, and what it shows when a part fails. */
import './world.ts';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type AccountState, generateKey, memoryTexts, openBackupAccount } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { MemoryNode } from '../../../src/client/platforms/testing/node.ts';
import { type Phone, USER } from './phone.ts';
import { DAY_MS, kindsOf, World } from './world.ts';

async function turnedOn() {
  const world = new World();
  const [phone, other] = world.phones;
  await phone.account.turnOn({ passcode: world.newPasscode() });
  await phone.account.addMethod(world.choose('recovery-code') as never);
  return { world, phone, other, memory: world.fleet.memory };
}

async function requestsOf(phone: Phone, call: 'refresh' | 'prepareBackup'): Promise<number> {
  phone.restart();
  phone.requests = 0;
  await phone.account[call]();
  return phone.requests;
}

test('refresh takes one request for an unchanged account, and three while a change is pending', async () => {
  const { world, phone, other } = await turnedOn();
  const pasts = [
    async () => undefined,
    async () => (await world.stranger()).startOver(),
    () => phone.account.cancelPendingChanges(),
    () => other.account.unlock({ passcode: 'a wrong passcode' }),
    () => phone.account.reportLostDevice(world.newPasscode()),
    () => phone.account.addMethod({ passkeyName: 'blue' }),
    () => phone.account.turnOff({ accept: ['backups'] }),
  ];
  for (const past of pasts) {
    await past();
    await phone.account.refresh();
    const isPending = kindsOf(phone.account.state).includes('pending-change');
    expect(await requestsOf(phone, 'refresh')).toBe(isPending ? 3 : 1);
    expect(await requestsOf(phone, 'prepareBackup')).toBe(0);
  }
});

test('health takes two requests while the passcode works, and agrees with the state and the overview', async () => {
  const { world, phone, other } = await turnedOn();
  const key = await phone.account.exportKey();
  const vault = await phone.account.vault();
  await other.account.unlock({ passcode: 'a wrong passcode' });
  const before = phone.requests;
  const { access } = await vault.account.health(key);
  expect(phone.requests - before).toBe(2);
  expect(access).toMatchObject({ guesses: { guessesLeft: (await phone.account.refresh()).guessesLeft } });

  await (await world.stranger()).startOver();
  const { waiting, events } = await vault.account.health(key);
  expect(waiting).toHaveLength(2);
  expect(await phone.account.overview()).toMatchObject({ waiting, events: { length: events.length } });

  while ((await other.account.unlock({ passcode: `wrong ${generateKey()}` })).kind !== 'locked')
    world.fleet.memory.advance(DAY_MS);
  const spare = { kind: 'recovery-code' };
  expect((await vault.account.health(key)).access).toMatchObject({ kind: 'locked', spare });
  expect((await phone.account.refresh()).methods).toMatchObject([spare]);
  expect((await vault.account.health(generateKey())).access).toEqual({ kind: 'replaced' });
});

test('refresh gets the status of an unchanged account from only a quorum of nodes, and later only polls', async () => {
  const { phone } = await turnedOn();
  const handle = vi.spyOn(MemoryNode.prototype, 'handle');
  onTestFinished(() => handle.mockRestore());
  await phone.account.refresh();
  await phone.account.refresh();
  const polls = ['poll', 'poll', 'poll'];
  expect(handle.mock.calls.map(([{ op }]) => op)).toEqual([...polls, 'status', 'status', ...polls]);
});

/** Leaves a change only at one node, as if another had missed it and the third one lied. */
async function knownOnlyTo(honest: number, world: World, change: () => Promise<unknown>): Promise<void> {
  const forgetful = [0, 1, 2].filter((node) => node !== honest).map((node) => world.fleet.checkpoint(node));
  await change();
  for (const forget of forgetful) forget();
}

test.for([0, 1, 2])('refresh detects a reset that only node %i reports', async (honest) => {
  const { world, phone } = await turnedOn();
  await phone.account.refresh();
  await knownOnlyTo(honest, world, async () => (await world.stranger()).startOver());
  await phone.account.refresh();
  expect((await phone.account.prepareBackup()).urgentAlerts).toMatchObject([
    { kind: 'pending-change', methods: ['passcode'] },
    { kind: 'pending-change', methods: ['recovery-code'] },
  ]);
});

test.for([0, 1, 2])(
  'a refresh reads all slots after a rotation that only node %i reports',
  async (honest) => {
    const { world, phone, other } = await turnedOn();
    await other.account.unlock({ passcode: world.passcodes[0] as string });
    await phone.account.refresh();
    await knownOnlyTo(honest, world, () => other.account.reportLostDevice(world.newPasscode()));
    expect(await requestsOf(phone, 'refresh')).toBeGreaterThan(3);
  },
);

test.for([0, 0.4, 1, 1.9])(
  'a daily backup reports a reset that is requested on day %s, with four days left to cancel it',
  async (day) => {
    const { world, phone, memory } = await turnedOn();
    let hours = 0;
    for (; hours < 24 * 7; hours += 1) {
      if (hours === Math.round(24 * day)) await (await world.stranger()).startOver();
      memory.advance(3_600_000);
      if (hours % 24 !== 22) continue;
      phone.restart();
      const { key, urgentAlerts } = await phone.account.prepareBackup();
      expect(key).toBeDefined();
      const [alert] = urgentAlerts;
      if (alert?.kind !== 'pending-change') continue;
      return expect(alert.effectiveAtMs - memory.nowMs).toBeGreaterThanOrEqual(4 * DAY_MS);
    }
    expect.fail('no alert');
  },
);

test('a refresh is due after a failed or interrupted one, and after the profile has changed', async () => {
  const { world, phone } = await turnedOn();
  await phone.account.refresh();
  phone.break('offline');
  await phone.account.refresh();
  expect(await requestsOf(phone, 'prepareBackup')).toBe(1);
  await phone.call((account) => account.refresh(), { kind: 'kill', at: 1 });
  expect(await requestsOf(phone, 'prepareBackup')).toBe(1);
  world.fleet.cause({ event: 'new fleet' });
  expect(await requestsOf(phone, 'prepareBackup')).toBeGreaterThan(3);
  expect((await (await world.stranger()).account.planMove()).unmoved).toEqual([]);
});

test('a refresh is due when the clock was set back, even to a time after the last refresh', async () => {
  const fleet = new MemoryFleet();
  let aheadMs = 0;
  const account = fleet.openBackupAccount(USER, { clock: () => fleet.nowMs + aheadMs });
  await account.turnOn({ passcode: '83120465' });
  const { checkedAtMs } = account.state;
  aheadMs = DAY_MS;
  expect((await account.refreshIfDue()).checkedAtMs).toBe(checkedAtMs);
  fleet.advance(1000);
  aheadMs = 0;
  expect((await account.refreshIfDue()).checkedAtMs).toBe(fleet.nowMs);
});

test('while offline, the account shows its last known state and how old that is, and backups continue', async () => {
  const { phone, memory } = await turnedOn();
  const { checkedAtMs, methods } = phone.account.state;
  memory.advance(3 * DAY_MS);
  phone.restart();
  phone.break('offline');
  expect((await phone.account.prepareBackup()).key).toBeDefined();
  expect(phone.account.state).toMatchObject({
    screen: 'on',
    checkedAtMs,
    methods,
    problem: { code: 'no-quorum' },
  });
});

test('an outage, an unknown fleet or an unreadable key store never shows the screen "off"', async () => {
  const world = new World();
  const [phone, other] = world.phones;
  expect((await phone.account.refresh()).screen).toBe('off');
  for (const part of ['offline', 'key store'] as const) {
    phone.break(part);
    expect((await phone.account.refresh()).screen).toBe('unavailable');
    expect((await phone.account.turnOn({ passcode: '83120465' })).kind).toBe('unavailable');
    phone.repair();
  }
  await other.account.turnOn({ passcode: '83120465' });
  world.fleet.cause({ event: 'new fleet' });
  other.restart();
  await other.account.refresh();
  expect(await phone.account.refresh()).toMatchObject({
    screen: 'unavailable',
    problem: { code: 'unreachable' },
  });
});

test('a moved account does not show the screen "off" while its new fleet is down', async () => {
  const { world, phone, other, memory } = await turnedOn();
  world.fleet.cause({ event: 'new fleet' });
  other.restart();
  await other.account.vault();
  phone.restart();
  await phone.account.refresh();
  memory.stop(1, 2);
  expect((await other.account.refresh()).screen).toBe('unavailable');
});

test('the move to a new fleet does not hide a pending reset', async () => {
  const { world, phone } = await turnedOn();
  await (await world.stranger()).startOver();
  world.fleet.cause({ event: 'new fleet' });
  phone.restart();
  expect(kindsOf(await phone.account.refresh())).toEqual(['pending-change', 'fleet-retiring']);
  await phone.account.cancelPendingChanges();
  expect(kindsOf(phone.account.state)).toEqual(['left-software-fleet']);
});

test('with an unreadable key store the owner still sees a reset, and cancels it by unlocking', async () => {
  const { world, phone } = await turnedOn();
  const thief = await world.stranger();
  await thief.startOver();
  phone.break('key store');
  expect((await phone.account.refresh()).alerts).toMatchObject([
    { kind: 'pending-change', actions: ['unlock'] },
  ]);
  expect(await phone.account.unlock({ passcode: world.passcodes[0] as string })).toMatchObject({
    code: 'device-storage',
  });
  expect(await thief.announced()).toEqual([]);
});

test('a full disk does not hide that the key was replaced', async () => {
  const { world, phone, other } = await turnedOn();
  await other.account.unlock({ passcode: world.passcodes[0] as string });
  await other.account.reportLostDevice(world.newPasscode());
  phone.break('disk full');
  await phone.account.refresh();
  expect(await phone.account.prepareBackup()).toMatchObject({
    key: undefined,
    urgentAlerts: [{ kind: 'key-replaced' }],
  });
});

test.for(['', '{', 'null', '{"version":1,"keys":[{"key":"KEY"}]}', '{"version":2}'])(
  'a key store that holds %j is not overwritten until the person signs out',
  async (text) => {
    const key = generateKey();
    const writes: string[] = [];
    const keyStore = {
      getItem: () => writes.at(-1) ?? text.replace('KEY', key),
      setItem: (_: string, value: string) => writes.push(value),
    };
    const fleet = new MemoryFleet();
    const account = fleet.openBackupAccount(USER, { keyStore });
    expect((await account.turnOn({ passcode: '83120465' })).kind).toBe('unavailable');
    expect(account.state.screen).toBe('unavailable');
    expect(JSON.stringify(account.state)).not.toContain(key);
    expect((await account.signOut()).kind).toBe('confirm');
    expect(writes).toEqual([]);
    await account.signOut({ accept: ['keys-on-device'] });
    expect((await fleet.openBackupAccount(USER, { keyStore }).refresh()).screen).toBe('off');
  },
);

test('a subscriber gets the saved state at once, and updated states as time passes', async () => {
  const fleet = new MemoryFleet({ guessDelaysMs: [30_000] });
  const stores = { storage: memoryTexts(), keyStore: memoryTexts() };
  await fleet.openBackupAccount(USER, stores).turnOn({ passcode: '83120465' });
  const guesser = fleet.openBackupAccount(USER);
  await guesser.unlock({ passcode: '00000001' });
  expect(await guesser.unlock({ passcode: '83120465' })).toMatchObject({
    kind: 'wait',
    untilMs: guesser.state.retryAtMs,
  });
  await guesser.requestReset();

  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const pass = async (ms: number, isSo: () => void) => {
    fleet.advance(ms);
    await vi.advanceTimersByTimeAsync(60_000);
    await vi.waitFor(isSo, { timeout: 60_000 });
  };
  const account = fleet.openBackupAccount(USER, stores);
  const seen: AccountState[] = [];
  const ends = [account.subscribe((state) => seen.push(state)), guesser.subscribe(() => undefined)];
  await pass(0, () => expect(seen.map(({ screen }) => screen)).toEqual(['loading', 'on']));
  await pass(30_000, () => expect(guesser.state.retryAtMs).toBeUndefined());
  await pass(2 * DAY_MS, () => expect(seen.at(-1)?.alerts[0]?.kind).toBe('pending-change'));
  await pass(5 * DAY_MS, () => expect(guesser.state.screen).toBe('reset-ready'));
  await Promise.all([account.refresh(), guesser.refresh()]);
  for (const end of ends) end();
  expect(vi.getTimerCount()).toBe(0);
});

test('an outdated screen "off" is not shown while the fleet is asked again', async () => {
  const fleet = new MemoryFleet();
  const stores = { storage: memoryTexts(), keyStore: memoryTexts() };
  await fleet.openBackupAccount(USER, stores).refresh();
  await fleet.openBackupAccount(USER).turnOn({ passcode: '83120465' });
  fleet.advance(3 * DAY_MS);
  const account = fleet.openBackupAccount(USER, stores);
  const screens = new Set<string>();
  const end = account.subscribe(({ screen }) => screens.add(screen));
  await account.refreshIfDue();
  end();
  expect([...screens]).toEqual(['loading', 'needs-unlock']);
});

test('a configuration mistake throws an error that names its cause', async () => {
  const fleet = new MemoryFleet();
  const options = fleet.optionsFor(USER);
  expect(() => openBackupAccount(options as never)).toThrow(/userId/);
  await expect(openBackupAccount({ ...options, userId: USER }).refresh()).rejects.toThrow(/keyStore/);
  await expect(fleet.openBackupAccount(USER, { profile: {} }).refresh()).rejects.toThrow(/tenant/);
  const account = fleet.openBackupAccount(USER);
  await expect(account.turnOn('83120465' as never)).rejects.toThrow(/{ passcode }/);
  await expect(account.unlock({ passcode: 83120465 } as never)).rejects.toThrow(/{ passcode }/);
  await expect(account.turnOn({ passkeyName: 'blue' })).rejects.toThrow(/"passkeys"/);

  let person = USER;
  const switching = fleet.openBackupAccount(USER, {
    login: (request) => fleet.optionsFor(person).login(request),
  });
  await switching.turnOn({ passcode: '83120465' });
  person = 'erik';
  fleet.advance(3 * DAY_MS);
  await expect(switching.prepareBackup()).rejects.toThrow(/another person/);
});

test('an aborted refresh does not show an outdated screen "off"', async () => {
  const fleet = new MemoryFleet();
  const stores = { storage: memoryTexts(), keyStore: memoryTexts() };
  await fleet.openBackupAccount(USER, stores).refresh();
  const timeout = new AbortController();
  const fetch = () => new Promise<never>(() => timeout.abort());
  const account = fleet.openBackupAccount(USER, { ...stores, fetch });
  await expect(account.refresh({ signal: timeout.signal })).rejects.toMatchObject({ code: 'aborted' });
  expect(account.state.screen).toBe('loading');
});

test.for([null, '{'])(
  'prepareBackup raises an urgent alert if the key store has only %j left',
  async (text) => {
    const { phone, memory } = await turnedOn();
    await phone.account.prepareBackup();
    const keyStore = { getItem: () => text, setItem: () => undefined };
    const account = memory.openBackupAccount(USER, {
      userId: phone.userId,
      storage: phone.storage,
      keyStore,
    });
    expect(await account.prepareBackup()).toMatchObject({
      key: undefined,
      urgentAlerts: [{ kind: 'key-missing' }],
    });
  },
);

test('a key store that cannot be written does not keep the owner from cancelling a reset', async () => {
  const { world, phone, other, memory } = await turnedOn();
  await other.account.unlock({ passcode: world.passcodes[0] as string });
  await other.account.reportLostDevice(world.newPasscode());
  const keyStore = { getItem: phone.keyStore.getItem, setItem: () => Promise.reject(new Error('read-only')) };
  const account = memory.openBackupAccount(USER, { userId: phone.userId, keyStore });
  const thief = await world.stranger();
  for (const method of [
    { key: String(await other.account.exportKey()) },
    { passcode: world.passcodes[0] as string },
  ]) {
    await thief.startOver();
    expect(await account.unlock(method)).toMatchObject({ kind: 'unavailable', code: 'device-storage' });
    expect(await thief.announced()).toEqual([]);
  }
});

test('a key store that keeps failing raises an alert after three days without a backup', async () => {
  const { phone, memory } = await turnedOn();
  await phone.account.prepareBackup();
  phone.break('key store');
  expect(await phone.account.prepareBackup()).toEqual({ key: undefined, urgentAlerts: [] });
  memory.advance(4 * DAY_MS);
  expect((await phone.account.prepareBackup()).urgentAlerts).toMatchObject([{ kind: 'key-missing' }]);
});
