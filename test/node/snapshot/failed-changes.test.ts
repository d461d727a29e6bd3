/** A read makes no change that was never active, also where devices send their records to new tokens. */
import '../../client/fast-signatures.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { generateKey, type Vault } from '../../../src/client/index.ts';
import { storesIn } from '../../../src/client/vault/device-state/stores.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { ALL_METHODS } from '../../../src/protocol/registration/slot.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { type Device, newDevice } from './devices.ts';
import { Disaster } from './disaster.ts';
import { untilVoting } from './spared-fleet.ts';

const PASSCODE = '830947';
const key = generateKey();
let disaster: Disaster;

beforeAll(async () => {
  disaster = await Disaster.prepare(['survivor', 'survivor', 'spare']);
  await disaster.startSpare(2);
  await untilVoting(disaster.fleet.first, [0, 1, 2]);
}, 180_000);
afterAll(() => disaster?.fleet.first.close());

async function cutAfterVotes(
  { vault, network }: Device,
  change: (vault: Vault) => Promise<unknown>,
): Promise<void> {
  network.tamper = (answer) => {
    if (answer.said.some(({ signed }) => Buffer.from(signed.bytes).includes('register-vote')))
      network.requestsLeft = 0;
    return answer;
  };
  await expect(change(vault)).rejects.toMatchObject({ code: 'no-quorum' });
  network.tamper = undefined;
  network.requestsLeft = Infinity;
}

/** Releases up to 0.6 kept each deposit as soon as it had its votes. */
async function keepAsEarlierRelease({ vault, storage }: Device): Promise<void> {
  const client = clientOf(vault);
  const pendingStore = storesIn(storage).pendingStore(client.fleet);
  for (const slot of ALL_METHODS.map((method) => client.slot(method))) {
    const { deposit } = await pendingStore.load(slot);
    if (deposit?.votes && !deposit.told)
      await pendingStore.save(hash(utf8(`registration ${slot}`)), { deposit });
  }
}

const digestsIn = async (vault: Vault): Promise<string[]> =>
  (await vault.account.methods()).map(({ registration }) => registration.digest);

describe.each(['today', '0.6'])('with the storage of %s', (release) => {
  test.each<[string, (vault: Vault) => Promise<unknown>]>([
    ['passcode', (vault) => vault.store('592816', key)],
    ['recovery code', (vault) => vault.addRecoveryCode(key)],
    ['deletion', (vault) => vault.delete(key)],
  ])('no read operation completes a failed %s', { timeout: 120_000 }, async (name, change) => {
    const device = await newDevice(disaster.fleet, `${release} ${name}`);
    const { vault } = device;
    await vault.store(PASSCODE, key);
    const before = await digestsIn(vault);
    await cutAfterVotes(device, change);
    if (release === '0.6') await keepAsEarlierRelease(device);

    const status = await vault.status();
    expect([status.interrupted ?? status.interruptedCode, status.conflicts]).toEqual([
      'no-effect',
      undefined,
    ]);
    expect(await vault.recover(PASSCODE)).toMatchObject({ key });
    expect(await digestsIn(vault)).toEqual(before);
  });
});

test('a recovery by contacts does not complete an earlier failed deletion of the contacts', {
  timeout: 120_000,
}, async () => {
  const device = await newDevice(disaster.fleet, 'contacts');
  const codes: string[] = [];
  await device.vault.store(PASSCODE, key);
  await device.vault.addContact(key, 'Bob', { show: (code) => codes.push(code) });
  await cutAfterVotes(device, (vault) => vault.delete(key));
  expect(await device.vault.recoverWithContacts(codes)).toMatchObject({ kind: 'waiting' });
});
