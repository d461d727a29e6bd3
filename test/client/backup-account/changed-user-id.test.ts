/** Tests a device on which the app's `userId` of a person changes, while the login's subject stays. */
import '../fast-crypto.ts';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { BackupAccount } from '../../../src/client/index.ts';
import { fileStorage } from '../../../src/client/platforms/node/files.ts';
import { openBackupAccount } from '../../../src/client/platforms/node/main.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';

const DONE = { kind: 'done' };

let passcode: string;
let folder: string;
let fleet: MemoryFleet;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-user-ids-'));
  vi.stubEnv('XDG_STATE_HOME', folder);
  fleet = new MemoryFleet();
  passcode = '830947';
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

const files = (): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));

const isOnDisk = (key: string): boolean => files().some((file) => readFileSync(file, 'latin1').includes(key));

/** Leaves the device as release 0.9 did, which kept no list of an account's records. */
function removeLists(): void {
  for (const file of files()) if (file.includes('holdfast.records.')) rmSync(file);
}

async function turnOn(account: BackupAccount): Promise<string> {
  expect(await account.turnOn({ passcode })).toMatchObject(DONE);
  return (await account.exportKey())!;
}

const signOut = (account: BackupAccount) => account.signOut({ accept: ['keys-on-device'] });

describe.each([
  ['the default key store', () => ({})],
  ["the app's own key store", () => ({ keyStore: fileStorage(join(folder, 'own')) })],
])('with %s', (_, stores) => {
  function open(userId: string, subject = 'subject-17', on = fleet, more = {}): BackupAccount {
    const { storage: __, ...options } = on.optionsFor(subject);
    return openBackupAccount({
      ...options,
      userId,
      patienceMs: 200,
      verifyPerson: () => true,
      ...stores(),
      ...more,
    });
  }

  it.each([
    ['this release', () => undefined],
    ['release 0.9', removeLists],
  ])('a key that %s has saved is carried over, and a sign-out removes every copy', async (_release, age) => {
    const key = await turnOn(open('old@example.org'));
    age();
    const renamed = open('new@example.org');
    expect(await renamed.refresh()).toMatchObject({ screen: 'on', canBackUp: true });
    expect(await renamed.exportKey()).toBe(key);
    expect(await renamed.signOut()).toMatchObject({ kind: 'confirm' });
    expect(await signOut(renamed)).toMatchObject(DONE);
    expect(isOnDisk(key)).toBe(false);
    expect(await open('old@example.org').refresh()).toMatchObject({ screen: 'needs-unlock', alerts: [] });
  });

  it('a sign-out without the network removes every copy, also of the key from before a rotation', async () => {
    const earlier = await turnOn(open('old@example.org'));
    const renamed = open('new@example.org');
    expect(await renamed.reportLostDevice('tiger 592816')).toMatchObject(DONE);
    const key = (await renamed.exportKey())!;
    fleet.stop(1, 2, 3);
    expect(await signOut(renamed)).toMatchObject(DONE);
    expect([isOnDisk(earlier), isOnDisk(key)]).toEqual([false, false]);
  });

  it('a sign-out under the new id removes the old copy, even as the first call', async () => {
    const key = await turnOn(open('old@example.org'));
    expect(await signOut(open('new@example.org'))).toMatchObject(DONE);
    expect(isOnDisk(key)).toBe(false);
  });

  it('a sign-out removes the copies that release 0.9 has left, and those of a later key', async () => {
    await open('new@example.org').refresh();
    const earlier = await turnOn(open('old@example.org'));
    removeLists();
    expect(await open('old@example.org').reportLostDevice('tiger 592816')).toMatchObject(DONE);
    const key = (await open('old@example.org').exportKey())!;
    removeLists();
    expect(await signOut(open('new@example.org'))).toMatchObject(DONE);
    expect([isOnDisk(earlier), isOnDisk(key)]).toEqual([false, false]);
  });

  it('a sign-out removes a backup key although the new id keeps only owner keys', async () => {
    const key = await turnOn(open('old@example.org'));
    await signOut(open('new@example.org', 'subject-17', fleet, { keep: 'owner-key' }));
    expect(isOnDisk(key)).toBe(false);
  });

  it('a damaged record of the old id does not block a sign-out', async () => {
    const key = await turnOn(open('old@example.org'));
    const old = files().find((file) => readFileSync(file, 'latin1').includes(key))!;
    await open('new@example.org').refresh();
    writeFileSync(old, '{');
    expect([(await signOut(open('new@example.org'))).kind, isOnDisk(key)]).toEqual(['done', false]);
  });

  it("a person's record gets no key of another whose login the app passes by mistake", async () => {
    const key = await turnOn(open('dana'));
    await turnOn(open('eve', 'subject-18'));
    for (const _ of [1, 2]) await open('eve').refresh();
    expect(await open('eve', 'subject-18').keysForRestore()).not.toContain(key);
  });

  it.each([
    ['another person', () => open('eve', 'subject-18')],
    ['the same subject of another service', () => open('other', 'subject-17', new MemoryFleet())],
  ])("%s neither gets nor removes the owner's key", async (_who, openOther) => {
    const key = await turnOn(open('dana'));
    for (const age of [() => undefined, removeLists]) {
      age();
      const other = openOther();
      if ((await other.refresh()).screen === 'off') await turnOn(other);
      expect(await other.keysForRestore()).not.toContain(key);
      await signOut(other);
      expect(await open('dana').exportKey()).toBe(key);
    }
  });

  it.each(['person', 'service'])(
    'another %s with the same key does not get it from this one',
    async (what) => {
      const key = await turnOn(open('dana'));
      removeLists();
      const [subject, on] = what === 'person' ? ['subject-18', fleet] : ['subject-17', new MemoryFleet()];
      await (await on.connect(subject)).store('tiger 592816', key);
      const other = open('eve', subject, on);
      expect(await other.refresh()).toMatchObject({ screen: 'needs-unlock' });
      await other.unlock({ passcode: 'tiger 592816' });
      await signOut(other);
      expect(await open('dana').exportKey()).toBe(key);
    },
  );

  it('a key that the fleet does not show to be the account’s stays where it is', async () => {
    const old = open('old@example.org');
    const before = await turnOn(old);
    await old.turnOff({ accept: ['backups'] });
    await (await fleet.connect('subject-17')).store(passcode, 'a1'.repeat(32));
    const renamed = open('new@example.org');
    await renamed.unlock({ passcode });
    expect(await renamed.keysForRestore()).not.toContain(before);
    await signOut(renamed);
    expect(await open('old@example.org').keysForRestore()).toEqual([before]);
  });

  it('no sequence of calls under three ids leaves a key after a sign-out, or loses one before', async () => {
    const keys = [await turnOn(open('a'))];
    const calls = fc.constantFrom('unlock', 'unlock', 'rotate', 'rotate', 'signOut');
    let hasKey = true;
    for (const [call, id] of await fc.sample(fc.tuple(calls, fc.constantFrom('a', 'b', 'c')), {
      seed: 2,
      numRuns: 30,
    })) {
      const account = open(id);
      expect((await account.refresh()).screen, `${call} ${id}`).toBe(hasKey ? 'on' : 'needs-unlock');
      if (call === 'unlock') hasKey = (await account.unlock({ passcode })).kind === 'done';
      if (call === 'rotate' && hasKey) {
        passcode = `tiger 59281${keys.length}`;
        expect(await account.reportLostDevice(passcode)).toMatchObject(DONE);
        keys.push((await account.exportKey())!);
      }
      if (call !== 'signOut') continue;
      await signOut(account);
      hasKey = false;
      expect(keys.filter(isOnDisk)).toEqual([]);
    }
    expect(keys.length).toBeGreaterThan(1);
  });
});
