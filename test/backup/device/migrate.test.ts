/** Tests that a device's folder of release 0.8 loses no key, and goes on backing up. test/compat has the stored folders. */
import '../../client/backup-account/world.ts';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Encrypter } from 'age-encryption';
import { expect, test } from 'vitest';
import { ownerOf, ownerScalar } from '#protocol/client';
import { claimOf, PASSCODE } from '#protocol/registration';
import { exportAllKeys, forgetKey } from '../../../src/backup/device/account/key.ts';
import { setPasscode } from '../../../src/backup/device/account/passcode.ts';
import { describeRecipient, keyOfDigits } from '../../../src/backup/device/account/recipient.ts';
import { rotateKey } from '../../../src/backup/device/account/rotate.ts';
import { checkKey } from '../../../src/backup/device/backups/key-check.ts';
import { earlierToolsKey, toolsKey } from '../../../src/backup/device/backups/tool-passwords.ts';
import { generateKey } from '../../../src/client/index.ts';
import { NO_ID, toHex } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS, World, withLongTimeouts } from '../../client/backup-account/world.ts';
import { replaceKey } from '../../client/replace-key.ts';
import { NEW_PIN, no, PIN, PROFILE, rotation, Terminal, typing, yes } from './terminal.ts';

withLongTimeouts();

/** Returns what release 0.8 saved of a key's recipients. */
async function recipientsOf(key: string) {
  const { recipient, x25519 } = JSON.parse(await describeRecipient(key));
  return { recipient, x25519 };
}

const base64url = (bytes: string | Uint8Array) =>
  (typeof bytes === 'string' ? Buffer.from(bytes, 'hex') : Buffer.from(bytes)).toString('base64url');
const kept = { method: PASSCODE, ask: () => expect.fail('it asks'), mayUseKept: true };
const dialog = rotation(PIN, NEW_PIN);

/** Returns the fields in which 0.8 kept a key. */
async function fieldsOf(key: string) {
  const backup = { fleet: NO_ID, entry: NO_ID, slot: NO_ID, ...(await recipientsOf(key)) };
  return { backup, owner: base64url(ownerScalar(key).reveal()) };
}

async function oldHome(more: (key: string) => object | Promise<object> = () => ({})) {
  const [world, key] = [new World(), generateKey()];
  const vault = await world.stranger();
  await vault.store(PIN, key);
  const terminal = new Terminal(world);
  const fields = await fieldsOf(key);
  const write = (name: string, value: object) =>
    writeFileSync(join(terminal.home.path, name), JSON.stringify(value));
  write('device.json', { ...PROFILE, ...fields, ...(await more(key)) });
  return { world, vault, terminal, key, write, recipient: fields.backup.recipient };
}

test('the first backup after the upgrade needs neither the person nor the fleet', async () => {
  const { terminal, recipient, write } = await oldHome();
  write('key-check.json', { key: recipient.slice(0, 16), atMs: Date.now() - 40 * DAY_MS, risks: [] });
  terminal.phone.cannotReach = () => true;
  expect(await terminal.run(checkKey)).toMatchObject({
    key: { header: { recipient } },
    risks: [expect.stringContaining('no fleet has confirmed')],
  });
  terminal.phone.cannotReach = () => false;
  expect(await terminal.run(checkKey)).toMatchObject({ key: { header: { recipient } }, risks: [] });
});

test('a key that 0.8 knew to be replaced makes no backup, even offline', async () => {
  const { terminal, recipient, write } = await oldHome();
  write('key-check.json', { key: recipient.slice(0, 16), atMs: Date.now(), risks: [], isReplaced: true });
  terminal.phone.cannotReach = () => true;
  expect((await terminal.run(checkKey)).key).toBeUndefined();
});

test('saved backup keys and keys for other programs are moved out of device.json and kept, even if the migration runs twice', async () => {
  const [earlier, tools, earlierTools] = [generateKey(), generateKey(), generateKey()].map(base64url);
  const { terminal, key } = await oldHome((key) => ({
    key: base64url(key),
    earlierKeys: [earlier],
    tools,
    earlierTools: [earlierTools],
  }));
  const file = join(terminal.home.path, 'device.json');
  const before = readFileSync(file);
  await terminal.run(checkKey);
  writeFileSync(file, before);
  const keys = await terminal.run((session) => exportAllKeys(session, kept));
  expect(keys.map((secret) => base64url(toHex(secret.reveal())))).toEqual([base64url(key), earlier]);
  expect(base64url((await terminal.run((session) => toolsKey(session, kept, false))).reveal())).toBe(tools);
  expect(base64url((await terminal.run((session) => earlierToolsKey(session, kept, 1))).reveal())).toBe(
    earlierTools,
  );
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual(PROFILE);
});

