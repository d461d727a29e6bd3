/**
 * Three nodes in one process: the owner learns of a stranger's replacement from the nodes' signed feeds, and
 * cancels it.
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { pendingAnnouncements } from '../../src/client/vault/low-level/pending-changes.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make({ lockDelayMs: 300 });
  await vi.waitFor(
    async () => {
      for (const node of [0, 1, 2]) expect((await fleet.service(node).health()).membership).toBe('voting');
    },
    { timeout: 60_000, interval: 50 },
  );
});
afterAll(() => fleet.close());

const secret = new Uint8Array(randomBytes(32));
const another = new Uint8Array(randomBytes(32));

async function authorityOf(person: Person, passcode: string) {
  const got = await person.recover(passcode);
  if (got.kind !== 'opened') return expect.fail(got.kind);
  return { registration: got.registration, opened: got.opened };
}

test('an announced change appears in the feed with its digest, and never becomes active after the owner cancels it', async () => {
  const [owner, thief] = [await Person.of(fleet, 'owner'), await Person.of(fleet, 'owner')];
  await owner.deposit('135790', secret);
  expect(await thief.deposit('000000', another)).toMatchObject({ kind: 'waiting' });
  const { nodes, events } = await owner.events();
  expect(nodes).toHaveLength(3);
  expect(events[0]).toMatchObject({ kind: 'announced', generation: 2, certain: true, slot: owner.slot });
  const [announced, ...others] = pendingAnnouncements(events, 1);
  expect(others).toEqual([]);
  const authority = await authorityOf(owner, '135790');
  const objected = await owner.cancel(announced!, authority);
  expect(objected.kind === 'cancelled' && objected.stands.toSorted()).toEqual(
    [0, 1, 2].map((node) => fleet.idOf(node)).toSorted(),
  );
  expect(pendingAnnouncements((await owner.events()).events, 1)).toEqual([]);
  // The same cancellation again still stands.
  expect(await owner.cancel(announced!, authority)).toMatchObject({ kind: 'cancelled' });
  fleet.laterMs += 3_601_000;
  expect(await thief.deposit('000000', another)).toMatchObject({ kind: 'refused' });
  expect(await owner.recover('135790')).toMatchObject({ kind: 'opened' });
});

test('setting the clocks of all nodes forward does not activate a replacement earlier', async () => {
  const [owner, thief] = [await Person.of(fleet, 'clocks'), await Person.of(fleet, 'clocks')];
  await owner.deposit('135790', secret);
  expect(await thief.deposit('000000', another)).toMatchObject({ kind: 'waiting' });
  fleet.setAheadMs = 7_200_000;
  expect(await thief.deposit('000000', another)).toMatchObject({
    kind: 'waiting',
    secondsLeft: expect.closeTo(3600, -2),
  });
  fleet.setAheadMs = 0;
  fleet.laterMs += 3_601_000;
  // The machines restart. Time that nobody noted is lost, and time without power does not count.
  fleet.machines = 'anew';
  expect(await thief.deposit('000000', another)).toMatchObject({
    kind: 'waiting',
    secondsLeft: expect.closeTo(3600, -2),
  });
});

test('an unapproved replacement becomes active when its time has passed, even if all machines restarted meanwhile', async () => {
  const [owner, other] = [await Person.of(fleet, 'noted'), await Person.of(fleet, 'noted')];
  await owner.deposit('135790', secret);
  expect(await other.deposit('000000', another)).toMatchObject({ kind: 'waiting' });
  fleet.laterMs += 3_600_000 - 60_000;
  await vi.waitFor(
    async () => {
      for (const node of [0, 1, 2]) {
        const [waiting] = (await fleet.store(node).load(owner.slot))?.announcements ?? [];
        expect(waiting?.waited.passedMs).toBeGreaterThan(0);
      }
    },
    { timeout: 60_000, interval: 50 },
  );
  fleet.machines = 'anew again';
  expect(await other.deposit('000000', another)).toMatchObject({ kind: 'waiting' });
  fleet.laterMs += 120_000;
  expect(await other.deposit('000000', another)).toMatchObject({ kind: 'deposited' });
});

test('every event names the registration that it is about', async () => {
  const person = await Person.of(fleet, 'told');
  await person.deposit('135790', secret);
  const authority = await authorityOf(person, '135790');
  const { digest } = authority.registration;
  await person.remove(authority);
  const { events } = await person.events();
  const told = events.map((event) => `${event.kind} ${event.generation} ${event.digest === digest}`);
  expect(told.toSorted()).toEqual(['deleted 2 false', 'guess 1 true', 'registered 1 true', 'success 1 true']);
});

test('cancelling a registration that is already active is refused as too late', async () => {
  const person = await Person.of(fleet, 'late');
  await person.deposit('135790', secret);
  const authority = await authorityOf(person, '135790');
  expect(await person.cancel(authority.registration, authority)).toMatchObject({
    kind: 'late',
    registration: { generation: 1 },
  });
});

test('a cancellation is not reported as accepted when fewer than a quorum can be reached', async () => {
  const person = await Person.of(fleet, 'alone');
  await person.deposit('135790', secret);
  fleet.cut(1);
  fleet.cut(2);
  await expect(person.events()).rejects.toMatchObject({ code: 'no-quorum' });
  fleet.join(1);
  fleet.join(2);
});

test("a deleted account's event history is served for as long as anybody may cancel a change, and then removed", async () => {
  const person = await Person.of(fleet, 'gone');
  await person.deposit('135790', secret);
  await person.remove(await authorityOf(person, '135790'));
  const kinds = async () => (await person.events()).events.map(({ kind }) => kind).toSorted();
  const dayMs = 86_400_000;
  // The longest waiting time of this tenant is a year.
  fleet.laterMs += 364 * dayMs;
  expect(await kinds()).toEqual(['deleted', 'guess', 'registered', 'success']);
  fleet.laterMs += 2 * dayMs;
  await vi.waitFor(async () => expect(await kinds()).toEqual([]), { timeout: 60_000, interval: 50 });
  expect(await person.recover('135790'), 'the deletion stands').toEqual({ kind: 'nothing' });
});
