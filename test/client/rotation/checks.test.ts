/**
 * Tests the checks of a rotation that generated sequences rarely reach: each needs a node that lags, or a
 * thief who acts at one particular request.
 */
import '../fast-crypto.ts';
import { expect, test, vi } from 'vitest';
import { ownerOf } from '#protocol/client';
import { CONTACTS, PASSCODE, RECOVERY_CODE, SECRETS } from '#protocol/registration';
import { generateKey, type RecoveryMethodId, type Vault } from '../../../src/client/index.ts';
import { Coordinator } from '../../../src/client/platforms/testing/coordinator.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { DEFAULT_POLICY } from '../../../src/client/vault/low-level/options.ts';
import { isSettled } from '../../../src/protocol/quorum/client/settled.ts';
import { NEW_PIN, PIN } from '../device.ts';
import { replaceKey } from '../replace-key.ts';
import { activeKinds, connectThrough, offline, plainAccount, refused, SEED, secret } from './account.ts';

const approvedBy = (key: string) => ({ owner: ownerOf(secret(key)) });

async function plant(vault: Vault, method: RecoveryMethodId, key: string, approver = key): Promise<void> {
  const how = { kdf: { kind: 'none' }, ...approvedBy(approver) } as const;
  expect(await clientOf(vault).deposit(method, secret(key), secret(generateKey()), how)).toMatchObject({
    kind: 'deposited',
  });
}

/**
 * Connects the owner, and lets the thief act once while the key history is written. The new key is active by
 * then, and the next reading is due.
 */
function connectWithThief(fleet: MemoryFleet, act: () => Promise<unknown>): Promise<Vault> {
  let acting: Promise<unknown> | undefined;
  return connectThrough(fleet, ({ op, kind }) => {
    if (op === 'activate' && kind === 'key-history') acting ??= act();
    return acting;
  });
}

test('checkKey does not report the old key as current just because one node has missed the rotation', async () => {
  const { fleet, vault, key } = await plainAccount();
  fleet.stop(1);
  await vault.rotate(key, NEW_PIN);
  const catchUp = vi.spyOn(Coordinator.prototype, 'catchUp').mockReturnValue();
  fleet.start(1);
  catchUp.mockRestore();
  fleet.stop(3);
  const lagging = vault.fleet.nodes[0]!.url;
  const other = await connectThrough(fleet, ({ url }) => url.startsWith(lagging) || offline());
  await expect(other.checkKey(key)).rejects.toMatchObject({
    code: 'no-quorum',
    message: expect.stringMatching(/disagree/),
  });
});

test('isSettled is false if two nodes lag in different slots', async () => {
  const { fleet } = (await new MemoryFleet().connect('alice')).fleet;
  const missedBy = (lagging: number) => ({
    generation: 2,
    reports: fleet.nodes.map(({ id }, node) => {
      const generation = node === lagging ? 1 : 2;
      return { signer: id, generation, voted: generation };
    }),
  });
  for (const one of fleet.nodes.keys())
    for (const other of fleet.nodes.keys()) {
      const reading = [missedBy(one), missedBy(other)];
      expect(isSettled(fleet, reading, reading)).toBe(one === other);
    }
});

test('rotate detects a thief who keeps moving to a slot that rotate has already read', async () => {
  const { fleet, vault: thief, key } = await plainAccount();
  let hideout: RecoveryMethodId = CONTACTS;
  await plant(thief, hideout, key);
  const moveTo = async (method: RecoveryMethodId) => {
    await plant(thief, method, key);
    await clientOf(thief).remove(hideout, approvedBy(key));
    hideout = method;
  };
  let readingsLeft = 0;
  const vault = await connectThrough(fleet, async ({ op, kind }) => {
    if (op === 'activate' && kind === 'key-history') readingsLeft = 2;
    if (op !== 'status') return;
    if (kind === 'contacts' && readingsLeft > 0) {
      readingsLeft -= 1;
      await moveTo(RECOVERY_CODE);
    }
    // Each reading ends with the passcode.
    if (kind === 'passcode' && hideout === RECOVERY_CODE) await moveTo(CONTACTS);
  });
  await vault.rotate(key, NEW_PIN);
  expect(await activeKinds(fleet)).toEqual(['passcode', 'key-history']);
});

test("rotate deletes a thief's registration that only claims the new owner key", async () => {
  const { fleet, vault: thief, key } = await plainAccount();
  await thief.addRecoveryCode(key);
  const client = clientOf(thief);
  const vault = await connectWithThief(fleet, async () => {
    const { ownerKey } = (await client.registration(PASSCODE))!.core;
    const code = (await client.registration(RECOVERY_CODE))!;
    const forged = { ...code, core: { ...code.core, ownerKey } };
    expect(await client.depositPlaceholder(forged, approvedBy(key))).toMatchObject({ kind: 'deposited' });
  });
  await vault.rotate(key, NEW_PIN);
  expect(await activeKinds(fleet)).toEqual(['passcode', 'key-history']);
});

test('rotate needs consent to delete a slot of an unknown key, even if the slot appears between two reads', async () => {
  const { fleet, vault: thief, key } = await plainAccount();
  await thief.addRecoveryCode(key);
  const vault = await connectWithThief(fleet, () => plant(thief, RECOVERY_CODE, generateKey(), key));
  await expect(vault.rotate(key, NEW_PIN)).rejects.toMatchObject(
    refused('not-allowed', { unopened: 'recovery-code', mayBeInForce: true }),
  );
  expect(await activeKinds(fleet)).toContain('recovery-code');
});

test('rotate keeps secrets that the thief deletes between two reads of the account', async () => {
  const { fleet, vault: thief, key } = await plainAccount();
  await thief.setSecret(key, 'seed', SEED);
  const vault = await connectWithThief(fleet, async () => {
    expect(await clientOf(thief).remove(SECRETS, approvedBy(key))).toMatchObject({ kind: 'deposited' });
  });
  const done = await vault.rotate(key, NEW_PIN);
  expect((await vault.secrets(done.key)).get('seed')).toEqual(SEED);
});

test('rotate does not carry over a waiting time that a thief has shortened', async () => {
  const { vault, key, device } = await plainAccount();
  await (await device({ policy: { coolingOffSeconds: 0 } })).store(PIN, key);
  await vault.rotate(key, NEW_PIN);
  expect((await clientOf(vault).registration(PASSCODE))?.core.policy).toEqual(DEFAULT_POLICY);
});

test('rotate lists a fleet as unfinished if it does not confirm that the account is gone', async () => {
  const { fleet, vault: old, key, device } = await plainAccount();
  fleet.replace();
  await (await device({ fleet: 'active' })).store(PIN, key);
  const isOld = (url: string) => old.fleet.nodes.some((node) => url.startsWith(node.url));
  const vault = await connectThrough(fleet, ({ op, url }) => op === 'owners' && isOld(url) && offline());
  expect(await vault.rotate(key, NEW_PIN)).toMatchObject({
    unfinished: [{ fleet: clientOf(old).fleet, code: 'no-quorum' }],
  });
});

test('rotate fails if the thief replaces the passcode again between two reads of the account', async () => {
  const { fleet, vault: thief, key } = await plainAccount();
  await thief.addRecoveryCode(key);
  const vault = await connectWithThief(fleet, () => replaceKey(thief, PIN, key, key));
  await expect(vault.rotate(key, NEW_PIN)).rejects.toMatchObject(refused('stale-generation'));
  expect(await vault.checkKey(key)).toBe('current');
});
