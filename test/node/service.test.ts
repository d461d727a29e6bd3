/**
 * Three nodes with real tokens and stores, and a person's client: register, activate, attempt, confirm and
 * lock, as docs/spec/protocol.md describes them.
 */

import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { blindInput } from '../../src/protocol/device/open-secret.ts';
import { addCheck, verifiedAnswer } from '../../src/protocol/oprf/checked.ts';
import { decodePoint, encodePoint, GENERATOR, negate } from '../../src/protocol/oprf/point.ts';
import type { StatementRequest } from '../../src/protocol/quorum/member/handler.ts';
import type { EventKind } from '../../src/protocol/quorum/record.ts';
import { isRefusal } from '../../src/protocol/quorum/requests.ts';
import { startsId } from '../../src/protocol/quorum/rollback-evidence.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { hash, keyId, type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

/**
 * Longer than a busy machine takes for a success to arrive. Tests that want the lock let this time pass for
 * the nodes.
 */
const LOCK_DELAY_MS = 300_000;

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make({ lockDelayMs: LOCK_DELAY_MS });
  await membership('voting', 'voting', 'voting');
});
afterAll(() => fleet.close());

const secret = new Uint8Array(randomBytes(32));
const another = new Uint8Array(randomBytes(32));
const soon = { timeout: 60_000, interval: 50 };

const membership = (...expected: string[]) =>
  vi.waitFor(async () => {
    const health = await Promise.all(expected.map((_, node) => fleet.service(node).health()));
    expect(health.map((one) => one.membership)).toEqual(expected);
  }, soon);

const events = async (person: Person, node: number): Promise<EventKind[]> =>
  ((await fleet.store(node).load(person.slot))?.history ?? []).map(({ kind }) => kind);

const opened = { kind: 'opened', opened: { secret }, confirmed: true };

test('the right passcode recovers a deposit from any two of three nodes, with any of them as coordinator', async () => {
  const ada = await Person.of(fleet, 'ada');
  expect(await ada.recover('135790')).toEqual({ kind: 'nothing' });
  expect(await ada.deposit('135790', secret)).toMatchObject({
    kind: 'deposited',
    generation: 1,
    acknowledged: 3,
  });
  for (const away of [0, 1, 2]) {
    fleet.cut(away);
    ada.via = (away + 1) % 3;
    expect(await ada.recover('135790')).toMatchObject(opened);
    fleet.join(away);
  }
  expect(await events(ada, 1)).toContain('success');
});

test('a wrong passcode is counted at every node, and a correct one resets the count', async () => {
  const bob = await Person.of(fleet, 'bob');
  await bob.deposit('135790', secret);
  for (const left of [9, 8, 7])
    expect(await bob.recover('000000')).toMatchObject({ kind: 'wrong', sure: true, guessesLeft: left });
  for (const node of [0, 1, 2]) {
    await vi.waitFor(
      async () =>
        expect(await fleet.token(node).counters.read(bob.slot)).toMatchObject({
          active: 1,
          tried: 3,
          cleared: 0,
        }),
      soon,
    );
  }
  expect(await bob.recover('135790')).toMatchObject(opened);
  const { reports } = await bob.status();
  expect(reports.map(({ tried, cleared }) => ({ tried, cleared }))).toEqual(
    Array(3).fill({ tried: 4, cleared: 4 }),
  );
});

test('after ten wrong guesses every node refuses, soon certifies the lock, and erases its share after the grace time', async () => {
  const eve = await Person.of(fleet, 'eve');
  await eve.deposit('135790', secret);
  for (let n = 0; n < 10; n += 1)
    expect(await eve.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9 - n });
  expect(await eve.recover('135790'), 'the last one may have been right').toMatchObject({
    kind: 'last-guess',
  });
  fleet.laterMs += LOCK_DELAY_MS;
  for (const node of [0, 1, 2]) {
    await vi.waitFor(
      async () => expect(await fleet.store(node).load(eve.slot)).toMatchObject({ erased: true }),
      soon,
    );
    expect(await events(eve, node)).toEqual(expect.arrayContaining(['locked', 'erased']));
  }
  expect(await eve.recover('135790')).toEqual({ kind: 'locked' });
  const health = await fleet.service(0).health();
  expect(health.due).toBe(0);
});

test('when two devices make the last guess, one gets it, and the other is told to check again and then recovers', async () => {
  const [one, two] = [await Person.of(fleet, 'twice'), await Person.of(fleet, 'twice')];
  await one.deposit('135790', secret);
  for (let n = 0; n < 9; n += 1) await one.recover('000000');
  const outcomes = await Promise.all([one.recover('135790'), two.recover('135790')]);
  expect(outcomes.map(({ kind }) => kind)).not.toContain('locked');
  expect(outcomes.map(({ kind }) => kind)).toContain('opened');
  expect(await two.recover('135790')).toMatchObject(opened);
});

