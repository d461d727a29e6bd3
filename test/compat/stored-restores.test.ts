/**
 * Today's code restores a fleet from the snapshot of each release, and runs the fleets that each release restored.
 * writers/disaster-program.ts has the scenario of each user.
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Vault } from '../../src/client/index.ts';
import { SOFTHSM_MODULE } from '../../src/hsm/provisioning/locations.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { IS_LONG, isSince } from './releases.ts';
import { newDevice, recoveredKey, storedDevice } from './stored-devices.ts';
import { isTestedInDepth, releasesWith } from './stored-fixtures.ts';
import { NODES, PASSCODE, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES, SEED, WRONG_PASSCODE } from './stored-secrets.ts';

const SPARES_PROGRAM = fileURLToPath(new URL('./stored-spares-program.ts', import.meta.url));
const NEXT_PASSCODE = '47205918';

useCheapKdf();
let stored: StoredFleet;

function accessTo(nodes: readonly string[]): string {
  const urls = nodes.map(
    (node) => `http://127.0.0.1:${stored.readJson(`fleet/${node}/node.json`).metrics.port}`,
  );
  return `--secret-file snapshot.secret --metrics ${urls.join(' ')}`;
}

async function drill(snapshot: string, spare: string): Promise<void> {
  const token = `--module ${SOFTHSM_MODULE} --label ${spare} --pin-file fleet/${spare}/pin`;
  const { out } = await stored.succeeds(`token drill ${snapshot} ${token}`);
  expect(out).toMatch(/opens ([1-9]\d*) of \1 shares/);
}

/** What holds whichever release did the restore. */
function testAccounts(): void {
  test('no user has more guesses after the restore than before', async () => {
    const statusOf = async (user: string) => (await newDevice(stored, user)).status();
    expect(await statusOf('unchanged')).toMatchObject({ guessesLeft: 3 });
    expect(await statusOf('mistyped')).toMatchObject({ guessesLeft: 2 });
    expect(await statusOf('locked')).toMatchObject({ kind: 'locked' });
  });

  test('after the restore, a key and its secrets can be recovered at once, but changes must wait', async () => {
    const key = keyOf('unchanged');
    expect(await recoveredKey(stored, 'unchanged', PASSCODES.first)).toBe(key);
    const phone = await storedDevice(stored, 'unchanged');
    expect(await phone.status()).toMatchObject({ guessesLeft: 10 });
    expect(await phone.secrets(key)).toEqual(new Map([['seed', SEED]]));
    await expect(phone.store(NEXT_PASSCODE, key)).rejects.toMatchObject({ code: 'cooling-off' });
  });

  test.each(['changed', 'joined'])(
    'a phone re-uploads the account that %s after the snapshot',
    async (user) => {
      await (await storedDevice(stored, user)).status();
      expect(await recoveredKey(stored, user, PASSCODES.second)).toBe(keyOf(user));
    },
  );
}

function testCommandAndNewUser(): void {
  test('the CLI re-uploads its passcode from after the snapshot, and the recovery code restores its next backup', async () => {
    await stored.succeeds('setup --profile fleet/profile.json --user alice --home new');
    await stored.restores('alice.backup --home new --passcode-fd 3', PASSCODE);
    const { code, out } = await stored.holdfast('status --json --home alice');
    // Where the restore has left few guesses, the exit code says that the key is at risk.
    expect(code).toBe(JSON.parse(out).guessesLeft <= 5 ? 10 : 0);
    await stored.restores('alice.backup --home new --passcode-fd 3', PASSCODES.second);
    await stored.succeeds('backup files --to alice.next --home alice');
    await stored.restores('alice.next --home new --recovery-code-fd 3', stored.read('alice.code'));
  });

  test('a new user can store a key in the restored fleet', async () => {
    await (await newDevice(stored, 'newcomer')).store(NEXT_PASSCODE, keyOf('newcomer'));
    expect(await recoveredKey(stored, 'newcomer', NEXT_PASSCODE)).toBe(keyOf('newcomer'));
  });
}

function testEras(): void {
  test('a passcode that was set after the restore keeps its post-restore generation number and its guess count', async () => {
    const vault = await newDevice(stored, 'mistyped-after');
    expect(await vault.recover(WRONG_PASSCODE)).toMatchObject({ kind: 'wrong', guessesLeft: 5 });
    expect(await vault.recover(PASSCODES.first)).toMatchObject({
      key: keyOf('mistyped-after'),
      registration: { generation: expect.toSatisfy((generation) => generation > 2 ** 20) },
    });
  });

  test('a phone reports the key conflict that it has saved, until it is dismissed', async () => {
    const { account } = await storedDevice(stored, 'conflicted');
    expect(await account.conflicts()).toMatchObject([{ kind: 'passcode', state: 'replaced' }]);
    await account.dismissConflicts();
    expect(await account.conflicts()).toEqual([]);
    expect(await recoveredKey(stored, 'conflicted', PASSCODES.third)).toBe(keyOf('conflicted', 1));
  });

  test('a phone that was interrupted while it re-uploaded a rotation finishes the upload', async () => {
    await (await storedDevice(stored, 'half-back')).status();
    await expectRotated('half-back', await newDevice(stored, 'half-back'));
  });
}

const rotatedTablet = (): Promise<Vault> => storedDevice(stored, 'rotated', 'devices/rotated-tablet');

