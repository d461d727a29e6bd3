/** Tests backups without a fleet, where the key is 64 digits on paper. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { identityToRecipient } from 'age-encryption';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  backUpWithKey64,
  checkKey64,
  enterKey64,
  formatKey64,
  generateKey64,
  parseKey64,
} from '../../../src/backup/device/account/key64.ts';
import { type BackupOptions, DEFAULT_OPTIONS } from '../../../src/backup/device/backups/preflight.ts';
import type { BackupResult } from '../../../src/backup/device/backups/run-backup.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { legacyIdentityOf } from '../../../src/backup/format/key.ts';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { refused } from '../../refusal.ts';
import { restoreWithKey64 } from './restore.ts';

const key = fc.uint8Array({ minLength: 32, maxLength: 32 });
const silent = { log: () => undefined, bytes: () => undefined };

describe('the 64 digits of a backup key', () => {
  it('are the key in hex, in sixteen groups of four', async () => {
    await fc.assert(
      fc.property(key, (bytes) => {
        const digits = formatKey64(new Secret(bytes)).reveal();
        expect(digits).toMatch(/^([0-9a-f]{4}-){15}[0-9a-f]{4}$/);
        expect(digits.replaceAll('-', '')).toBe(toHex(bytes));
      }),
    );
  });

  it('are read with any case, spaces and dashes', async () => {
    await fc.assert(
      fc.property(key, fc.constantFrom('', ' ', '-', '\u2013', '\n'), (bytes, between) => {
        const typed = formatKey64(new Secret(bytes))
          .reveal()
          .toUpperCase()
          .replaceAll('-', between)
          .replaceAll('0', 'O');
        expect(parseKey64(typed).reveal()).toEqual(bytes);
      }),
    );
  });

  it('must be 64 hexadecimal digits', () => {
    const digits = formatKey64(new Secret(new Uint8Array(32).fill(7))).reveal();
    for (const typed of ['', digits.slice(1), `${digits}0`, `${digits.slice(0, -1)}g`])
      expect(() => parseKey64(typed)).toThrow(refused('malformed'));
  });
});

describe('a device with a key of 64 digits', () => {
  let root: string;
  let home: DeviceHome;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'holdfast-key64-'));
    home = new DeviceHome(join(root, 'home'));
    mkdirSync(join(root, 'documents'));
    writeFileSync(join(root, 'documents', 'a.txt'), 'alpha');
  });
  afterEach(() => rmSync(root, { recursive: true }));

  /** Returns the digits with the one at this position changed. */
  const mistyped = (digits: string, at: number) =>
    digits.slice(0, at) + (digits[at] === '7' ? '8' : '7') + digits.slice(at + 1);
  const backUp = (options?: BackupOptions) =>
    backUpWithKey64(home, join(root, 'documents'), join(root, 'store'), silent, options);
  const restored = async (digits: Secret<string>) => {
    await restoreWithKey64(join(root, 'store'), join(root, 'back'), async () => digits.reveal(), silent);
    return readFileSync(join(root, 'back', 'a.txt'), 'utf8');
  };

  it('makes backups without any fleet, and restores them with the digits alone', async () => {
    const { digits } = await generateKey64(home);
    await backUp();
    expect(await restored(digits)).toBe('alpha');
  });

  it('uses post-quantum encryption, unless the person asks for X25519, which older versions of age can open', async () => {
    const { digits } = await generateKey64(home);
    const stanza = ({ version }: BackupResult) =>
      readFileSync(join(root, 'store', version, 'backup.tar.age'), 'latin1').split(/[ \n]/)[2];
    expect(stanza(await backUp())).toBe('mlkem768x25519');
    expect(stanza(await backUp({ ...DEFAULT_OPTIONS, x25519: true }))).toBe('X25519');
    expect(await restored(digits)).toBe('alpha');
  });

  it('opens backups of earlier releases, whose X25519 identity was the key itself', async () => {
    const { digits } = await generateKey64(home);
    const recipient = await identityToRecipient(legacyIdentityOf(parseKey64(digits.reveal())).reveal());
    await home.saveKey64({ recipient });
    await backUp();
    expect(await checkKey64(home, async () => digits.reveal(), join(root, 'store'))).toMatchObject({
      compared: true,
    });
    expect(await restored(digits)).toBe('alpha');
  });

  it('keeps only the recipient, readable by its owner alone, and never the key', async () => {
    const { digits } = await generateKey64(home);
    const file = join(home.path, 'key64.json');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(statSync(home.path).mode & 0o777).toBe(0o700);
    expect(readFileSync(file, 'utf8').replaceAll('-', '')).not.toContain(digits.reveal().replaceAll('-', ''));
  });

  it('notices a wrong digit, from its recipient and from a backup', async () => {
    const digits = (await generateKey64(home)).digits.reveal();
    await backUp();
    const elsewhere = new DeviceHome(join(root, 'elsewhere'));
    expect(await checkKey64(home, async () => digits)).toMatchObject({ compared: true });
    expect(await checkKey64(elsewhere, async () => digits)).toMatchObject({ compared: false });
    for (const at of [0, 37, digits.length - 1]) {
      const ask = async () => mistyped(digits, at);
      await expect(checkKey64(home, ask)).rejects.toThrow(refused('malformed'));
      await expect(checkKey64(elsewhere, ask, join(root, 'store'))).rejects.toThrow(refused('malformed'));
    }
    await expect(
      restoreWithKey64(join(root, 'store'), join(root, 'back'), async () => mistyped(digits, 0), silent),
    ).rejects.toThrow('mistyped: compare its group 1');
  });

  it('can use a key that its owner already has', async () => {
    const { digits, recipient } = await generateKey64(new DeviceHome(join(root, 'first')));
    await expect(backUp()).rejects.toMatchObject({ code: 'configuration' });
    expect(await enterKey64(home, async () => digits.reveal())).toBe(recipient);
    expect(await backUp()).toMatchObject({ header: { recipient } });
  });
});
