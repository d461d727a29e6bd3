/** Tests that one failed cancellation does not hold up the others. */
import './fast-crypto.ts';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { ownerOf } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { HoldfastError } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { cancelChanges } from '../../src/client/vault/low-level/pending-changes.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { DAY_MS, Device, PIN } from './device.ts';

/**
 * Creates an account in which a stranger has announced the deletion of two recovery methods.
 * @param lost the index of the cancellation that no node gets
 */
async function twoDeletions(lost?: number) {
  const [fleet, key] = [new MemoryFleet(), crypto.getRandomValues(new Uint8Array(32))];
  const { fetch } = fleet.optionsFor('alice');
  const cancellations = new Set<string>();
  // The client tries each cancellation at every node, with the same signature.
  const isLost = (body: string) => [...cancellations.add(body)].indexOf(body) === lost;
  const vault = await new Device(fleet, 'alice', {
    fetch: async (url, init) =>
      url.endsWith('/cancel') && isLost(String(init.body))
        ? Response.json({ said: [], refused: [] })
        : fetch(url, init),
  }).connect();
  await vault.store(PIN, key);
  await vault.addRecoveryCode(key, { show: () => undefined });
  const stranger = await fleet.connect('alice');
  for (const method of [PASSCODE, RECOVERY_CODE]) await clientOf(stranger).remove(method);
  const by = {
    registration: (await clientOf(vault).registration(PASSCODE))!,
    owner: ownerOf(new Secret(key)),
  };
  const waiting = await vault.announced();
  return { fleet, key, stranger, vault, waiting, cancel: () => cancelChanges(clientOf(vault), waiting, by) };
}

test('cancelChanges cancels all announced changes', async () => {
  const { vault, cancel } = await twoDeletions();
  expect((await cancel()).map(({ outcome }) => outcome)).toEqual(['cancelled', 'cancelled']);
  expect(await vault.announced()).toEqual([]);
});

test.each([0, 1])(
  'if all coordinators drop cancellation %i, the other cancellation takes effect, and cancelChanges fails',
  async (lost) => {
    const { vault, waiting, cancel } = await twoDeletions(lost);
    await expect(cancel()).rejects.toThrow('1 of 2 announced changes are not cancelled yet');
    expect(await vault.announced()).toEqual([waiting[lost]]);
  },
);

test('cancelChanges reports a change that already took effect, even if another cancellation failed', async () => {
  const { fleet, stranger, cancel } = await twoDeletions(0);
  fleet.advance(30 * DAY_MS);
  expect(await clientOf(stranger).remove(RECOVERY_CODE)).toMatchObject({ kind: 'deposited' });
  await expect(cancel()).rejects.toMatchObject({
    code: 'stale-generation',
    message: expect.stringContaining('1 of 2 announced changes are not cancelled yet'),
  });
});

const SILENCE = new HoldfastError('no-quorum', 'too few nodes answer');

test('cancel reports a change that already took effect, even if cancelling with another method failed first', async () => {
  const { vault, key } = await twoDeletions();
  const registration = (await clientOf(vault).registration(PASSCODE))!;
  const cancel = vi.spyOn(VaultClient.prototype, 'cancel').mockRejectedValue(SILENCE);
  onTestFinished(() => cancel.mockRestore());
  cancel.mockRejectedValueOnce(SILENCE).mockResolvedValueOnce({ kind: 'late', registration });
  await expect(vault.cancel(key)).rejects.toMatchObject({ code: 'stale-generation' });
});

test("cancel reports no-quorum, and not a wrong key, if the key's records are unreachable", async () => {
  const { vault, key } = await twoDeletions();
  const registration = vi.spyOn(VaultClient.prototype, 'registration').mockRejectedValue(SILENCE);
  onTestFinished(() => registration.mockRestore());
  await expect(vault.cancel(key)).rejects.toMatchObject({ code: 'no-quorum' });
});
