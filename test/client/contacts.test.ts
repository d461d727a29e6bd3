/**
 * Tests recovery contacts, with the fleet in memory. test/protocol/quorum/contacts.test.ts has the members'
 * rules.
 */
import './fast-crypto.ts';
import { expect, it } from 'vitest';
import { CONTACTS } from '#protocol/registration';
import { type ContactRules, generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { refused } from '../refusal.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';

const WEEK_MS = 7 * DAY_MS;

async function withContacts(names: readonly string[], rules: ContactRules = {}) {
  const [fleet, key, codes] = [new MemoryFleet(), generateKey(), [] as string[]];
  const [owner, asker] = [await fleet.connect('alice'), await fleet.connect('alice')];
  await owner.store(PIN, key);
  const show = (code: string) => codes.push(code);
  for (const name of names) await owner.addContact(key, name, { show, ...(name === names.at(-1) && rules) });
  const [bob = '', eve = '', max = ''] = codes;
  return { fleet, key, owner, asker, show, bob, eve, max };
}

it('two of three contacts recover the key after the waiting time, on the device that requested it', async () => {
  const { fleet, key, owner, asker, bob, eve, max } = await withContacts(['Bob', 'Eve', 'Max'], {
    needed: 2,
  });
  expect(await owner.contacts(key)).toEqual({
    names: ['Bob', 'Eve', 'Max'],
    needed: 2,
    waitSeconds: WEEK_MS / 1000,
  });
  expect(await asker.recoverWithContacts([bob, bob])).toEqual({ kind: 'too-few', accepted: 1, needed: 2 });
  await expect(asker.recoverWithContacts([bob.slice(1)])).rejects.toEqual(refused('malformed'));
  expect(await owner.announced()).toEqual([]);
  expect(await asker.recoverWithContacts([bob, `https://example.org/#contact/${max}`])).toEqual({
    kind: 'waiting',
    waitMs: WEEK_MS,
  });
  expect(await owner.announced()).toMatchObject([{ method: CONTACTS }]);
  fleet.advance(WEEK_MS - 1000);
  expect(await asker.recoverWithContacts([bob, eve])).toEqual({ kind: 'waiting', waitMs: 1000 });
  fleet.advance(1000);
  expect(await (await fleet.connect('alice')).recoverWithContacts([bob, eve])).toEqual({
    kind: 'waiting',
    waitMs: WEEK_MS,
  });
  expect(await (await fleet.connect('mallory')).recoverWithContacts([bob, eve])).toEqual({ kind: 'nothing' });
  for (const _ of ['once', 'again'])
    expect(await asker.recoverWithContacts([eve, max])).toMatchObject({ key });
  await asker.store(NEW_PIN, key);
  expect(await owner.announced()).toEqual([]);
  expect(await asker.recoverWithContacts([eve, max])).toEqual({ kind: 'waiting', waitMs: WEEK_MS });
});

it('a cancelled recovery stays cancelled after the waiting time, even at a node that was down', async () => {
  const { fleet, key, owner, asker, bob } = await withContacts(['Bob']);
  await asker.recoverWithContacts([bob]);
  fleet.advance(WEEK_MS);
  fleet.stop(1);
  await expect(owner.cancel(generateKey())).rejects.toEqual(refused('not-allowed'));
  expect(await owner.cancel(key)).toBe(1);
  fleet.start(1);
  fleet.stop(2);
  expect(await asker.recoverWithContacts([bob])).toEqual({ kind: 'cancelled' });
  expect(await asker.recoverWithContacts([bob])).toEqual({ kind: 'waiting', waitMs: WEEK_MS });
});

it("removeContact voids only that contact's code, and the nodes cannot see the difference", async () => {
  const { fleet, key, owner, asker, show, bob, eve } = await withContacts(['Bob', 'Eve'], { needed: 2 });
  const seen = async () => Buffer.from((await clientOf(owner).registration(CONTACTS))?.bytes ?? []);
  const before = await seen();
  await expect(owner.removeContact(key, 'Bob')).rejects.toEqual(refused('not-allowed', '2 of 1'));
  await expect(owner.addContact(key, ' ', { show })).rejects.toEqual(refused('malformed'));
  const unknown: string[] = [];
  for (const name of ['Bob', 'Rob'])
    await owner.removeContact(key, name, { needed: 1, onUnknown: () => unknown.push(name) });
  expect(unknown).toEqual(['Rob']);
  expect([(await seen()).length, before.includes('Bob')]).toEqual([before.length, false]);
  expect(await asker.recoverWithContacts([bob])).toMatchObject({ kind: 'too-few', accepted: 0 });
  await asker.recoverWithContacts([eve]);
  fleet.advance(WEEK_MS);
  expect(await asker.recoverWithContacts([eve])).toMatchObject({ key });
});

it('addContact accepts five contacts with long names, and refuses a sixth', async () => {
  const { key, owner, show } = await withContacts([...'abcde'].map((letter) => letter.repeat(64)));
  await expect(owner.addContact(key, 'f', { show })).rejects.toEqual(refused('not-allowed', 'at most 5'));
});

it('cancel reports keyGivenOut if the contacts have already recovered the key', async () => {
  const { fleet, key, owner, asker, bob } = await withContacts(['Bob']);
  await asker.recoverWithContacts([bob]);
  fleet.advance(WEEK_MS);
  expect(await asker.recoverWithContacts([bob])).toMatchObject({ key });
  await expect(owner.cancel(key)).rejects.toMatchObject({
    code: 'stale-generation',
    message: expect.stringContaining('rotate the key'),
    evidence: { keyGivenOut: true },
  });
});

it.each(['contact', 'recovery code'])(
  'a %s that the person has abandoned blocks no later call, and never takes effect',
  async (kind) => {
    const { key, owner, asker } = await withContacts([]);
    const add = (show: (code: string) => unknown) =>
      kind === 'contact' ? owner.addContact(key, 'Dave', { show }) : owner.addRecoveryCode(key, { show });
    const use = async (code: string) =>
      (await (kind === 'contact' ? asker.recoverWithContacts([code]) : asker.recoverWithCode(code))).kind;
    const [first, second, screen] = [
      Promise.withResolvers<string>(),
      Promise.withResolvers<string>(),
      Promise.withResolvers<void>(),
    ];
    const abandoned = add((code) => {
      first.resolve(code);
      return screen.promise;
    });
    await first.promise;
    await add(second.resolve);
    screen.resolve();
    await expect(abandoned).rejects.toEqual(refused('superseded'));
    expect(await use(await first.promise)).toMatch(/too-few|wrong/);
    expect(await use(await second.promise)).toMatch(/waiting|opened/);
  },
);
