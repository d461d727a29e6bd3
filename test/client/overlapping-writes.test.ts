/**
 * Tests that no write replaces something that its caller has not seen. test/account generates such overlaps.
 */
import './fast-crypto.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { choosePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { makeEntry } from '../../src/protocol/exports/fleet.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { interruptedChange, pausedAt } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';
import { secret } from './rotation/account.ts';
import { PASSKEY } from './vault-cases.ts';

const [oldKey, key] = [generateKey(), generateKey()];
const THIRD_PIN = '74835912';

async function account() {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, oldKey);
  return { fleet, phone };
}

const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => undefined,
    ({ code, evidence }) => ({ code, mayBeInForce: evidence.mayBeInForce }),
  );
const kindsIn = async (vault: Vault) => (await vault.account.methods()).map(({ method }) => method.kind);

const NEW_KEYS = {
  replacement: async (phone: Vault) => {
    await phone.addRecoveryCode(oldKey);
    await replaceKey(phone, NEW_PIN, key, oldKey);
  },
  rotation: (phone: Vault) => phone.rotate(oldKey, NEW_PIN, { newKey: key }),
};

test.for([
  ['replacement', 'register', undefined],
  ['rotation', 'register', undefined],
  ['replacement', 'activate', true],
  ['rotation', 'activate', true],
] as const)(
  'a %s that comes before the %s request of a passcode change is not overwritten, even by resume()',
  async ([change, request, mayBeInForce]) => {
    const { fleet, phone } = await account();
    const tablet = await pausedAt(fleet, request, () => NEW_KEYS[change](phone));
    expect(await errorOf(tablet.store(THIRD_PIN, oldKey))).toEqual({
      code: 'stale-generation',
      mayBeInForce,
    });
    for (const _ of [1, 2]) {
      await tablet.account.resume();
      fleet.advance(8 * DAY_MS);
    }
    expect([await phone.checkKey(key), await phone.announced()]).toEqual(['current', []]);
  },
);

test('a passcode change fails if another one was activated before it got its votes', async () => {
  const { fleet, phone } = await account();
  // Its votes are under the earlier generation, so the nodes still vote for the tablet's.
  const laptop = await interruptedChange(fleet, (vault) => vault.store(NEW_PIN, oldKey));
  const tablet = await pausedAt(fleet, 'register', () => laptop.account.resume());
  expect(await errorOf(tablet.store(THIRD_PIN, oldKey))).toEqual({ code: 'stale-generation' });
  expect(await phone.checkPasscode(NEW_PIN, oldKey)).toBe(true);
});

test('store does not report success while another write can still overwrite it, but does when it is repeated', async () => {
  const { fleet } = await account();
  let laptop!: Vault;
  const tablet = await pausedAt(fleet, 'activate', async () => {
    laptop = await interruptedChange(fleet, (vault) => vault.store(THIRD_PIN, oldKey));
  });
  const change = () => tablet.store(NEW_PIN, oldKey);
  expect(await errorOf(change())).toEqual({ code: 'stale-generation', mayBeInForce: true });
  expect(await tablet.status()).toMatchObject({ interrupted: 'took-effect' });
  await change();
  await laptop.account.resume();
  expect(await tablet.checkPasscode(NEW_PIN, oldKey)).toBe(true);
});

test('resume drops an announced replacement once the passcode that it was to replace has changed', async () => {
  const { fleet, phone } = await account();
  const laptop = await interruptedChange(fleet, (vault) => vault.store(THIRD_PIN, oldKey));
  const tablet = await fleet.connect('dana');
  await expect(replaceKey(tablet, NEW_PIN, key)).rejects.toMatchObject({ code: 'cooling-off' });
  await laptop.account.resume();
  fleet.advance(8 * DAY_MS);
  expect(await tablet.account.resume()).toMatchObject([{ outcome: { kind: 'superseded' } }]);
  expect(await phone.checkKey(oldKey)).toBe('current');
});

