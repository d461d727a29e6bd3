/** All stores go back to an older copy while the tokens keep their counters, and then all stores are healed. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { MissingRecords, totalOf } from '../../src/node/core/counters/missing-records.ts';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

const NODES = [0, 1, 2];
const SECRET = new Uint8Array(32).fill(7);
const FEW = { ...POLICY, guesses: 2 };

let fleet: TestFleet;
const eventually = (check: () => Promise<unknown>) => vi.waitFor(check, { timeout: 60_000, interval: 200 });
const allVote = () =>
  eventually(async () => {
    for (const node of NODES) expect((await fleet.service(node).health()).membership).toBe('voting');
  });

async function whileStopped<T>(nodes: readonly number[], work: (node: number) => T): Promise<T[]> {
  for (const node of nodes) await fleet.stop(node);
  const results = nodes.map(work);
  for (const node of nodes) await fleet.start(node);
  await allVote();
  return results;
}

async function open(person: Person, passcode: string) {
  const got = await person.recover(passcode);
  return got.kind === 'opened' ? got : expect.fail(got.kind);
}

async function lostAt(node: number): Promise<number> {
  const parts = { fleet: fleet.fleet, store: fleet.store(node), token: fleet.token(node) };
  return totalOf(await new MissingRecords(parts, () => false).count(fleet.idOf(node)));
}

beforeAll(async () => {
  fleet = await TestFleet.make();
  await allVote();
}, 120_000);
afterAll(() => fleet.close());

test('every key that can no longer be recovered is counted and reported, and resending its registration restores it', async () => {
  const of = (name: string) => Person.of(fleet, name);
  const [same, changed, late, busy] = await Promise.all([of('same'), of('changed'), of('late'), of('busy')]);
  for (const person of [same, changed, busy]) await person.deposit('135790', SECRET, FEW);
  const copies = await whileStopped(NODES, (node) => fleet.snapshot(node));
  await changed.deposit('246801', SECRET, FEW, await open(changed, '135790'));
  await late.deposit('246801', SECRET, FEW);
  await open(busy, '135790');
  const authority = await open(busy, '135790');
  await eventually(async () => expect((await fleet.service(0).shares()).slots).toEqual([0, 0, 0, 4]));
  await eventually(async () => {
    for (const node of NODES) expect((await fleet.token(node).counters.read(busy.slot)).cleared).toBe(2);
  });
  expect(await lostAt(0)).toBe(0);
  const seen = [await changed.status(), await late.status()];

  await whileStopped(NODES, (node) => copies[node]!.restoreStore());
  for (const node of NODES) expect(await lostAt(node)).toBe(3);
  expect((await fleet.service(0).shares()).slots).toEqual([2, 0, 0, 1]);
  expect((await same.status()).lost).toBeUndefined();
  for (const person of [changed, late, busy])
    await expect(person.recover('246801')).rejects.toMatchObject({ code: 'record-lost' });

  for (const [i, person] of [changed, late].entries()) {
    await fleet.service(0).clients.activate(seen[i]!.proof!, person.place);
    await open(person, '246801');
  }
  expect(await busy.deposit('246801', SECRET, FEW, authority)).toMatchObject({ kind: 'deposited' });
  await eventually(async () => expect(await Promise.all(NODES.map(lostAt))).toEqual([0, 0, 0]));
}, 240_000);

test('nodes that learn an account from the others report its wrong guesses, without inventing timestamps', async () => {
  const ada = await Person.of(fleet, 'ada');
  await ada.deposit('135790', SECRET);
  await open(ada, '135790');
  for (const wrong of ['000000', '111111']) await ada.recover(wrong);
  const knowsAll = (node: number) =>
    eventually(async () => {
      const { events } = await ada.events();
      const own = events.filter(({ seen }) => seen.some((one) => one.node === fleet.idOf(node)));
      expect(own).toContainEqual(expect.objectContaining({ kind: 'guess', attempt: 2, count: 2 }));
      expect(own).toContainEqual(expect.objectContaining({ kind: 'success', attempt: 1 }));
    });
  for (const node of NODES) await knowsAll(node);
  const lastMs = Date.now();
  for (const node of NODES) {
    await whileStopped([node], () => fleet.forgetStore(node));
    await knowsAll(node);
    for (const { seen } of (await ada.events()).events)
      for (const { timeMs } of seen) expect(timeMs).toBeLessThanOrEqual(lastMs);
  }
}, 240_000);
