/** Three nodes with real tokens and stores, of which one resynchronises (docs/spec/resync.md). */

import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { TokenLimits } from '../../src/node/core/counters/token-limits.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';
import { PAGE_ENTRIES } from '../../src/protocol/quorum/resync/list.ts';
import { epochOf } from '../../src/protocol/quorum/rollback-evidence.ts';
import { accountId, PASSCODE } from '../../src/protocol/registration/slot.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

const secret = new Uint8Array(randomBytes(32));
let fleet: TestFleet;
const soon = (check: () => Promise<void>) => vi.waitFor(check, { timeout: 60_000, interval: 50 });
const health = (node: number) => fleet.service(node).health();
const votes = (node: number) => soon(async () => expect((await health(node)).membership).toBe('voting'));
const newSlot = () => randomBytes(32).toString('hex') as Id;

beforeAll(async () => {
  fleet = await TestFleet.make();
  for (const node of [0, 1, 2]) await votes(node);
});
afterAll(() => fleet.close());

async function resync(node: number): Promise<void> {
  await fleet.token(node).counters.quarantine();
  await fleet.stop(node);
  await fleet.start(node, { resync: true });
}

test('a resynchronising HSM token takes each slot’s voted generation from a list of several pages, and a lower bound for unlisted slots', async () => {
  const slots = Array.from({ length: PAGE_ENTRIES + 5 }, newSlot).sort();
  const place = { tenant: 'tenant', account: accountId('test', 'issuer', 'many'), method: PASSCODE };
  const vote = (slot: Id, voted: number) => fleet.token(0).counters.commit(slot, { ...NEW_COUNTERS, voted });
  for (let at = 0; at < slots.length; at += 256)
    await Promise.all(
      slots.slice(at, at + 256).flatMap((slot) => [vote(slot, 2), fleet.store(0).save(slot, { place })]),
    );
  await vote(newSlot(), 1);
  await resync(2);
  await votes(2);
  for (const slot of slots) expect((await fleet.token(2).counters.read(slot)).voted).toBe(2);
  // With its floor it takes part in a first deposit under the next generation.
  fleet.cut(0);
  const ada = await Person.of(fleet, 'ada');
  await ada.deposit('135790', secret);
  fleet.join(0);
  expect((await fleet.token(2).counters.read(ada.slot)).active).toBe(2);
  await fleet.stop(2);
  await fleet.start(2);
  await votes(2);
});

test('after a resync, every node stores the same cutoff that invalidates that HSM token’s earlier votes', async () => {
  await resync(2);
  await votes(2);
  const epoch = epochOf(fleet.token(2).counters.sequence);
  for (const node of [0, 1, 2]) {
    const limits = new TokenLimits(fleet.fleet, fleet.token(node).counters);
    await limits.load();
    expect(limits.current?.fences.get(fleet.idOf(2)), `node ${node}`).toBe(epoch);
  }
});

test('a resynchronising node refuses a count that only one node reports, names that node, and votes once another agrees', async () => {
  const eve = await Person.of(fleet, 'eve');
  await eve.deposit('135790', secret);
  const counters = (node: number) => fleet.token(node).counters;
  const active = async (node: number) => (await counters(node).read(eve.slot)).active;
  await soon(async () => expect(await Promise.all([0, 1, 2].map(active))).not.toContain(0));
  const honest = await counters(0).read(eve.slot);
  await counters(0).commit(eve.slot, { ...honest, tried: 5 });
  await resync(2);
  await soon(async () => expect((await health(2)).resync?.get(fleet.idOf(0))).toBe('unsupported'));
  expect(await health(2)).toMatchObject({ membership: 'quarantined' });
  expect((await counters(2).read(eve.slot)).tried).toBe(0);
  await counters(1).commit(eve.slot, { ...(await counters(1).read(eve.slot)), tried: 5 });
  await votes(2);
  expect((await counters(2).read(eve.slot)).tried).toBe(5);
});

test('a resync after a readmission does not reduce the guesses that a correct guess has restored', async () => {
  const bob = await Person.of(fleet, 'bob');
  await bob.deposit('135790', secret);
  fleet.readmit(4, [0]);
  await soon(async () => expect([0, 1, 2].map((n) => fleet.token(n).counters.readmitted)).toEqual([4, 4, 4]));
  expect(await bob.recover('135790')).toMatchObject({ kind: 'opened' });
  expect(await bob.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
  await fleet.token(2).counters.quarantine();
  await fleet.stop(2);
  fleet.forgetStore(2);
  await fleet.start(2, { resync: true });
  await votes(2);
  fleet.cut(1);
  expect(await bob.recover('000001')).toMatchObject({ kind: 'wrong', guessesLeft: 8 });
  fleet.join(1);
});

test('a resync waits, and says why, while a peer is in quarantine or lacks a record', async () => {
  await fleet.token(0).counters.commit(newSlot(), { ...NEW_COUNTERS, voted: 1, active: 1 });
  await fleet.token(1).counters.quarantine();
  await resync(2);
  const obstacles = new Map([
    [fleet.idOf(0), 'lacks-records'],
    [fleet.idOf(1), 'not-voting'],
  ]);
  await soon(async () =>
    expect(await health(2)).toMatchObject({ membership: 'quarantined', resync: obstacles }),
  );
});
