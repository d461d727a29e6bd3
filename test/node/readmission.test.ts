/**
 * Three nodes with real tokens, of which one is lost for good. A survivor that restarts cannot know whether
 * its token was rolled back, so it does not vote. A logged act lets it vote again, at a bounded cost.
 */
import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { decodeMessage, typeOf } from '../../src/protocol/statements/message.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

const secret = new Uint8Array(randomBytes(32));
let fleet: TestFleet;
const membership = async (node: number) => (await fleet.service(node).health()).membership;
const becomes = (node: number, what: string) =>
  vi.waitFor(async () => expect(await membership(node)).toBe(what), { timeout: 60_000, interval: 50 });

const up = [true, true, true];
const stop = async (node: number) => {
  up[node] = false;
  await fleet.stop(node);
};
const start = async (node: number) => {
  await fleet.start(node);
  up[node] = true;
};

beforeAll(async () => {
  fleet = await TestFleet.make();
  for (const node of [0, 1, 2]) await becomes(node, 'voting');
});
/** Brings the lost node back and ends the readmission. */
afterEach(async () => {
  fleet.readmit(undefined);
  for (const node of [0, 1, 2]) if (!up[node]) await start(node);
  for (const node of [0, 1, 2]) await becomes(node, 'voting');
});
afterAll(() => fleet.close());

async function isAnnounced(node: number, entry: number): Promise<void> {
  for (const other of [0, 1, 2].filter((one) => one !== node && up[one]))
    await vi.waitFor(async () => {
      const hellos = (await fleet.store(other).memory()).filter(
        ({ bytes }) => typeOf(bytes) === 'node/hello',
      );
      expect(hellos.map(({ bytes }) => decodeMessage('node/hello', bytes))).toContainEqual(
        expect.objectContaining({ signer: fleet.idOf(node), readmitted: entry }),
      );
    }, 60_000);
}

async function loseThirdRestartFirst(): Promise<void> {
  await stop(2);
  await stop(0);
  await start(0);
}