test('the last guess, if it is right, is confirmed before a lock', async () => {
  const fay = await Person.of(fleet, 'fay');
  await fay.deposit('135790', secret);
  for (let n = 0; n < 9; n += 1) await fay.recover('000000');
  expect(await fay.recover('135790')).toMatchObject(opened);
  fleet.laterMs += LOCK_DELAY_MS;
  await new Promise((resolve) => setTimeout(resolve, 1_000));
  expect((await fay.status()).reports.map(({ locked }) => locked)).toEqual([false, false, false]);
  expect(await fay.recover('135790')).toMatchObject(opened);
});

test('a node that was unavailable catches up with what it missed, and gets its share back without the client', async () => {
  const gil = await Person.of(fleet, 'gil');
  fleet.cut(2);
  expect(await gil.deposit('135790', secret)).toMatchObject({ kind: 'deposited', acknowledged: 2 });
  await gil.recover('000000');
  expect(await fleet.token(2).counters.read(gil.slot)).toMatchObject({ active: 0 });
  fleet.join(2);
  await vi.waitFor(
    async () => expect(await fleet.token(2).counters.read(gil.slot)).toMatchObject({ active: 1, tried: 1 }),
    soon,
  );
  fleet.cut(0);
  gil.via = 2;
  expect(await gil.recover('135790')).toMatchObject(opened);
  fleet.join(0);
});

test('a coordinator updates a node that gets a request before it has caught up', async () => {
  const hal = await Person.of(fleet, 'hal');
  fleet.cut(2);
  await hal.deposit('135790', secret);
  fleet.cut(1);
  fleet.join(2);
  // Only node 0 knows. Node 2 must learn on the way, or there is no quorum.
  expect(await hal.recover('135790')).toMatchObject(opened);
  fleet.join(1);
  await vi.waitFor(
    async () => expect(await fleet.token(1).counters.read(hal.slot)).toMatchObject({ cleared: 1 }),
    soon,
  );
});

test('a new passcode replaces the old one at once with the owner key, and otherwise after the waiting time', async () => {
  const ivy = await Person.of(fleet, 'ivy');
  await ivy.deposit('135790', secret);
  const got = await ivy.recover('135790');
  if (got.kind !== 'opened') return expect.fail(got.kind);
  const authority = { registration: got.registration, opened: got.opened };
  expect(await ivy.deposit('246802', secret, POLICY, authority)).toMatchObject({
    kind: 'deposited',
    generation: 2,
  });
  expect(await ivy.recover('246802')).toMatchObject(opened);
  expect(await ivy.deposit('999999', another)).toMatchObject({ kind: 'waiting', secondsLeft: 3600 });
  expect(await events(ivy, 0)).toContain('announced');
  expect(await ivy.recover('246802')).toMatchObject(opened);
  fleet.laterMs += 3_601_000;
  expect(await ivy.deposit('999999', another)).toMatchObject({ kind: 'deposited', generation: 3 });
  expect(await ivy.recover('999999')).toMatchObject({ kind: 'opened', opened: { secret: another } });
});

test('a replacement that the owner cancels never becomes active', async () => {
  const [kim, thief] = [await Person.of(fleet, 'kim'), await Person.of(fleet, 'kim')];
  await kim.deposit('135790', secret);
  expect(await thief.deposit('000000', another)).toMatchObject({ kind: 'waiting' });
  const got = await kim.recover('135790');
  if (got.kind !== 'opened') return expect.fail(got.kind);
  const [announced] = (await fleet.store(0).load(kim.slot))?.announcements ?? [];
  const { generation, digest } = announced!;
  const signer = keyId(got.registration.core.unlockKey);
  const what = { fleet: fleet.fleet.id, signer, slot: kim.slot, generation, digest, bySlot: kim.slot };
  const cancelled = { by: kim.place, cancel: signMessage('unlock/cancel', what, got.opened.sign) };
  fleet.cut(2);
  const { storedBy } = await fleet.service(1).clients.cancel(kim.place, cancelled);
  expect(storedBy.toSorted()).toEqual([fleet.idOf(0), fleet.idOf(1)].toSorted());
  fleet.join(2);
  await vi.waitFor(async () => expect((await fleet.store(2).load(kim.slot))?.cancels).toHaveLength(1), soon);
  fleet.laterMs += 3_601_000;
  expect(await thief.deposit('000000', another)).toMatchObject({ kind: 'refused' });
  expect(await kim.recover('135790')).toMatchObject(opened);
});

test('a deleted account is gone at every node', async () => {
  const lea = await Person.of(fleet, 'lea');
  await lea.deposit('135790', secret);
  const got = await lea.recover('135790');
  if (got.kind !== 'opened') return expect.fail(got.kind);
  expect(await lea.remove({ registration: got.registration, opened: got.opened })).toMatchObject({
    kind: 'deposited',
    generation: 2,
  });
  expect(await lea.recover('135790')).toEqual({ kind: 'nothing' });
  for (const node of [0, 1, 2]) {
    const record = await fleet.store(node).load(lea.slot);
    expect(parseRegistration(record!.activeRegistration!.registration, fleet.fleet).shares).toEqual([]);
  }
});

