/**
 * Tests that HSMs filled by sign-ups keep nobody from rotating a key, and that their reserve keeps nobody
 * from moving.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { generateKey } from '../../../src/client/index.ts';
import type { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import type { MemoryNode } from '../../../src/client/platforms/testing/node.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { envelope } from '../../../src/protocol/codec/client-api.ts';
import { encodeJson } from '../../../src/protocol/codec/json.ts';
import { runs } from '../../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from '../device.ts';
import { fillToken, fillToReserve, watchNodes } from '../watch-nodes.ts';
import {
  activeKinds,
  activeRegistrations,
  attempt,
  connectThrough,
  fullAccount,
  interruptAfter,
  offline,
  plainAccount,
  refused,
  SEED,
  secret,
} from './account.ts';

const THIRD_PIN = '60937152';

/**
 * Starts to watch the nodes.
 * @returns a function that lists the nodes of the active fleet
 */
function watchActiveNodes(): (fleet: MemoryFleet) => Promise<readonly MemoryNode[]> {
  const seen = watchNodes();
  return async (fleet) => {
    const vault = await fleet.connect('visitor');
    await vault.status();
    return seen().filter(({ member }) => member.fleet.id === clientOf(vault).fleet);
  };
}

async function expectNoPower(fleet: MemoryFleet, old: string): Promise<void> {
  const owners = (await activeRegistrations(fleet)).map(({ core }) => core.ownerKey);
  expect(owners).not.toContainEqual(ownerOf(secret(old)).publicKey);
}

test('rotate revokes the old key and loses nothing, whichever HSMs are full and wherever it is interrupted', async () => {
  const nodesOf = watchActiveNodes();
  await fc.assert(
    fc.property(
      fc.subarray([0, 1, 2], { minLength: 2 }),
      fc.integer({ min: 1, max: 12 }),
      async (full, writes) => {
        const { fleet, vault, key, device } = await fullAccount();
        for (const [i, node] of (await nodesOf(fleet)).entries()) if (full.includes(i)) fillToken(node);
        await attempt((await connectThrough(fleet, interruptAfter(writes))).rotate(key, NEW_PIN));
        const second = await (await device()).rotate(key, NEW_PIN);
        expect(await activeKinds(fleet)).toEqual(['passcode', 'secrets']);
        await expectNoPower(fleet, key);
        await attempt((await device()).account.delete({ owners: [ownerOf(secret(key))] }));
        expect(await vault.account.lastRotation()).toBe('rotated');
        expect((await vault.account.read()).rotation).toBe('rotated');

        await vault.addRecoveryCode(second.key);
        const third = await vault.rotate(second.key, THIRD_PIN);
        expect(await (await device()).recover(THIRD_PIN)).toMatchObject({ key: third.key });
        expect(await vault.earlierKeys(third.key)).toEqual([second.key, key]);
        expect(await vault.secrets(third.key)).toEqual(new Map([['seed', SEED]]));
      },
    ),
    { numRuns: runs(4, 60) },
  );
}, 600_000);

test('with one HSM full and another node down, rotate revokes the old key, and finishes once that node is back', async () => {
  const nodesOf = watchActiveNodes();
  const { fleet, vault, key } = await fullAccount();
  const [full, down] = (await nodesOf(fleet)) as [MemoryNode, MemoryNode];
  fillToken(full);
  down.isUp = false;
  // The third node has voted for a history, so the call cannot confirm that nothing is left.
  const abort = new AbortController();
  const rotating = attempt(vault.rotate(key, NEW_PIN, { signal: abort.signal }));
  await expect.poll(() => activeKinds(fleet), { timeout: 60_000 }).toEqual(['passcode', 'secrets']);
  await expect.poll(() => expectNoPower(fleet, key).then(() => true, String), { timeout: 60_000 }).toBe(true);
  abort.abort();
  await rotating;
  fleet.start(1, 2, 3);
  expect(await vault.rotate(key, NEW_PIN)).toMatchObject({ resumed: true, unfinished: [] });
});

