/**
 * Invariants 5 to 8 of docs/spec/restore.md, with thieves. Fleets are dear and accounts are cheap, so many accounts live through one
 * restore, each with its own script. The tests build on each other.
 */

import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey } from '../../../src/client/index.ts';
import { reconciledKeyOf } from '../../../src/client/vault/fleet-restore/conflicts.ts';
import { draw } from '../../draw.ts';
import type { Device } from './devices.ts';
import { Disaster, type Fate } from './disaster.ts';
import { type Script, script } from './scripts.ts';
import { type Credentials, generationIn, User } from './user.ts';

const LONG_FACTOR = process.env['HOLDFAST_LONG'] === '1' ? 8 : 1;
export const TIMEOUT_MS = 300_000 * LONG_FACTOR;
export const MONTH_MS = 31 * 86_400_000;
const NEXT_PASSCODE = '71850394';

export interface Plan {
  readonly fates: readonly Fate[];
  /** The number of accounts whose whole script is generated. */
  readonly generated: number;
  /** Further accounts, whose scripts have these parts in every run. */
  readonly fixed: readonly Partial<Script>[];
}

export const invariant = (name: string, check: () => Promise<void>): void => test(name, check, TIMEOUT_MS);

export async function drawUsers(
  disaster: Disaster,
  { fates, generated, fixed }: Plan,
): Promise<readonly User[]> {
  const seed = (fc.readConfigureGlobal().seed ?? 0) + fates.length;
  const scripts = await draw(script, seed, fixed.length + generated * LONG_FACTOR);
  return scripts.map((drawn, i) => new User(disaster, `user ${i}`, { ...drawn, ...fixed[i] }));
}

export async function liveUntilDisaster(disaster: Disaster, users: readonly User[]): Promise<void> {
  for (const user of users) {
    for (const action of user.script.beforeSnapshot) await user.act('phone', action);
    user.inSnapshot = user.current;
  }
  await disaster.takeSnapshot();
  for (const user of users) {
    for (const [role, action] of user.script.afterSnapshot) await user.act(role, action);
    user.left = await user.records();
  }
}

/** Asks the members which shares have opened, because a guess would change the counts. */
async function expectAllToOpen({ fleet: { first: nodes }, running }: Disaster, when: string): Promise<void> {
  for (const site of running) {
    const unopened = async (): Promise<readonly unknown[]> => {
      const { holdings } = await nodes.core(site).member.inventory(undefined, 1000);
      return holdings.filter(({ share }) => share === 'missing');
    };
    // Catch-up may be between a record and its acknowledgement.
    await expect.poll(unopened, { timeout: 10_000, message: `node ${site}, ${when}` }).toEqual([]);
  }
}

async function callWhileClosed(user: User, step: number, when: string): Promise<void> {
  const { whileClosed, inTime } = user.script;
  const [role, name] = whileClosed[step]!;
  const isAway = (role === 'phone' || role === 'tablet') && !inTime.includes(role);
  const got = await user.call(isAway ? 'new' : role, name);
  if (user.current === undefined) return;
  // Through a survivor, a device may have brought back a deletion.
  if ([...user.credentials.values()].includes(undefined)) return;
  const results = [got, await user.call('new', 'status')];
  expect(JSON.stringify(results, ['kind', 'access']), `${when}, ${user}`).not.toContain('nothing');
}

async function comeBack(user: User): Promise<void> {
  const { inTime, read, cutAfter } = user.script;
  for (const role of inTime) {
    const { network } = await user.device(role);
    network.requestsLeft = cutAfter;
    await user.call(role, read);
    network.requestsLeft = Infinity;
    expect(await user.call(role, read), `${user}`).not.toBe('no-quorum');
    expect(generationIn(await user.record(PASSCODE)), `${user}`).toBeGreaterThanOrEqual(user.seen[role]);
  }
}

const inForce = async (user: User): Promise<Credentials | undefined> =>
  user.credentials.get(generationIn(await user.record(PASSCODE)));

async function expectAsLeft(user: User): Promise<void> {
  // A device holds removals back while the passcode that it saw without copies is missing.
  if (user.script.afterSnapshot.some(([, action]) => action === 'look as 0.5'))
    await user.call(user.script.inTime[0]!, 'status');
  expect((await user.records()).map(generationIn), `${user}`).toEqual(user.left.map(generationIn));
  for (const role of user.script.inTime)
    expect(await user.call(role, 'status'), `${user}`).not.toHaveProperty('conflicts');
}

async function expectNothingTaken(user: User): Promise<void> {
  const key = user.inSnapshot?.key;
  if (key === undefined || (await inForce(user))?.key !== key) return;
  const { vault } = await user.device('new');
  const { beforeSnapshot } = user.script;
  if (beforeSnapshot.includes('code'))
    expect(await vault.account.registration(RECOVERY_CODE), `${user}`).toBeDefined();
  if (beforeSnapshot.includes('secret'))
    expect((await vault.secrets(key)).size, `${user}`).toBeGreaterThan(0);
}