test('the low-level client does a compare-and-swap only if it is passed replaces', async () => {
  const { phone } = await account();
  const replaces = (await clientOf(phone).status(PASSCODE)).registration?.digest ?? 'unused';
  await phone.store(NEW_PIN, oldKey);
  const input = await choosePasscode(THIRD_PIN, []);
  const deposit = async (options = {}) =>
    (await clientOf(phone).deposit(PASSCODE, secret(oldKey), input, options)).kind;
  expect([await deposit({ replaces }), await deposit()]).toEqual(['superseded', 'deposited']);
});

test('addRecoveryCode during a rotation never adds a recovery method for the old key', async () => {
  const { fleet, phone } = await account();
  const tablet = await pausedAt(fleet, 'register', () => NEW_KEYS.rotation(phone));
  expect(await errorOf(tablet.addRecoveryCode(oldKey))).toEqual({ code: 'not-allowed' });
  fleet.advance(8 * DAY_MS);
  expect([await tablet.account.resume(), await kindsIn(phone)]).toEqual([[], ['passcode']]);
});

test('resume drops a recovery code whose key was rotated out since', async () => {
  const { fleet, phone } = await account();
  const tablet = await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey), 'register');
  await NEW_KEYS.rotation(phone);
  expect(await tablet.account.resume()).toMatchObject([
    { method: RECOVERY_CODE, outcome: { kind: 'superseded' } },
  ]);
  expect(await phone.announced()).toEqual([]);
});

const WRITES = {
  code: (vault: Vault, own: string) => vault.addRecoveryCode(own),
  contact: (vault: Vault, own: string) => vault.addContact(own, 'Bob', { show: () => undefined }),
};

test.for(['code', 'contact'] as const)(
  'a replaced key overwrites no %s of the new key, wherever its call pauses',
  async (what) => {
    for (let skipped = 0, hasPaused = true; hasPaused; skipped += 1) {
      const { fleet, phone } = await account();
      // With this passkey, the nodes still obey the old key.
      await phone.addPasskey(oldKey, { ...PASSKEY, authenticators: new SoftwareAuthenticator() });
      hasPaused = false;
      const replace = async () => {
        await replaceKey(phone, NEW_PIN, key, oldKey);
        await WRITES[what](phone, key);
        hasPaused = true;
      };
      await errorOf(WRITES[what](await pausedAt(fleet, 'status', replace, skipped), oldKey));
      if (hasPaused) expect((await phone.residualAccess(key)).map(({ kind }) => kind)).toEqual(['passkey']);
    }
  },
);

test('two devices that add a passkey at once do not overwrite each other', async () => {
  const { fleet, phone } = await account();
  const add = (vault: Vault, name: string) =>
    vault.addPasskey(oldKey, { ...PASSKEY, name, authenticators: new SoftwareAuthenticator() });
  const tablet = await pausedAt(fleet, 'register', () => add(phone, 'phone'));
  expect(await errorOf(add(tablet, 'tablet'))).toEqual({ code: 'stale-generation' });
  await add(tablet, 'tablet');
  expect((await clientOf(phone).passkeys()).map(({ name }) => name)).toEqual(['phone', 'tablet']);
});

test('delete also deletes a recovery code that is added meanwhile, so that a new key can be stored', async () => {
  const { fleet, phone } = await account();
  const tablet = await pausedAt(fleet, 'register', () => phone.addRecoveryCode(oldKey));
  await tablet.delete(oldKey);
  expect(await kindsIn(phone)).toEqual([]);
  await phone.store(NEW_PIN, key);
});

test("delete voids the nodes' votes for an interrupted new recovery code, whose activation may still arrive", async () => {
  const { fleet, phone } = await account();
  const tablet = await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey));
  await phone.delete(oldKey);
  await clientOf(tablet).push(RECOVERY_CODE);
  expect(await kindsIn(phone)).toEqual([]);
});

