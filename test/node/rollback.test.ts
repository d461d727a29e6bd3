/** Old disks are rolled back under nodes: the store, a token of class `host`, or both. */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { startsId } from '../../src/protocol/quorum/rollback-evidence.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make({ lockDelayMs: 60_000 });
});
afterAll(() => fleet.close());
beforeEach(async () => {
  for (const node of [0, 1, 2]) fleet.join(node);
  await membership(0, 'voting');
  await membership(1, 'voting');
  await membership(2, 'voting');
});

const secret = new Uint8Array(randomBytes(32));
const soon = { timeout: 60_000, interval: 50 };
const membership = (node: number, expected: string) =>
  vi.waitFor(async () => expect((await fleet.service(node).health()).membership).toBe(expected), soon);
const opened = { kind: 'opened', opened: { secret } };

test('a lost or rolled-back database is rebuilt from the other nodes, and gives no extra guess', async () => {
  const ada = await Person.of(fleet, expect.getState().currentTestName ?? '');
  await ada.deposit('135790', secret);
  for (const _ of [1, 2, 3]) await ada.recover('000000');
  await fleet.stop(2);
  const { restoreStore } = fleet.snapshot(2);
  await fleet.start(2);
  await membership(2, 'voting');
  for (const _ of [4, 5]) await ada.recover('000000');
  await fleet.stop(2);
  restoreStore();
  await fleet.start(2);
  await membership(2, 'voting');
  expect(await ada.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 4 });
  await fleet.stop(2);
  fleet.forgetStore(2);
  await fleet.start(2);
  await membership(2, 'voting');
  await vi.waitFor(
    async () => expect((await fleet.store(2).load(ada.slot))?.activeRegistration).toBeDefined(),
    soon,
  );
  fleet.cut(0);
  ada.via = 1;
  expect(await ada.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 3 });
  expect(await ada.recover('135790')).toMatchObject(opened);
});

test('a node that starts alone does not vote until it has heard from the others', async () => {
  const ada = await Person.of(fleet, expect.getState().currentTestName ?? '');
  await ada.deposit('135790', secret);
  await fleet.stop(2);
  fleet.cut(2);
  await fleet.start(2);
  await new Promise((resolve) => setTimeout(resolve, 500));
  expect((await fleet.service(2).health()).membership).toBe('starting');
  fleet.join(2);
  await membership(2, 'voting');
  fleet.cut(1);
  expect(await ada.recover('135790')).toMatchObject(opened);
});

test('a starting node is not quarantined for repeating its rollback check after the answers were lost', async () => {
  await fleet.stop(2);
  fleet.loseAnswersTo(2);
  await fleet.start(2);
  await vi.waitFor(
    async () =>
      expect(await fleet.store(0).seen(startsId(fleet.idOf(2)))).toBe(fleet.token(2).counters.sequence),
    soon,
  );
  fleet.join(2);
  await membership(2, 'voting');
});

test('all nodes vote again, and a key is recovered, after the whole fleet restarts at once', async () => {
  const ada = await Person.of(fleet, expect.getState().currentTestName ?? '');
  await ada.deposit('135790', secret);
  await Promise.all([0, 1, 2].map((node) => fleet.stop(node)));
  await Promise.all([0, 1, 2].map((node) => fleet.start(node)));
  for (const node of [0, 1, 2]) await membership(node, 'voting');
  expect(await ada.recover('135790')).toMatchObject(opened);
});

test("after all nodes lost their stores, the owner's new deposit is announced, and becomes active after the longest waiting time", async () => {
  const ada = await Person.of(fleet, expect.getState().currentTestName ?? '');
  await ada.deposit('135790', secret);
  const nodes = [0, 1, 2];
  await Promise.all(nodes.map((node) => fleet.stop(node)));
  for (const node of nodes) fleet.forgetStore(node);
  await Promise.all(nodes.map((node) => fleet.start(node)));
  for (const node of nodes) await membership(node, 'voting');
  expect(await ada.deposit('271828', secret)).toMatchObject({
    kind: 'waiting',
    secondsLeft: expect.closeTo(365 * 86_400, -2),
  });
  fleet.laterMs += 365 * 86_400_000;
  expect(await ada.deposit('271828', secret)).toMatchObject({ kind: 'deposited', generation: 2 });
  expect(await ada.recover('271828')).toMatchObject(opened);
});