test('the owner gets the events of every node, each signed', async () => {
  const joy = await Person.of(fleet, 'joy');
  await joy.deposit('135790', secret);
  await joy.recover('000000');
  const { reports, refused } = await fleet.service(1).clients.events(await joy.authorised('events'));
  expect(refused).toEqual([]);
  expect(reports.map(({ node }) => node).sort()).toEqual([0, 1, 2].map((node) => fleet.idOf(node)).sort());
  for (const { events: text } of reports)
    expect(JSON.parse(text).map((one: { kind: string }) => one.kind)).toEqual(['guess', 'registered']);
});

test('invariant 1: a node counts only one of many simultaneous guesses with the same attempt number', async () => {
  const max = await Person.of(fleet, 'max');
  await max.deposit('135790', secret);
  const { registration } = await max.status();
  const { generation, digest } = registration!;
  const replies = await Promise.all(
    Array.from({ length: 12 }, async () => {
      const { element } = blindInput(new Secret(randomBytes(6)), systemRandom);
      const ask = await max.authorised('attempt', { generation, digest, attempt: 1, body: hash(element) });
      return fleet.service(1).member.ask({ op: 'attempt-vote', ...ask, element, shown: [] });
    }),
  );
  expect(replies.filter((reply) => !isRefusal(reply))).toHaveLength(1);
  expect(await fleet.token(1).counters.read(max.slot)).toMatchObject({ tried: 1 });
});

test('a guess with the negated generator (-G) is not counted if its proof is invalid, and is answered correctly if it is valid', async () => {
  const neg = await Person.of(fleet, 'negative');
  await neg.deposit('135790', secret);
  const nodes = [0, 1, 2];
  const counters = () => Promise.all(nodes.map((node) => fleet.token(node).counters.read(neg.slot)));
  await vi.waitFor(async () => expect(await counters()).toMatchObject(Array(3).fill({ active: 1 })), soon);
  const { generation, digest, core } = (await neg.status()).registration!;
  const guess = async (element: Uint8Array) => ({
    ...(await neg.authorised('attempt', { generation, digest, attempt: 1, body: hash(element) })),
    element,
  });
  const ask = (node: number, question: StatementRequest) => fleet.service(node).member.ask(question);
  const blind = new Secret(new Uint8Array(32).fill(1));
  const proven = addCheck(encodePoint(negate(GENERATOR)), blind);

  const unproven = await guess(proven.with(-1, proven.at(-1)! ^ 1));
  for (const node of nodes) {
    await expect(ask(node, { op: 'attempt-vote', ...unproven, shown: [] })).rejects.toMatchObject({
      code: 'malformed',
      message: expect.stringContaining('a proof of the check'),
    });
  }
  expect(await counters()).toMatchObject(Array(3).fill({ tried: 0 }));

  const asked = await guess(proven);
  const votes = (await Promise.all(
    [0, 1].map((node) => ask(node, { op: 'attempt-vote', ...asked, shown: [] })),
  )) as Signed[];
  for (const node of nodes) {
    const { bytes } = (await ask(node, { op: 'answer', ...asked, votes })) as Signed;
    const K = core.publicShares[node]!;
    const answered = verifiedAnswer(blind, K, decodeMessage('node/answer', bytes).evaluated);
    expect(answered, 'k * -G = -K').toEqual(encodePoint(negate(decodePoint(K))));
  }
  expect(await counters()).toMatchObject(Array(3).fill({ tried: 1 }));
});

test('many people deposit and recover at once', async () => {
  const people = await Promise.all(Array.from({ length: 12 }, (_, i) => Person.of(fleet, `many-${i}`)));
  await Promise.all(
    people.map(async (person, i) => {
      person.via = i % 3;
      expect(await person.deposit('135790', secret)).toMatchObject({ kind: 'deposited' });
      expect(await person.recover('111111')).toMatchObject({ kind: 'wrong' });
      expect(await person.recover('135790')).toMatchObject(opened);
    }),
  );
  // Catch-up takes the same locks, at times of its own.
  await expect.poll(() => fleet.service(0).health()).toMatchObject({ waiting: 0 });
});

test('a node writes its start to disk before it tells the other nodes', async () => {
  await fleet.stop(1);
  const heard = () => fleet.store(0).seen(startsId(fleet.idOf(1)));
  const before = await heard();
  let synced = 0;
  fleet.syncToken = () => {
    synced += 1;
    throw new Error('the disk is slow');
  };
  await fleet.start(1);
  await vi.waitFor(() => expect(synced).toBeGreaterThan(1), soon);
  expect(await heard()).toBe(before);
  fleet.syncToken = () => undefined;
  await membership('voting', 'voting', 'voting');
  expect(await heard()).toBeGreaterThan(before);
});
