/** Tests the checks with which the CLI's commands protect a key, against nodes in memory. */
import '../../client/backup-account/world.ts';
import { expect, test } from 'vitest';
import { deleteKey } from '../../../src/backup/device/account/delete.ts';
import { adoptKey, keepKey } from '../../../src/backup/device/account/key.ts';
import { moveWithKey } from '../../../src/backup/device/account/move.ts';
import { announceReset, finishReset } from '../../../src/backup/device/account/passcode.ts';
import { keyOfDigits } from '../../../src/backup/device/account/recipient.ts';
import { rotateKey } from '../../../src/backup/device/account/rotate.ts';
import { generateKey } from '../../../src/client/index.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { DAY_MS, withLongTimeouts } from '../../client/backup-account/world.ts';
import { replaceKey } from '../../client/replace-key.ts';
import { answering, NEW_PIN, no, PIN, rotation, setUp, typing, yes } from './terminal.ts';

withLongTimeouts();

test('without a terminal and without --yes, a command that destroys something ends before it asks the fleet', async () => {
  const { laptop } = await setUp();
  for (const command of ['delete', 'delete --announce', 'rotate', 'move --end-superseded'])
    expect(await holdfast(...command.split(' '), '--home', laptop.home.path), command).toMatchObject({
      code: 1,
      err: expect.stringContaining('To agree, pass --yes'),
    });
});

test('an announced deletion waits, even on a device with the owner key', async () => {
  const { laptop, other, key } = await setUp();
  expect(await laptop.run((session) => deleteKey(session, []))).toMatchObject([{ done: false }]);
  expect(await other.checkKey(key)).toBe('current');
});

test('finishing a reset deletes nothing if the person answers no', async () => {
  const { world, laptop, other, key } = await setUp();
  await laptop.run((session) => announceReset(session, yes));
  world.fleet.memory.advance(8 * DAY_MS);
  const { error } = await laptop.try((session) => finishReset(session, typing(NEW_PIN), { confirm: no }));
  expect([error?.code, await other.checkKey(key)]).toEqual(['aborted', 'current']);
});

test('a device that keeps an earlier key does not save the current one', async () => {
  const { laptop, other, key } = await setUp();
  const recoveryCode = await laptop.run(async ({ account }) => account.newRecoveryCode());
  await other.addRecoveryCode(key, { code: recoveryCode });
  await replaceKey(other, NEW_PIN, generateKey(), key);
  await laptop.run((session) => keepKey(session, answering({ recoveryCode })));
  await laptop.run((session) => adoptKey(session, answering({ passcode: NEW_PIN })));
  expect(await laptop.run(({ account }) => account.keysForRestore())).toEqual([key]);
});

test('a rotation never uses the last guess', async () => {
  const { world, laptop, other, key } = await setUp();
  for (let guess = 0; guess < 9; guess += 1) await other.recover(`guess number ${guess}`);
  world.fleet.memory.advance(2 * DAY_MS);
  const { error } = await laptop.try((session) => rotateKey(session, rotation('640275', NEW_PIN)));
  expect(error?.message).toContain('only one guess is left');
  expect(await other.recover(PIN)).toMatchObject({ key });
});

test('a mistyped key is refused, and the device saves nothing of it', async () => {
  const { laptop } = await setUp();
  const { error } = await laptop.try((session) => moveWithKey(session, keyOfDigits(generateKey())));
  expect(error?.message).toBe('this is not the backup key of your account');
  expect(await laptop.run(({ account }) => account.ownerKeys())).toHaveLength(1);
});