async function expectNoticeAndKey(user: User, takenMs: number): Promise<void> {
  const { vault } = await user.device('new');
  const credentials = await inForce(user);
  if (credentials === undefined) return expect(await vault.status(), `${user}`).toEqual({ kind: 'nothing' });
  expect(await user.call('new', 'recover'), `${user}`).toBe('hesitated');
  expect(await vault.status(), `${user}`).toMatchObject({ guessesLeft: 3, fromSnapshot: { takenMs } });
  expect(await vault.recover(credentials.passcode), `${user}`).toMatchObject({ key: credentials.key });
}

/** An app discards a key when it hears of no conflict. */
async function keepsUnreadableConflicts({ vault, storage }: Device): Promise<void> {
  const conflicts = await vault.account.conflicts();
  const { getItem } = storage;
  const failing = vi.spyOn(storage, 'getItem').mockImplementation(async (name) => {
    if (name.endsWith(reconciledKeyOf(vault.account.id))) throw new Error('locked');
    return getItem(name);
  });
  expect(await vault.status()).toMatchObject({ kind: 'stored' });
  await expect(vault.account.conflicts()).rejects.toMatchObject({ code: 'device-storage' });
  failing.mockRestore();
  expect(await vault.account.conflicts()).toEqual(conflicts);
}

async function changeThenComeBack(user: User): Promise<void> {
  const restored = generationIn(await user.record(PASSCODE));
  const key = (await inForce(user))?.key ?? generateKey();
  const { vault } = await user.device('new');
  await vault.store(NEXT_PASSCODE, key);
  const status = await vault.status();
  expect(status, `${user}`).toMatchObject({ guessesLeft: 10 });
  expect(status, `${user}`).not.toHaveProperty('fromSnapshot');
  const changed = (await user.records()).map(generationIn);

  for (const role of ['phone', 'tablet'] as const) {
    const late = (await user.device(role)).vault;
    await late.status();
    const { conflicts = [] } = await late.status();
    if (user.seen[role] > restored)
      expect(
        conflicts.map(({ kind }) => kind),
        `${user}`,
      ).toContain('passcode');
    if (conflicts.length > 0) await keepsUnreadableConflicts(await user.device(role));
    await late.account.dismissConflicts();
    expect(await late.status(), `${user}`).not.toHaveProperty('conflicts');
  }
  expect((await user.records()).map(generationIn), `${user}`).toEqual(changed);
  expect(await vault.recover(NEXT_PASSCODE), `${user}`).toMatchObject({ key });
}

/** @returns the users, for further tests in the restored fleet */
export function testRestore(plan: Plan): () => readonly User[] {
  let disaster: Disaster;
  let users: readonly User[];
  const { fates } = plan;
  const complete = (): readonly User[] => users.filter((user) => user.script.inTime.length === 2);

  beforeAll(async () => {
    disaster = await Disaster.prepare(fates);
    users = await drawUsers(disaster, plan);
    await liveUntilDisaster(disaster, users);
  }, TIMEOUT_MS);
  afterAll(() => disaster?.fleet.first.close());

  invariant(
    'until the fleet opens, no account looks empty, and no call leaves a record that does not open',
    async () => {
      let step = 0;
      for await (const when of disaster.restore()) {
        for (const user of users) {
          await callWhileClosed(user, step, when);
          // A survivor takes the dead tokens for alive until it has heard of their successors.
          if (fates.includes('survivor')) continue;
          await user.replayWithoutCopies('client');
          if (user.inSnapshot) await user.replayWithoutCopies('peer');
        }
        await expectAllToOpen(disaster, when);
        step += 1;
      }
    },
  );

  invariant('neither a stolen key nor a record without copies changes a restored account', async () => {
    for (const user of users) {
      if ((await inForce(user)) === undefined) continue;
      const before = (await user.records()).map(generationIn);
      await user.call('thief', user.script.theft);
      await user.replayWithoutCopies('client');
      await user.replayWithoutCopies('peer');
      expect((await user.records()).map(generationIn), `${user}`).toEqual(before);
    }
  });

  invariant(
    'one call brings back the passcode that a device has seen, and one by each brings back every slot',
    async () => {
      for (const user of users) await comeBack(user);
      for (const user of complete()) await expectAsLeft(user);
      await expectAllToOpen(disaster, 'after the calls');
    },
  );

  invariant('while a rotation is missing, the old key keeps its recovery code and its secrets', async () => {
    for (const user of users) await expectNothingTaken(user);
  });

  invariant(
    "a new device hears the snapshot's time before its guess, no read has spent one, and the key opens",
    async () => {
      for (const user of users) await expectNoticeAndKey(user, disaster.takenMs);
    },
  );

  invariant('after the waiting time, a key that was rotated out deletes nothing', async () => {
    disaster.fleet.first.laterMs += MONTH_MS;
    for (const user of complete().filter(({ current, inSnapshot }) => current?.key !== inSnapshot?.key)) {
      await user.call('thief', 'delete');
      await expectAsLeft(user);
    }
  });

  invariant(
    'a device that comes after a change undoes nothing, and reports the conflict until it is dismissed',
    async () => {
      for (const user of users) if (!complete().includes(user)) await changeThenComeBack(user);
    },
  );

  return () => users;
}