/** Creates an account in full HSMs, whose passcode carries as many earlier keys as it can. */
async function withFiftyKeys() {
  const nodesOf = watchActiveNodes();
  const account = await plainAccount();
  const undo = (await nodesOf(account.fleet)).map(fillToken);
  const earlierKeys = Array.from({ length: 49 }, generateKey);
  const { key } = await account.vault.rotate(account.key, NEW_PIN, { earlierKeys });
  return { ...account, key, earlier: [account.key, ...earlierKeys], undo };
}

test('with full HSMs, rotate drops the 51st earlier key only with consent', async () => {
  const { vault, key, earlier } = await withFiftyKeys();
  await expect(vault.rotate(key, THIRD_PIN)).rejects.toMatchObject(refused('too-large', { earlierKeys: 51 }));
  expect(await vault.earlierKeys(key)).toEqual(earlier);
  const done = await vault.rotate(key, THIRD_PIN, { dropOldestKeys: true });
  expect(await vault.earlierKeys(done.key)).toEqual([key, ...earlier].slice(0, 50));
});

test.each([1, 2, 3, 4])(
  'once the HSMs have room, a rotation that is interrupted after %i writes keeps the 51st key',
  async (writes) => {
    const { fleet, key, earlier, undo, device } = await withFiftyKeys();
    for (const makeRoom of undo) makeRoom();
    await attempt((await connectThrough(fleet, interruptAfter(writes))).rotate(key, THIRD_PIN));
    const other = await device();
    const done = await other.rotate(key, THIRD_PIN);
    expect(await other.earlierKeys(done.key)).toEqual([key, ...earlier]);
  },
);

test('a repeated rotate reports token-full if there is no room for a key that it adds', async () => {
  const nodesOf = watchActiveNodes();
  const { fleet, vault, key } = await fullAccount();
  for (const node of await nodesOf(fleet)) fillToken(node);
  await attempt((await connectThrough(fleet, interruptAfter(2))).rotate(key, NEW_PIN));
  const repeated = vault.rotate(key, NEW_PIN, { earlierKeys: [generateKey()] });
  await expect(repeated).rejects.toMatchObject({ code: 'token-full' });
  await expectNoPower(fleet, key);
});

test('HSMs with only their reserved space left refuse a sign-up, but serve existing and deleted accounts', async () => {
  const nodesOf = watchActiveNodes();
  const { fleet, vault, key } = await plainAccount();
  for (const node of await nodesOf(fleet)) fillToReserve(node);
  await expect((await fleet.connect('bob')).store(PIN, generateKey())).rejects.toMatchObject({
    code: 'token-full',
  });
  await vault.addRecoveryCode(key);
  await vault.setSecret(key, 'seed', SEED);
  const done = await vault.rotate(key, NEW_PIN);
  expect(await activeKinds(fleet)).toEqual(['passcode', 'secrets', 'key-history']);
  await vault.delete(done.key);
  await vault.store(PIN, generateKey());
});

test.each(['move', 'rotate'] as const)(
  'a new fleet with only its reserved space left accepts an account that arrives by %s',
  async (call) => {
    const nodesOf = watchActiveNodes();
    const { fleet, key, device } = await fullAccount();
    fleet.replace();
    for (const node of await nodesOf(fleet)) fillToReserve(node);
    await expect((await fleet.connect('bob')).store(PIN, generateKey())).rejects.toMatchObject({
      code: 'token-full',
    });
    const vault = await device();
    if (call === 'move') expect(await vault.move(key)).toMatchObject({ left: [] });
    else expect(await vault.rotate(key, NEW_PIN)).toMatchObject({ unfinished: [] });
  },
);

test('finishStartOver deletes nothing if the new fleet has no room for the new key', async () => {
  const nodesOf = watchActiveNodes();
  const { fleet, vault, key, device } = await plainAccount();
  const { handle } = await vault.startOver();
  fleet.advance(7 * DAY_MS);
  fleet.replace();
  for (const node of await nodesOf(fleet)) fillToReserve(node);
  const later = await device({ fleet: clientOf(vault).fleet });
  await expect(later.finishStartOver(NEW_PIN, generateKey(), { handle })).rejects.toMatchObject({
    code: 'token-full',
  });
  expect(await later.checkKey(key)).toBe('current');
});

