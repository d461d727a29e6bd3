/** Tests that the CLI's files can cancel a change and approve none, once the account has a recovery code. */
import '../../client/backup-account/world.ts';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HoldfastError } from '#protocol/base';
import { ownerScalar } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { deleteKey } from '../../../src/backup/device/account/delete.ts';
import { adoptKey, forgetKey, keepKey } from '../../../src/backup/device/account/key.ts';
import { cancelAnnounced, makeRecoveryCode } from '../../../src/backup/device/account/methods.ts';
import { changePasscode } from '../../../src/backup/device/account/passcode.ts';
import { keyOfDigits } from '../../../src/backup/device/account/recipient.ts';
import { rotateKey } from '../../../src/backup/device/account/rotate.ts';
import type { Session } from '../../../src/backup/device/account/session.ts';
import type { Unlock } from '../../../src/backup/device/account/unlock.ts';
import { checkKey, recordKeysOf } from '../../../src/backup/device/backups/key-check.ts';
import { recordKeyOf } from '../../../src/backup/format/record.ts';
import { needsOwnerKey } from '../../../src/client/account/device/cancel-key.ts';
import type { AccountReading, Vault } from '../../../src/client/index.ts';
import { toBase64url, toHex } from '../../../src/protocol/base/bytes.ts';
import { withLongTimeouts } from '../../client/backup-account/world.ts';
import { answering, NEW_PIN, PIN, rotation, setUp, Terminal, typing, yes } from './terminal.ts';

withLongTimeouts();

/** The distance between the moments at which a command is interrupted. */
const STEP = process.env['HOLDFAST_LONG'] ? 1 : 5;

const withPin = answering({ passcode: PIN });
const neverAsked: Unlock = { method: PASSCODE, ask: () => expect.fail('the person was asked') };
const makeCode = (session: Session) => makeRecoveryCode(session, withPin, () => undefined, yes);
const adopt = (session: Session) => adoptKey(session, withPin);

async function withCode() {
  const made = await setUp();
  await made.laptop.run(makeCode);
  return made;
}

/** Tells whether any of the device's files has the private owner key of this backup key. */
function hasOwnerKey({ files }: Terminal, key: string): boolean {
  const scalar = ownerScalar(key).reveal();
  return [toHex(scalar), toBase64url(scalar)].some((form) => [...files.values()].join().includes(form));
}

async function expectVeto(laptop: Terminal, stranger: Vault, how = neverAsked): Promise<void> {
  await stranger.startOver();
  await laptop.run((session) => cancelAnnounced(session, how, () => undefined));
  expect(await stranger.announced()).toEqual([]);
}

test('with a recovery code, the files delete nothing, but cancel and back up without a question', async () => {
  const { laptop, key, other } = await setUp();
  expect(hasOwnerKey(laptop, key)).toBe(true);
  await laptop.run(makeCode);
  expect(hasOwnerKey(laptop, key)).toBe(false);
  const results = await laptop.run(async ({ account }) => [
    await account.turnOff({ accept: ['backups'] }),
    await account.removeMethod(account.state.methods[1]!.id),
  ]);
  expect(results).toMatchObject([{ reason: 'needs-unlock' }, { reason: 'needs-unlock' }]);
  await expectVeto(laptop, other);
  const { key: prepared, risks } = await laptop.run(checkKey);
  expect(prepared?.recordKey?.reveal()).toEqual(recordKeyOf(keyOfDigits(key)).reveal());
  expect([risks, laptop.lines]).toEqual([[], []]);
});

test('a change of the passcode keeps the veto, and never writes the owner key', async () => {
  const { laptop, key, other } = await withCode();
  const written = vi.spyOn(laptop.phone.keyStore, 'setItem');
  await laptop.run((session) => changePasscode(session, withPin, typing(NEW_PIN)));
  expect(JSON.stringify(written.mock.calls)).not.toContain(toHex(ownerScalar(key).reveal()));
  await expectVeto(laptop, other);
});

test('a new device has only the cancel key after its first unlock, and deletes the account after another', async () => {
  const { world, key, other } = await withCode();
  const next = new Terminal(world);
  await next.run(adopt);
  expect(hasOwnerKey(next, key)).toBe(false);
  await expectVeto(next, other);
  expect(await next.run((session) => deleteKey(session, [withPin]))).toMatchObject([
    { done: true },
    { done: true },
  ]);
});

test('if the code was added elsewhere, the owner key stays with a warning until the next unlock', async () => {
  const { laptop, key, other } = await setUp();
  await other.addRecoveryCode(key);
  await laptop.run(checkKey);
  expect(laptop.lines).toEqual([expect.stringMatching(/can delete your backup key.*key --adopt/)]);
  await expectVeto(laptop, other);
  await laptop.run(adopt);
  await laptop.run(checkKey);
  expect([laptop.lines, hasOwnerKey(laptop, key)]).toEqual([[], false]);
});