test('a surviving node that restarts does not vote until it is readmitted, and then the right passcode recovers the key', async () => {
  const ada = await Person.of(fleet, 'ada');
  await ada.deposit('135790', secret);
  expect(await ada.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
  await loseThirdRestartFirst();
  await new Promise((done) => setTimeout(done, 500));
  expect(await membership(0)).toBe('starting');
  expect(await ada.recover('135790')).not.toMatchObject({ kind: 'opened' });
  fleet.readmit(4, [0, 1], [2]);
  await becomes(0, 'voting');
  const bob = await Person.of(fleet, 'ada');
  expect(await bob.recover('000001')).toMatchObject({ kind: 'wrong', guessesLeft: 2 });
  expect(await bob.recover('135790')).toMatchObject({ kind: 'opened' });
  const history = (await fleet.store(1).load(bob.slot))?.history ?? [];
  expect(history.filter(({ kind }) => kind === 'guess')[0], 'skipped numbers are no guesses').toMatchObject({
    attempt: 8,
    count: 2,
  });
  // The cost arises once for each entry: a success gives all guesses back, even after another start.
  await stop(0);
  await start(0);
  await becomes(0, 'voting');
  expect(await bob.recover('000002')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
});

test('after nodes are readmitted, a new account has all ten guesses, even at a node that never stopped voting', async () => {
  await loseThirdRestartFirst();
  fleet.readmit(5, [0, 1], [2]);
  await becomes(0, 'voting');
  await isAnnounced(1, 5);
  const eve = await Person.of(fleet, 'eve');
  await eve.deposit('135790', secret);
  for (let left = 9; left > 0; left -= 1)
    expect(await eve.recover(`00000${left}`)).toMatchObject({ kind: 'wrong', guessesLeft: left });
  expect(await eve.recover('135790')).toMatchObject({ kind: 'opened' });
  expect(await eve.recover('000001')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
});

test('a readmitted node does not vote until it has heard from every node that is not listed as absent', async () => {
  await stop(2);
  await stop(0);
  fleet.readmit(6, [0, 1], [2]);
  fleet.cut(1);
  await start(0);
  await new Promise((done) => setTimeout(done, 700));
  expect(await membership(0)).toBe('starting');
  fleet.join(1);
  await becomes(0, 'voting');
});

test('a readmission does not affect a node that the fleet entry does not name', async () => {
  await loseThirdRestartFirst();
  fleet.readmit(7, [1], [2]);
  await new Promise((done) => setTimeout(done, 700));
  expect(await membership(0)).toBe('starting');
});

test('each readmission entry ends a quarantine only once, so a second rollback of the HSM token is detected again', async () => {
  const ida = await Person.of(fleet, 'ida');
  await ida.deposit('135790', secret);
  await stop(0);
  const { restoreToken, restoreStore } = fleet.snapshot(0);
  await start(0);
  await becomes(0, 'voting');
  // With only two nodes up, both votes are used. Otherwise the others might never see what the token will
  // forget.
  await stop(2);
  for (const wrong of ['000000', '000001']) expect(await ida.recover(wrong)).toMatchObject({ kind: 'wrong' });
  const putBack = async () => {
    // Stops all nodes, because SoftHSM remembers the contents of its files while one token is open.
    for (const node of [0, 1, 2]) if (up[node]) await stop(node);
    restoreToken();
    restoreStore();
    for (const node of [0, 1, 2]) await start(node);
    await becomes(0, 'quarantined');
    for (const node of [1, 2]) await becomes(node, 'voting');
  };
  await putBack();
  fleet.readmit(8, [0], []);
  await becomes(0, 'voting');
  expect(fleet.token(0).counters.quarantined).toBe(false);
  expect(await (await Person.of(fleet, 'ida')).recover('135790')).toMatchObject({ kind: 'opened' });
  await putBack();
  await new Promise((done) => setTimeout(done, 500));
  expect(await membership(0)).toBe('quarantined');
  fleet.readmit(9, [0], []);
  await becomes(0, 'voting');
});

test('a node that is not shown the readmission entry allows only three guesses at a new passcode, until it has told its peers of that entry', async () => {
  let isWithheld = true;
  const readmission = () => (isWithheld ? undefined : { entry: 10, self: true, othersAbsent: 0 });
  await stop(0);
  const { restoreToken, restoreStore } = fleet.snapshot(0);
  fleet.partsOf = async (node) => (node === 0 ? { readmission } : {});
  await start(0);
  await becomes(0, 'voting');
  fleet.readmit(10, [0, 1, 2], []);
  for (const node of [1, 2]) await isAnnounced(node, 10);
  const joe = await Person.of(fleet, 'joe');
  await joe.deposit('135790', secret);
  fleet.cut(2);
  for (const left of [9, 8, 7])
    expect(await joe.recover(`00000${left}`)).toMatchObject({ guessesLeft: left });
  expect(await joe.recover('135790')).toMatchObject({ kind: 'unfinished' });

  isWithheld = false;
  await vi.waitUntil(() => fleet.token(0).counters.readmitted === 10, 60_000);
  expect(await joe.recover('135790')).toMatchObject({ kind: 'unfinished' });
  fleet.join(2);
  await isAnnounced(0, 10);
  fleet.cut(2);
  await expect.poll(() => joe.recover('135790'), { timeout: 60_000 }).toMatchObject({ kind: 'opened' });
  fleet.join(2);

  // The entry excuses no rollback now, even if the old copy is started until its epoch is the latest.
  const { sequence } = fleet.token(0).counters;
  for (const node of [0, 1, 2]) await stop(node);
  restoreToken();
  restoreStore();
  fleet.partsOf = async (node, { counters }) => {
    if (node === 0) await counters.restart(sequence);
    return {};
  };
  for (const node of [0, 1, 2]) await start(node);
  await becomes(0, 'quarantined');
  for (const node of [1, 2]) await becomes(node, 'voting');
  expect([await membership(0), fleet.token(0).counters.readmitted]).toEqual(['quarantined', 10]);
  fleet.readmit(11, [0], []);
  await becomes(0, 'voting');
});