// Nothing can notice this loss (docs/spec/protocol.md, "What is proven, and what is not"). The start is the only
// trace.
test('rolling back two of three HSM tokens together resets the guess count, and both nodes report a lost start', async () => {
  const eve = await Person.of(fleet, expect.getState().currentTestName ?? '');
  await eve.deposit('135790', secret);
  const nodes = [0, 1, 2];
  const [majority, restart] = [[0, 1], () => Promise.all(nodes.map((node) => fleet.start(node)))];
  await Promise.all(nodes.map((node) => fleet.stop(node)));
  const copies = majority.map((node) => fleet.snapshot(node));
  await restart();
  for (const node of nodes) await membership(node, 'voting');
  fleet.cut(2);
  for (const guessesLeft of [9, 8, 7])
    expect(await eve.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft });
  await Promise.all(nodes.map((node) => fleet.stop(node)));
  for (const { restoreStore, restoreToken } of copies) {
    restoreStore();
    restoreToken();
  }
  fleet.join(2);
  await restart();
  for (const node of nodes) await membership(node, 'voting');
  expect(await eve.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
  const told = await Promise.all(
    nodes.map(async (node) => (await fleet.service(node).health()).startLostMs !== undefined),
  );
  expect(told).toEqual([true, true, false]);
});

test('a node whose token was rolled back is quarantined for good, and votes on new generations only', async () => {
  const [ada, bob] = [await Person.of(fleet, 'ada'), await Person.of(fleet, 'bob')];
  await ada.deposit('135790', secret);
  await fleet.stop(2);
  const { restoreToken, restoreStore } = fleet.snapshot(2);
  await fleet.start(2);
  await membership(2, 'voting');
  // Makes sure that a vote of node 2 is used. A vote that nobody used may be forgotten.
  const { member } = fleet.service(1);
  const ask = member.ask.bind(member);
  const mute = vi.spyOn(member, 'ask').mockImplementation((asked) => {
    return asked.op === 'attempt-vote'
      ? Promise.reject(new HoldfastError('timeout', 'it does not vote'))
      : ask(asked);
  });
  for (const _ of [1, 2, 3]) await ada.recover('000000');
  mute.mockRestore();
  await fleet.stop(2);
  restoreToken();
  restoreStore();
  // An attacker who hides the rollback would drop the answers that reveal it.
  fleet.loseAnswersTo(2);
  await fleet.start(2);
  await new Promise((resolve) => setTimeout(resolve, 500));
  // A second start does not take the first one for the token's past either.
  await fleet.stop(2);
  await fleet.start(2);
  await new Promise((resolve) => setTimeout(resolve, 500));
  fleet.join(2);
  await membership(2, 'quarantined');
  expect(fleet.traces.map(({ what }) => what)).toContain('rolled-back');
  // A status waits for a quorum, and only briefly for the others.
  await vi.waitFor(
    async () =>
      expect((await ada.status()).reports.find(({ signer }) => signer === fleet.idOf(2))?.voting).toBe(false),
    soon,
  );
  // The other two nodes keep the fleet running.
  expect(await ada.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 6 });
  fleet.cut(1);
  expect((await ada.recover('135790')).kind).toBe('unfinished');
  fleet.join(1);
  expect(await ada.recover('135790')).toMatchObject(opened);
  // This generation began after the rollback.
  expect(await bob.deposit('135790', secret)).toMatchObject({ kind: 'deposited', acknowledged: 3 });
  fleet.cut(1);
  expect(await bob.recover('135790')).toMatchObject(opened);
  fleet.join(1);
  await fleet.stop(2);
  await fleet.start(2);
  await membership(2, 'quarantined');
});