test.each(['replaced', 'removed'])(
  'if the code is %s elsewhere, each backup reports that until an unlock brings the veto back',
  async (change) => {
    const { laptop, key, other } = await withCode();
    const code = (await other.account.methods()).find(({ method }) => method.kind === 'recovery-code')!;
    await (change === 'replaced' ? other.addRecoveryCode(key) : other.account.remove(code, key));
    const lost = expect.stringContaining('cannot cancel');
    expect((await laptop.run(checkKey)).risks).toContainEqual(lost);
    await expectVeto(laptop, other, withPin);
    expect((await laptop.run(checkKey)).risks).not.toContainEqual(lost);
    expect(hasOwnerKey(laptop, key)).toBe(change === 'removed');
    await expectVeto(laptop, other);
  },
);

test.each(['kill', 'offline'] as const)(
  'wherever a new code is interrupted (%s), the device keeps its veto after the next backup',
  async (kind) => {
    for (let at = 0; ; at += STEP) {
      const { laptop, other } = await withCode();
      const outcome = await laptop.try(async (session) => makeCode(session).then(() => 'done'), { kind, at });
      await laptop.run(checkKey);
      await expectVeto(laptop, other);
      if (outcome.value === 'done') return;
    }
  },
);

test('after a rotation and a new code, no owner key is left, and the records of both keys open', async () => {
  const { world, laptop, key, other } = await withCode();
  await laptop.run((session) => rotateKey(session, rotation(PIN, NEW_PIN)));
  await expectVeto(laptop, other);
  await laptop.run((session) =>
    makeRecoveryCode(session, answering({ passcode: NEW_PIN }), () => undefined, yes),
  );
  const opened = await (await world.stranger()).recover(NEW_PIN);
  const newKey = opened.kind === 'opened' ? opened.key : expect.fail(opened.kind);
  expect([hasOwnerKey(laptop, key), hasOwnerKey(laptop, newKey)]).toEqual([false, false]);
  const { current, earlier } = await laptop.run(recordKeysOf);
  expect([...current, ...earlier].map((found) => found.reveal())).toEqual(
    [newKey, key].map((digits) => recordKeyOf(keyOfDigits(digits)).reveal()),
  );
  await expectVeto(laptop, other);
});

test('a device that forgets a kept key is left with the cancel key', async () => {
  const { laptop, key, other } = await setUp();
  await laptop.run((session) => keepKey(session, withPin));
  await laptop.run(makeCode);
  // The command opens the account as one that keeps no backup key.
  await laptop.home.remove('kept.json');
  await laptop.run((session) => forgetKey(session, yes));
  expect(hasOwnerKey(laptop, key)).toBe(false);
  await expectVeto(laptop, other);
});

test('a deletion saves the owner key first, so that the veto outlives the code if it is interrupted', async () => {
  const { laptop, key, other } = await withCode();
  const deleting = vi.spyOn(Object.getPrototypeOf(other.account), 'delete');
  onTestFinished(() => deleting.mockRestore());
  const hadOwnerKey: boolean[] = [];
  deleting.mockImplementation(async () => {
    hadOwnerKey.push(hasOwnerKey(laptop, key));
    throw new HoldfastError('no-quorum', 'the connection is lost');
  });
  await laptop.try((session) => deleteKey(session, [withPin]));
  expect(hadOwnerKey).toEqual([true]);
});

test('the owner key is saved during a move, after a restore, and while an earlier key may have a method', () => {
  const settled = {
    methods: [{ id: 'code' }],
    unmoved: 'nothing',
    otherOwners: [],
    conflicts: [],
    isComplete: true,
  };
  const current = { owner: 'new', status: 'active', cancelKey: { scalar: '', method: 'code' } } as const;
  const earlier = { owner: 'old', status: 'earlier' } as const;
  const savedWith = (change: object) => {
    const reading = { ...settled, ...change } as unknown as AccountReading;
    return [current, earlier].filter((stored) => needsOwnerKey(stored, { reading }));
  };
  expect(savedWith({})).toEqual([]);
  expect(savedWith({ unmoved: 'rest' })).toEqual([current]);
  expect(savedWith({ conflicts: [{ kind: 'recovery-code' }] })).toEqual([current]);
  expect(savedWith({ otherOwners: ['old'] })).toEqual([current, earlier]);
  expect(savedWith({ isComplete: false })).toEqual([earlier]);
});