test('delete stops if a passcode is stored meanwhile', async () => {
  const { fleet, phone } = await account();
  await phone.addRecoveryCode(oldKey);
  const tablet = await pausedAt(fleet, 'register', () => phone.store(NEW_PIN, oldKey));
  expect(await errorOf(tablet.delete(oldKey))).toEqual({ code: 'stale-generation', mayBeInForce: true });
  expect(await phone.recover(NEW_PIN)).toMatchObject({ key: oldKey });
});

test('a deletion with only a login deletes only what it announced', async () => {
  const { fleet, phone } = await account();
  const laptop = await interruptedChange(fleet, (vault) => vault.store(NEW_PIN, oldKey));
  const stranger = (await fleet.connect('dana')).account;
  await stranger.delete();
  await laptop.account.resume();
  fleet.advance(8 * DAY_MS);
  expect(await stranger.delete()).toMatchObject([{ secondsLeft: 7 * 86_400 }]);
  expect(await phone.checkKey(oldKey)).toBe('current');
});

const MOVES = {
  move: (vault: Vault) => vault.move(oldKey),
  rotation: (vault: Vault) => vault.rotate(oldKey, THIRD_PIN),
};

test.for([
  ['move', 'register'],
  ['move', 'activate'],
  ['rotation', 'register'],
] as const)(
  'a %s does not revive an account that is deleted before its %s request',
  async ([move, request]) => {
    const { fleet } = await account();
    fleet.replace();
    const phone = await fleet.connect('dana');
    const tablet = await pausedAt(fleet, request, () => phone.delete(oldKey));
    expect(await errorOf(MOVES[move](tablet))).toMatchObject({ code: 'stale-generation' });
    const next = await fleet.connect('dana');
    expect((await next.recover(PIN)).kind).toBe('nothing');
    await next.store(NEW_PIN, key);
  },
);

test.for(['login', 'handle'])(
  "a deletion by %s finishes only once the nodes' votes for a move to another fleet are voided",
  async (by) => {
    const { fleet } = await account();
    fleet.replace();
    const { account: backend } = await fleet.connect('dana');
    const { handle } = Object(await (by === 'handle' ? backend.announceDeletion('1') : backend.delete()));
    const secondsLeft = async () =>
      by === 'handle'
        ? Object(await backend.finishDeletion(handle)).secondsLeft
        : (await backend.delete()).find((deletion) => deletion.secondsLeft)?.secondsLeft;
    fleet.advance(8 * DAY_MS);
    const seen: unknown[] = [];
    const tablet = await pausedAt(fleet, 'activate', async () => {
      seen.push(await secondsLeft());
      fleet.advance(3_600_000);
      seen.push(await secondsLeft(), await secondsLeft());
    });
    expect(await errorOf(tablet.move(oldKey))).toBeDefined();
    expect([seen, await backend.methods()]).toEqual([[3600, undefined, undefined], []]);
    if (by === 'handle') expect(await backend.finishDeletion(handle)).toEqual({ kind: 'done' });
  },
);

test('resume does not finish an interrupted move to another fleet once the account is deleted', async () => {
  const { fleet } = await account();
  fleet.replace();
  const tablet = await fleet.connect('dana', { fleet: 'active' });
  const registration = (await tablet.account.methods())[0]!.registration;
  const saved = await interruptedChange(
    fleet,
    (vault) =>
      clientOf(vault).depositAgain(PASSCODE, registration, secret(oldKey), `copy of ${registration.digest}`),
    'register',
    { fleet: 'active' },
  );
  await tablet.delete(oldKey);
  expect(await saved.account.resume()).toMatchObject([{ outcome: { kind: 'superseded' } }]);
  expect(await kindsIn(tablet)).toEqual([]);
});

test('delete finds an account that moves to another fleet between the reads of the two fleets', async () => {
  const { fleet } = await account();
  fleet.replace();
  const mover = await fleet.connect('dana');
  const { fetch } = fleet.optionsFor('dana');
  let moving: Promise<unknown> | undefined;
  let isDeleting = false;
  const tablet = await fleet.connect('dana', {
    fleet: 'active',
    async fetch(url, init) {
      if (isDeleting && mover.fleet.nodes.some((node) => url.startsWith(node.url))) {
        moving ??= mover.move(oldKey);
        await moving;
      }
      return fetch(url, init);
    },
  });
  isDeleting = true;
  const error = await errorOf(tablet.delete(oldKey));
  expect([error?.code, await kindsIn(tablet)]).toBeOneOf([
    [undefined, []],
    ['stale-generation', ['passcode']],
  ]);
});