test('rotate never deletes the key history just because a full HSM refuses its replacement', async () => {
  const nodesOf = watchActiveNodes();
  const { fleet, vault, key: first, device } = await plainAccount();
  const earlierKeys = Array.from({ length: 60 }, generateKey);
  const { key } = await vault.rotate(first, NEW_PIN, { earlierKeys });
  // One token has never had the slot, and another node is unavailable for this one write.
  const [full, slow] = (await nodesOf(fleet)) as [MemoryNode, MemoryNode];
  const refusals = [
    { node: full.id, refusal: { refused: 'token-full', message: 'no room' } },
    { node: slow.id, refusal: { refused: 'token-unavailable', message: 'no answer' } },
  ] as const;
  let firstWrite: string | undefined;
  const refusing = await connectThrough(fleet, ({ op, kind, init }) => {
    if (op !== 'register' || kind !== 'key-history') return undefined;
    const { registration } = JSON.parse(String(init.body));
    firstWrite ??= registration;
    return (
      registration === firstWrite && Response.json(encodeJson(envelope, { said: [], refused: [...refusals] }))
    );
  });
  await attempt(refusing.rotate(key, THIRD_PIN));
  const other = await device();
  const done = await other.rotate(key, THIRD_PIN);
  expect(await other.earlierKeys(done.key)).toEqual([key, first, ...earlierKeys]);
});

test('without a key history, lastRotation reports interrupted while the thief has votes for an unfinished change', async () => {
  const { fleet, vault, key } = await plainAccount();
  const thief = await connectThrough(fleet, ({ op }) => op === 'activate' && offline());
  let isActive = false;
  const owner = await connectThrough(fleet, async ({ op }) => {
    if (isActive) offline();
    if (op !== 'activate') return;
    await attempt(thief.addRecoveryCode(key));
    isActive = true;
  });
  await attempt(owner.rotate(key, NEW_PIN));
  expect(await vault.account.lastRotation()).toBe('interrupted');
  expect((await vault.account.read()).rotation).toBe('interrupted');
  await vault.rotate(key, NEW_PIN);
  expect(await vault.account.lastRotation()).toBe('rotated');
});

test('a key history written under the old key reveals no key that the old key could not open before', async () => {
  const { fleet, vault, key, earlier, undo } = await withFiftyKeys();
  for (const makeRoom of undo) makeRoom();
  const interrupted = await connectThrough(fleet, interruptAfter(2));
  await attempt(interrupted.rotate(key, THIRD_PIN, { earlierKeys: [generateKey()] }));
  expect(await activeKinds(fleet)).toEqual(['passcode', 'key-history']);
  expect(await vault.earlierKeys(key)).toEqual(earlier);
});

/**
 * Replaces the fleet.
 * @returns a device for which the new HSMs have room for nothing but the passcode
 */
async function withRoomForPasscode(fleet: MemoryFleet) {
  const nodesOf = watchActiveNodes();
  fleet.replace();
  const nodes = [...(await nodesOf(fleet))];
  return connectThrough(fleet, ({ op, kind }) => {
    if (op === 'register' && kind === 'key-history') for (const node of nodes.splice(0)) fillToken(node);
  });
}

test('move does not delete a key history for which the new fleet has no room', async () => {
  const { fleet, vault, key: first, device } = await plainAccount();
  const earlierKeys = Array.from({ length: 60 }, generateKey);
  const { key } = await vault.rotate(first, NEW_PIN, { earlierKeys });
  await expect((await withRoomForPasscode(fleet)).move(key)).rejects.toMatchObject({ code: 'token-full' });
  expect(await (await device()).earlierKeys(key)).toEqual([first, ...earlierKeys]);
});

test('without room for the secrets, rotate returns the new key and lists their fleet as unfinished', async () => {
  const { fleet, vault, key } = await plainAccount();
  await vault.setSecret(key, 'seed', SEED);
  expect(await (await withRoomForPasscode(fleet)).rotate(key, NEW_PIN)).toMatchObject({
    unfinished: [{ fleet: clientOf(vault).fleet, code: 'token-full' }],
  });
});
