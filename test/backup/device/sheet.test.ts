/** Tests which keys a printed sheet gets, and how a typed sheet is read. */
import '../../client/backup-account/world.ts';
import { expect, test } from 'vitest';
import { toHex } from '#protocol/base';
import { formatKey64, readBackupKeys } from '../../../src/backup/device/account/key64.ts';
import { makeRecoveryCode } from '../../../src/backup/device/account/methods.ts';
import { keyOfDigits } from '../../../src/backup/device/account/recipient.ts';
import { rotateKey } from '../../../src/backup/device/account/rotate.ts';
import { unlock } from '../../../src/backup/device/account/unlock.ts';
import { identityOf } from '../../../src/backup/format/key.ts';
import { sheetFor } from '../../../src/backup/web/sheet.ts';
import { withLongTimeouts } from '../../client/backup-account/world.ts';
import { answering, NEW_PIN, PIN, rotation, setUp, Terminal, yes } from './terminal.ts';

withLongTimeouts();

const [CURRENT, EARLIER] = ['0123456789abcdef'.repeat(4), 'fedcba9876543210'.repeat(4)];
const printed = (digits: string): string => formatKey64(keyOfDigits(digits)).reveal();
const read = (...lines: string[]) => readBackupKeys(lines.join('\n')).map((key) => toHex(key.reveal()));

test('a mistyped line of a sheet is refused, so that no earlier key counts as the current one', () => {
  const identity = identityOf(keyOfDigits(CURRENT)).reveal();
  expect(() => read(printed(CURRENT).slice(1), printed(EARLIER))).toThrow('expected 64 digits');
  expect(() => read(printed(CURRENT).replace('9', 'g'), printed(EARLIER))).toThrow('only 0-9 and a-f');
  expect(() => read(identity.slice(0, -1), printed(EARLIER))).toThrow('identity is mistyped');
});

test('a sheet may be spelt as a single key may, and a single key may be wrapped', () => {
  const spelt = printed(CURRENT).replaceAll('0', 'O').replaceAll('-', ' \u2013 ');
  expect(read(spelt, 'An earlier key, for older backups', printed(EARLIER))).toEqual([CURRENT, EARLIER]);
  expect(read(printed(CURRENT).slice(0, 75), printed(CURRENT).slice(75))).toEqual([CURRENT]);
});

test("without the passcode's record, the web client's sheet has the earlier keys or says that it may not", async () => {
  const { world, laptop, key } = await setUp();
  await laptop.run((session) => rotateKey(session, rotation(PIN, NEW_PIN)));
  const codes: string[] = [];
  await laptop.run((session) =>
    makeRecoveryCode(session, answering({ passcode: NEW_PIN }), (code) => codes.push(code), yes),
  );
  const print = () =>
    new Terminal(world).run(async (session) => {
      const opened = await unlock(session, answering({ recoveryCode: codes[0]! }));
      expect((await session.account.lastReading())?.passcode?.isRecordLost).toBe(true);
      return sheetFor(session.account, toHex(opened.key.reveal()));
    });
  world.fleet.loseRecords('passcode');
  expect(await print()).toMatchObject({ earlier: [{ digits: key }], isComplete: true });
  world.fleet.loseRecords('key-history');
  expect(await print()).toMatchObject({ earlier: [], isComplete: false });
});
