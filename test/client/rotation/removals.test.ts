/**
 * Tests that what the owner removed in a newer fleet stays removed, and that no other tombstone ends or hides
 * what an older fleet has.
 */
import '../fast-crypto.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { generateKey, type Vault } from '../../../src/client/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { NEW_PIN, PIN } from '../device.ts';
import { replaceKey } from '../replace-key.ts';
import {
  activeKinds,
  attempt,
  connectThrough,
  fullAccount,
  offline,
  plainAccount,
  type Request,
  refused,
  SEED,
  secret,
  silencing,
} from './account.ts';

const neverActivating = (slot: string) => (request: Request) =>
  request.op === 'activate' && request.kind === slot && offline();

/** Both calls close open votes before they change the passcode. */
const CLOSERS = {
  rotate: (vault: Vault, key: string) => vault.rotate(key, NEW_PIN),
  deposit: (vault: Vault, key: string) => replaceKey(vault, NEW_PIN, generateKey(), key),
};

test.each([
  ['recovery-code', 'rotate'],
  ['recovery-code', 'deposit'],
  ['passkey', 'rotate'],
  ['contacts', 'rotate'],
] as const)('a move interrupted at the %s loses nothing to a later interrupted %s', async (slot, call) => {
  const { fleet, key, device } = await fullAccount();
  const before = await activeKinds(fleet);
  fleet.replace();
  await attempt((await connectThrough(fleet, neverActivating(slot))).move(key));
  let isClosed = false;
  const closing = await connectThrough(fleet, ({ op, kind }) => {
    isClosed ||= op === 'activate' && kind === slot;
    if (isClosed && kind !== slot) offline();
  });
  await attempt<unknown>(CLOSERS[call](closing, key));
  expect(isClosed).toBe(true);
  const vault = await device();
  expect(await vault.contacts(key)).toMatchObject({ names: ['Bob'] });
  expect(await vault.move(key)).toMatchObject({ ended: [], left: [] });
  expect(await activeKinds(fleet)).toEqual(before);
});

test('a removed recovery method stays removed after unfinished changes are voided, and after its fleet retires', async () => {
  const { fleet, vault: oldest, key, device } = await fullAccount();
  fleet.replace();
  await expect((await device()).move(key, { beforeDeletion: offline })).rejects.toThrow('offline');
  const { account } = await connectThrough(fleet, silencing(oldest));
  for (const method of await account.methods())
    if (!['passcode', 'secrets'].includes(method.method.kind))
      await account.remove(method, ownerOf(secret(key)));
  await attempt((await connectThrough(fleet, neverActivating('recovery-code'))).addRecoveryCode(key));
  const closing = await connectThrough(
    fleet,
    ({ op, kind }) => op === 'register' && kind === 'passcode' && offline(),
  );
  await attempt(closing.rotate(key, NEW_PIN));
  fleet.replace();
  const vault = await device({ fleet: 'active' });
  const left = [{ kind: 'passkey' }];
  expect(await vault.contacts(key)).toMatchObject({ names: [] });
  expect(await vault.move(key, { endSuperseded: true })).toMatchObject({
    ended: [{ kind: 'recovery-code' }, { kind: 'contacts' }],
    left,
  });
  expect(await vault.move(key)).toMatchObject({ moved: [], left });
});

test('the tombstones of a deleted account remove nothing from the next account during a move', async () => {
  const { fleet, vault: old, key, device } = await plainAccount();
  fleet.replace();
  const vault = await device({ fleet: 'active' });
  await vault.store(PIN, key);
  await vault.addRecoveryCode(key);
  for (const { method } of (await clientOf(vault).activeMethods()).toReversed())
    await clientOf(vault).remove(method, { owner: ownerOf(secret(key)) });
  const code = await old.addRecoveryCode(key);
  expect(await vault.move(key)).toMatchObject({ ended: [], left: [] });
  expect(await vault.recoverWithCode(code)).toMatchObject({ key });
});

test('after an account was deleted, its new secrets can be used without the retiring fleet', async () => {
  const { fleet, vault: old, key, device } = await plainAccount();
  await old.setSecret(key, 'seed', SEED);
  fleet.replace();
  const moved = await device();
  await moved.move(key);
  await moved.delete(key);
  await moved.store(PIN, key);
  const vault = await connectThrough(fleet, silencing(old));
  expect(await vault.secrets(key)).toEqual(new Map());
  await vault.setSecret(key, 'seed', SEED);
});

test.each(['open votes', 'an empty list'])(
  'secrets in an unavailable fleet do not look absent after a rotation has deleted %s',
  async (what) => {
    const { fleet, vault: old, key, device } = await plainAccount();
    fleet.replace();
    await (await device({ fleet: 'active' })).store(PIN, key);
    const writer = await (what === 'open votes'
      ? connectThrough(fleet, neverActivating('secrets'))
      : device());
    await attempt(writer.setSecret(key, 'other', null));
    await old.setSecret(key, 'seed', SEED);
    const vault = await connectThrough(fleet, silencing(old));
    const done = await vault.rotate(key, NEW_PIN);
    await expect(vault.secrets(done.key)).rejects.toMatchObject(refused('no-quorum'));
    expect((await (await device()).secrets(done.key)).get('seed')).toEqual(SEED);
  },
);

test.each(['a removal', 'another code'])(
  'the latest recovery code survives a move, even if the new fleet has %s',
  async (what) => {
    const { fleet, vault: stale, key, device } = await plainAccount();
    fleet.replace();
    const vault = await device({ fleet: 'active' });
    await vault.store(PIN, key);
    await vault.addRecoveryCode(key);
    if (what === 'a removal')
      await vault.account.remove((await vault.account.methods())[1]!, ownerOf(secret(key)));
    const code = await stale.addRecoveryCode(key);
    const left = [{ kind: 'recovery-code' }];
    expect(await vault.move(key)).toMatchObject({
      moved: [{ kind: 'passcode' }],
      ended: [],
      left,
      superseded: left,
    });
    expect(await vault.recoverWithCode(code)).toMatchObject({ key });
    await vault.addRecoveryCode(key);
    expect(await clientOf(stale).activeMethods()).toEqual([]);
  },
);
