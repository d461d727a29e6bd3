/**
 * A token that counts wrong PINs locks itself for good, so no PIN is tried if it could be the last try.
 * SoftHSM keeps these flags and never sets them. The test writes them into its files before it is loaded.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { openCreation } from '../../../src/hsm/provisioning/creation.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { failure, refused } from '../../refusal.ts';
import { makeSoftHsm, type SoftHsm } from './softhsm.ts';

/**
 * The flags of a new token: CKF_RNG, LOGIN_REQUIRED, USER_PIN_INITIALIZED, RESTORE_KEY_NOT_NEEDED,
 * TOKEN_INITIALIZED.
 */
const NEW = 0x42dn;
const COUNT_LOW = 0x10000n;
const FINAL_TRY = 0x20000n;
const LOCKED = 0x40000n;
const FLAGS: Readonly<Record<string, bigint>> = {
  low: COUNT_LOW,
  last: COUNT_LOW | FINAL_TRY,
  locked: COUNT_LOW | LOCKED,
};

let hsm: SoftHsm;
const filesOf = (label: string): string[] => {
  const folder = join(hsm.folder, 'tokens');
  const files = readdirSync(folder).map((name) => join(folder, name, 'token.object'));
  return files.filter((file) => readFileSync(file, 'latin1').includes(label.padEnd(32)));
};

beforeAll(() => {
  hsm = makeSoftHsm(Object.keys(FLAGS));
  for (const [label, more] of Object.entries(FLAGS)) {
    const [file] = filesOf(label) as [string];
    const bytes = readFileSync(file);
    const spelled = Buffer.alloc(8);
    spelled.writeBigUInt64BE(NEW);
    const at = bytes.indexOf(spelled);
    expect(at, 'where SoftHSM keeps the flags').toBeGreaterThan(0);
    bytes.writeBigUInt64BE(NEW | more, at);
    writeFileSync(file, bytes);
  }
});
afterAll(() => hsm.remove());

describe('no PIN is tried, not even the right one,', () => {
  test.each([
    [
      'last',
      /one more wrong PIN would lock the token, and nothing was tried: log in once with the right one/,
    ],
    [
      'locked',
      /has locked its PIN after wrong ones, and nothing was tried: its security officer sets a new one/,
    ],
  ])('on a token whose flags say %s', async (label, message) => {
    const [file] = filesOf(label) as [string];
    const before = readFileSync(file);
    await expect(openToken(hsm.config(label))).rejects.toEqual(refused('pin-refused', message));
    await expect(openToken({ ...hsm.config(label), pin: new Secret('000000') })).rejects.toEqual(
      refused('pin-refused', message),
    );
    expect(() => openCreation(hsm.config(label))).toThrow(refused('pin-refused', message));
    expect(failure(() => openCreation(hsm.config(label))).evidence).toEqual({ token: label });
    expect(readFileSync(file).equals(before)).toBe(true);
  });
});

test('the right PIN is tried while more than one try is left, and resets the count', () => {
  openCreation(hsm.config('low')).close();
  const [file] = filesOf('low') as [string];
  const flags = Buffer.alloc(8);
  flags.writeBigUInt64BE(NEW);
  expect(readFileSync(file).includes(flags)).toBe(true);
});
