/** A restore while a thief has the login, a coordinator lies, or one slot fails. The tests build on each other. */
import '../../client/fast-signatures.ts';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { HOUR_MS } from '../../../src/protocol/base/durations.ts';
import type { Proof } from '../../../src/protocol/quorum/record.ts';
import { slotId } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage, typeOf } from '../../../src/protocol/statements/message.ts';
import { type Device, placeOf } from './devices.ts';
import { Disaster } from './disaster.ts';
import type { Script } from './scripts.ts';
import { generationIn, User } from './user.ts';

const PATIENCE = { timeout: 120_000, interval: 1000 };

let disaster: Disaster;
let changed: User;
let rotated: User;
let plain: User;
let plainCode: string;
let laterPasscode: Proof;

function breakSlot({ network }: Device, slot: string, { hidesRestore = false } = {}): void {
  network.tamper = ({ restored, ...answer }) => {
    const statuses = answer.said.filter(({ signed }) => typeOf(signed.bytes) === 'node/status');
    if (statuses.some(({ signed }) => decodeMessage('node/status', signed.bytes).slot === slot))
      return { said: [], refused: [] };
    return { ...answer, ...(restored && !hidesRestore && { restored }) };
  };
}

async function lockPasscode(user: User): Promise<void> {
  const { vault } = await user.device('thief');
  for (let guess = 0; guess < 10; guess += 1) {
    await vault.recover(`9041726${guess}`);
    disaster.fleet.first.laterMs += HOUR_MS;
  }
  const phone = await user.device('phone');
  await vi.waitUntil(async () => (await phone.vault.status()).kind === 'locked', PATIENCE);
}

const copyBy = (site: number, { copies = [] }: Proof) =>
  copies.find(
    ({ bytes }) =>
      typeOf(bytes) === 'node/copy' &&
      decodeMessage('node/copy', bytes).signer === disaster.fleet.first.idOf(site),
  );

const newUser = (name: string): User => new User(disaster, name, { firstSite: 0 } as Script);

beforeAll(async () => {
  disaster = await Disaster.prepare(['spare', 'spare', 'spare']);
  for (const site of disaster.running) disaster.fleet.copying.add(site);
  [changed, rotated, plain] = [newUser('changed'), newUser('rotated'), newUser('plain')];
  for (const user of [changed, rotated, plain]) {
    await user.act('phone', 'passcode');
    user.inSnapshot = user.current;
  }
  await rotated.act('phone', 'code');
  await rotated.act('phone', 'secret');
  plainCode = await (await plain.device('phone')).vault.addRecoveryCode(plain.current!.key);
  await disaster.takeSnapshot();

  await changed.act('phone', 'passcode');
  await rotated.act('phone', 'rotate');
  await lockPasscode(rotated);
  await vi.waitUntil(async () => {
    laterPasscode = (await changed.record(PASSCODE))!;
    return disaster.running.every((site) => copyBy(site, laterPasscode));
  }, PATIENCE);

  // A coordinator shows the tablet false copies first.
  const { network } = await changed.device('tablet');
  network.tamper = ({ copies = [], ...answer }) => ({
    ...answer,
    copies: copies.map((copy) => ({ ...copy, signature: copy.signature.toReversed() })),
  });
  await changed.call('tablet', 'status');
  network.tamper = undefined;
  await changed.call('tablet', 'status');
  for await (const _step of disaster.restore());
});
afterAll(() => disaster?.fleet.first.close());

test('a registration from after the snapshot is refused if one of the share copies that it needs is invalid', async () => {
  for (const site of [0, 2]) {
    const altered = { ...copyBy(site, laterPasscode)!, chain: new Uint8Array(194) };
    const copies = [altered, copyBy(1, laterPasscode)!];
    const { member } = disaster.fleet.first.core(site);
    expect(
      await member.ask({ op: 'activate', activeRegistration: laterPasscode.activeRegistration!, copies }),
    ).toMatchObject({
      refused: 'share-refused',
    });
  }
  expect(generationIn(await changed.record(PASSCODE))).toBe(1);
});

test('a device that was shown false share copies restores the passcode with the genuine ones', async () => {
  const { passcode, key } = changed.current!;
  expect(await (await changed.device('tablet')).vault.recover(passcode)).toMatchObject({ key });
});

test('after a restore, a key rotation whose passcode was locked is reported as a conflict, and the snapshot’s key still works', async () => {
  expect(await rotated.call('phone', 'status')).toMatchObject({
    conflicts: expect.arrayContaining([expect.objectContaining({ kind: 'key-history' })]),
  });
  const { vault } = await rotated.device('new');
  expect(await vault.account.registration(RECOVERY_CODE)).toBeDefined();
  expect((await vault.secrets(rotated.inSnapshot!.key)).size).toBe(1);
});

test("a recovery code recovers the key while the passcode's slot cannot be read", async () => {
  const device = await plain.device('new');
  breakSlot(device, slotId(placeOf(plain.name, PASSCODE)));
  expect(await device.vault.recoverWithCode(plainCode)).toMatchObject({ key: plain.current!.key });
});

test('recover fails if a slot whose record the device has saved is unreadable, but only if the fleet reports a restore', async () => {
  const phone = await plain.device('phone');
  const slot = slotId(placeOf(plain.name, RECOVERY_CODE));
  const { passcode, key } = plain.current!;
  breakSlot(phone, slot);
  await expect(phone.vault.recover(passcode)).rejects.toMatchObject({ code: 'no-quorum' });
  breakSlot(phone, slot, { hidesRestore: true });
  expect(await phone.vault.recover(passcode)).toMatchObject({ key });
});
