/** A call with one key never displaces the recovery methods of another. */
import './fast-crypto.ts';
import { expect, test } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import { generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { NEW_PIN, PIN } from './device.ts';
import { pausedAt } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';

const [oldKey, newKey] = [generateKey(), generateKey()];

test('store refuses another key, and announces nothing, if the account has only a recovery code', async () => {
  const phone = await new MemoryFleet().connect('dana');
  await phone.store(PIN, oldKey);
  await phone.addRecoveryCode(oldKey);
  await clientOf(phone).remove(PASSCODE, { owner: oldKey });
  await expect(phone.store(NEW_PIN, newKey)).rejects.toMatchObject({
    code: 'not-allowed',
    evidence: { hasOtherKey: true },
  });
  expect(await phone.announced()).toEqual([]);
  await phone.store(NEW_PIN, oldKey);
});

test('addRecoveryCode never overwrites the code of a key that replaces its own during one of its reads', async () => {
  for (let read = 0; ; read += 1) {
    const fleet = new MemoryFleet();
    const phone = await fleet.connect('dana');
    await phone.store(PIN, oldKey);
    // While the old key has the secrets, the nodes accept its approvals.
    await phone.setSecret(oldKey, 'seed', Uint8Array.of(1));
    let code: string | undefined;
    const changeKey = async () => {
      await replaceKey(phone, NEW_PIN, newKey, oldKey);
      code = await phone.addRecoveryCode(newKey);
    };
    const slow = await pausedAt(fleet, 'status', changeKey, read);
    const refusal = await slow.addRecoveryCode(oldKey).catch((error: unknown) => error);
    if (code === undefined) return expect(read).toBeGreaterThan(2);
    expect(refusal).toMatchObject({ code: expect.stringMatching(/not-allowed|stale-generation/) });
    expect(await phone.recoverWithCode(code)).toMatchObject({ key: newKey });
  }
});