test('a vault that does not know the new fleet does not mistake a moved account for a deleted one', async () => {
  const { fleet, phone } = await account();
  fleet.replace();
  await (await fleet.connect('dana')).move(oldKey);
  for (const call of [
    () => phone.delete(oldKey),
    () => phone.account.delete(),
    () => phone.account.announceDeletion('1'),
  ])
    expect(await errorOf(call())).toEqual({ code: 'unreachable' });
});

test('account.remove keeps a recovery code that has meanwhile replaced the one to remove', async () => {
  const { fleet, phone } = await account();
  await phone.addRecoveryCode(oldKey);
  const [, code] = await phone.account.methods();
  const tablet = await pausedAt(fleet, 'register', () => phone.addRecoveryCode(oldKey));
  expect(await errorOf(tablet.account.remove(code!, ownerOf(secret(oldKey))))).toEqual({
    code: 'stale-generation',
  });
  expect(await kindsIn(phone)).toContain('recovery-code');
});

test('addPasskey and store never carry out a deletion that this device has announced', async () => {
  const { fleet, phone } = await account();
  const add = (name: string) =>
    phone.addPasskey(oldKey, { ...PASSKEY, name, authenticators: new SoftwareAuthenticator() });
  await add('first');
  await phone.account.delete();
  fleet.advance(8 * DAY_MS);
  await add('second');
  expect(await errorOf(phone.store(NEW_PIN, key, { replace: true }))).toEqual({ code: 'not-allowed' });
  await phone.store(NEW_PIN, oldKey, { replace: true });
  expect(await kindsIn(phone)).toEqual(['passcode', 'passkey', 'passkey']);
});

test('store reports mayBeInForce if it fails after finishing its announced replacement', async () => {
  const { fleet, phone } = await account();
  const { fetch } = fleet.optionsFor('dana');
  const abort = new AbortController();
  let isActive = false;
  const laptop = await fleet.connect('dana', {
    fetch(url, init) {
      if (isActive && url.endsWith('register')) abort.abort();
      isActive ||= url.endsWith('activate');
      return fetch(url, init);
    },
  });
  const replace = () => laptop.store(NEW_PIN, key, { replace: true, signal: abort.signal });
  await expect(replaceKey(laptop, NEW_PIN, key)).rejects.toMatchObject({ code: 'cooling-off' });
  fleet.advance(8 * DAY_MS);
  expect(await errorOf(replace())).toEqual({ code: 'aborted', mayBeInForce: true });
  expect(await phone.checkKey(key)).toBe('current');
});

test('resume does not activate a recovery code in an account that was deleted with only a login', async () => {
  const { fleet, phone } = await account();
  const tablet = await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey));
  await phone.account.delete();
  fleet.advance(7 * DAY_MS);
  await phone.account.delete();
  expect(await tablet.account.resume()).toMatchObject([{ outcome: { kind: 'superseded' } }]);
  expect(await kindsIn(phone)).toEqual([]);
});

test('delete works even if a fleet that the account passed through is no longer listed', async () => {
  const { fleet } = await account();
  for (const _ of [1, 2]) {
    fleet.replace();
    await (await fleet.connect('dana')).move(oldKey);
  }
  const profile = Object(fleet.optionsFor('dana').profile);
  const { fleets, ...entry } = JSON.parse(profile.entry);
  const { line } = makeEntry({ ...entry, fleets: [fleets[0], fleets[2]] });
  const tablet = await fleet.connect('dana', { profile: { ...profile, entry: line } });
  expect(await tablet.account.delete()).toMatchObject([{ secondsLeft: 7 * 86_400 }]);
});