async function expectRotated(user: string, device: Vault): Promise<void> {
  const key = keyOf(user, 1);
  expect(await device.checkKey(keyOf(user))).toBe('replaced');
  expect(await device.recover(PASSCODES.second)).toMatchObject({ key });
  expect(await device.earlierKeys(key)).toEqual([keyOf(user)]);
  expect(await device.secrets(key)).toEqual(new Map([['seed', SEED]]));
}

describe.each(releasesWith('snapshot', '0.5'))('release $version', ({ version }) => {
  describe('its snapshot of a lost fleet', () => {
    beforeAll(async () => {
      stored = await StoredFleet.of(version, { part: 'snapshot' });
    });
    afterAll(() => stored?.remove());

    test.each(NODES)('passes the drill of the spare of %s', (node) =>
      drill('fleet.snapshot', `${node}-spare-1`),
    );

    if (isTestedInDepth(version))
      describe('restored from two of the three spares', { tags: 'long' }, () => {
        beforeAll(async () => {
          const nodes = NODES.slice(0, 2);
          const replaced = await stored.holdfast(`fleet ${nodes.join(' ')}`, [], {}, SPARES_PROGRAM);
          expect(replaced.code, replaced.err).toBe(0);
          await stored.start(['accounts']);
          await stored.startUnready(nodes);
          const entries = '--pinned fleet/fleet-entry.json --out fleet/restored-entry.json';
          await stored.succeeds(`operator propose-restore fleet.snapshot ${entries} ${accessTo(nodes)}`);
          await stored.stop(nodes);
          stored.edit(['fleet/*/node.json'], (text) =>
            text.replace('fleet-entry.json', 'restored-entry.json'),
          );
          await stored.startUnready(nodes);
          await stored.succeeds(`operator restore fleet.snapshot ${accessTo(nodes)}`);
        });

        testAccounts();
        testCommandAndNewUser();

        test('a phone re-uploads the rotation that it made after the snapshot', async () => {
          await (await storedDevice(stored, 'rotated')).status();
          await expectRotated('rotated', await rotatedTablet());
        });
      });
  });
});

describe.each(['pinned', 'logged'] as const)('a %s fleet', (mode) => {
  const releases = releasesWith(`restored-${mode}`, IS_LONG ? '0.5' : '0.6');

  describe.each(releases)('that $version restored', ({ version }) => {
    beforeAll(async () => {
      stored = await StoredFleet.of(version, { part: `restored-${mode}` });
      await stored.start(['accounts', ...NODES]);
    });
    afterAll(() => stored?.remove());

    testAccounts();
    if (isSince(version, '0.6')) testEras();
    if (mode === 'logged' && isTestedInDepth(version)) testCommandAndNewUser();
    // The logged fleet has the same devices.
    if (mode === 'pinned' && !isTestedInDepth(version)) return;

    test('a re-uploaded rotation is kept, for a phone with its state from before or after the restore', async () => {
      await expectRotated('rotated', await rotatedTablet());
      for (const state of ['devices/rotated-phone-before', 'devices/rotated-phone']) {
        const phone = await storedDevice(stored, 'rotated', state);
        expect(await phone.checkKey(keyOf('rotated', 1))).toBe('current');
      }
    });

    test('a phone from before the restore undoes no change that was made after it', async () => {
      const phone = await storedDevice(stored, 'changed-again');
      // It may report the conflict.
      await phone.status().catch(() => undefined);
      expect(await recoveredKey(stored, 'changed-again', PASSCODES.third)).toBe(keyOf('changed-again'));
    });

    test.each([
      ['changed-again', 'tablet'],
      ['joined-after', 'phone'],
    ])('%s, who set a passcode after the restore, changes it on the same %s', async (user, device) => {
      const vault = await storedDevice(stored, user, `devices/${user}-${device}`);
      expect(await vault.checkKey(keyOf(user))).toBe('current');
      await vault.store(NEXT_PASSCODE, keyOf(user));
      expect(await recoveredKey(stored, user, NEXT_PASSCODE)).toBe(keyOf(user));
    });

    if (mode === 'pinned')
      test('the next snapshot opens with a spare that the restore made', async () => {
        const takeAndDrill = async () => {
          rmSync(stored.path('next.snapshot'), { force: true });
          await stored.succeeds(
            `operator snapshot next.snapshot --entry fleet/restored-entry.json ${accessTo(NODES)}`,
          );
          await drill('next.snapshot', 'node-1-spare-2');
        };
        // The nodes may still be copying the latest shares for their spares.
        await vi.waitFor(takeAndDrill, { timeout: 120_000, interval: 5000 });
      });

    if (mode === 'logged')
      test('the evidence names the restore, and the log takes the next entry', async () => {
        const { out } = await stored.holdfast(
          'verify evidence --root fleet/root.json --allow-simulated --explain',
        );
        // No approval proves that the old tokens are gone.
        expect(out.match(/(?<=^BAD +)\w+/gm)).toEqual(['tokens']);
        expect(out).toMatch(/restore/);
        await stored.start(['witness', 'third-party']);
        await stored.succeeds('operator publish --end-readmission --config fleet/operator/operator.json');
        const phone = await storedDevice(stored, 'unchanged');
        expect(await phone.checkKey(keyOf('unchanged'))).toBe('current');
      });
  });
});