test('a key whose deposit 0.8 had begun is used once the account has it', async () => {
  const next = generateKey();
  const { terminal, vault, key } = await oldHome(async () => ({ begun: [await fieldsOf(next)] }));
  await replaceKey(vault, NEW_PIN, next, key);
  expect((await terminal.run(checkKey)).key?.header.recipient).toBe((await fieldsOf(next)).backup.recipient);
});

test('a device without the owner key backs up until the key is rotated', async () => {
  const { terminal, vault, key, recipient } = await oldHome(() => ({ owner: undefined }));
  expect((await terminal.run(checkKey)).key?.header.recipient).toBe(recipient);
  await vault.rotate(key, NEW_PIN);
  expect((await terminal.run(checkKey)).refusal?.message).toContain('holdfast key --adopt');
});

test('`resetClaim` returns the same value after the migration', async () => {
  const { terminal, key } = await oldHome(() => ({ backup: undefined }));
  expect(await terminal.run(({ account }) => account.resetClaim())).toBe(claimOf(key));
});

test('the key that an interrupted rotation of 0.8 has saved finishes it, although the passcode is locked', async () => {
  const { world, terminal, vault, key, write } = await oldHome();
  const newKey = generateKey();
  await vault.rotate(key, NEW_PIN, { newKey });
  const encrypter = new Encrypter();
  encrypter.setPassphrase(NEW_PIN);
  encrypter.setScryptWorkFactor(10);
  const encrypted = base64url(await encrypter.encrypt(Buffer.from(newKey, 'hex')));
  const [oldOwner, newOwner] = [key, newKey].map((one) => base64url(ownerOf(one).publicKey));
  const checksum = createHash('sha256').update(encrypted).digest('base64url');
  const saved = { slot: vault.account.id, oldOwner, newOwner, encrypted, checksum, savedAtMs: 1 };
  const ofOtherAccount = { ...saved, slot: NO_ID, newOwner: oldOwner };
  write('rotation.json', [saved, ofOtherAccount]);
  await terminal.run(checkKey);
  expect(await terminal.home.oldRotation(), 'it may be the only copy').toHaveLength(2);
  for (let guess = 0; guess < 10; guess += 1) await vault.recover(`guess number ${guess}`);
  world.fleet.memory.advance(130_000);

  expect(await terminal.run((session) => rotateKey(session, dialog))).toMatchObject({ resumed: true });
  expect(await vault.recover(NEW_PIN)).toMatchObject({ key: newKey });
  expect(await terminal.home.oldRotation()).toEqual([ofOtherAccount]);
});

test('a saved key that 0.8 has deleted from the fleet is forgotten only after confirmation', async () => {
  const { terminal } = await oldHome((key) => ({ backup: undefined, key: base64url(key) }));
  await expect(terminal.run((session) => forgetKey(session, no))).rejects.toThrow('no');
});

test('a key whose deletion 0.8 left unfinished makes backups again once the person stores it with a new passcode', async () => {
  const { terminal, key, recipient } = await oldHome(() => ({ backup: undefined }));
  const options = { replace: true, given: keyOfDigits(key), confirm: yes };
  await terminal.run((session) => setPasscode(session, typing(NEW_PIN), options));
  expect(await terminal.run(({ account }) => account.ownerKeys())).toMatchObject([
    { status: 'active', isSaved: false },
  ]);
  expect((await terminal.run(checkKey)).key?.header.recipient).toBe(recipient);
});

test('a device without the owner key makes no backup after a rotation has failed', async () => {
  const { terminal } = await oldHome(() => ({ owner: undefined }));
  terminal.phone.cannotReach = () => true;
  await terminal.try((session) => rotateKey(session, dialog));
  terminal.phone.cannotReach = () => false;
  expect((await terminal.run(checkKey)).refusal?.message).toContain('holdfast rotate');
});

test('a device of a fleet of release 0.1 that keeps a key is not set up for another organisation', async () => {
  const { terminal } = await oldHome(async (key) => ({
    backup: { ...(await fieldsOf(key)).backup, fleetFormat: 1 },
    key: base64url(key),
  }));
  await terminal.run(({ account }) => account.keysForRestore());
  const { user, ...published } = PROFILE;
  await expect(terminal.home.setUp({ ...published, tenant: 'other' }, user)).rejects.toThrow('keeps a key');
  await terminal.home.setUp(published, user);
});
