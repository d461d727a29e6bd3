/**
 * A lock ends recovery for good. These are the checks before a member states one, believes one, or erases a
 * share.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { erase } from '../../../src/protocol/quorum/member/lock.ts';
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { refusalOf } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

const EPOCH = 1n << 32n;
let bench: Bench;
let deal: Deal;
let a: BenchMember;
let b: BenchMember;
let c: BenchMember;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});

const useUp = () => {
  for (const attempt of [1, 2, 3]) bench.guess(deal, attempt, element(attempt), [a, b]);
};
const place = () => deal.registration.core.place;
const requested = (member: BenchMember, peersSynced = 2): string => {
  const reply = member.handle({ op: 'lock', place: place() }, peersSynced);
  return isRefusal(reply) ? reply.refused : 'stated';
};
const statement = (by: BenchMember, counts: { cleared: number; tried: number }): Signed => {
  const { slot, generation, digest } = deal.registration;
  const fields = {
    fleet: bench.fleet.id,
    signer: by.key.id,
    slot,
    generation,
    digest,
    ...counts,
    sequence: by.sequence,
  };
  return signMessage('node/lock-statement', fields, by.key.sign);
};
const certificate = () => [a, b].map((member) => accepted(member.handle({ op: 'lock', place: place() }, 2)));
const lockOf = (member: BenchMember) => member.records.get(deal.registration.slot)?.lock;
describe('a member signs a lock statement', () => {
  it('only when all guesses are used', () => {
    for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
    expect(requested(a)).toBe('attempt-out-of-range');
    expect(a.changed).toBe(false);
  });

  it('only when it is not in quarantine', () => {
    useUp();
    a.membership = { newSince: new Map() };
    expect(requested(a)).toBe('quarantined');
  });

  it('only after a confirmation of the last guess has had time to arrive', () => {
    useUp();
    bench.lockDelayMs = 1000;
    a.sinceCountedMs = 499;
    expect(requested(a)).toBe('cooling-off');
    a.sinceCountedMs = 500;
    expect(requested(a)).toBe('stated');
  });

  it('only after enough other members (n-q+1) have reported, because a rollback may have erased a correct guess', () => {
    for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), bench.members);
    const votes = bench.guess(deal, 3, element(3), bench.members);
    const snapshot = { counters: new Map(a.counters), records: new Map(a.records) };
    for (const member of [a, b]) accepted(member.handle(bench.confirm(deal, 3, votes)));
    // Nobody finds this rollback: the token still knows all its votes. Then b, the only witness, goes down.
    Object.assign(a, snapshot);
    expect([a, c].map((member) => requested(member, 1))).toEqual(['no-quorum', 'no-quorum']);
    expect(
      [a, c].map((member) => requested(member, 2)),
      'if each counted itself',
    ).toEqual(['stated', 'stated']);
  });

  it('once, and again after a restart, because others would refuse the earlier statement', () => {
    useUp();
    const state = () => accepted(a.handle({ op: 'lock', place: place() }, 2));
    const first = state();
    expect(state()).toBe(first);
    a.sequence = 2n * EPOCH;
    expect(decodeMessage('node/lock-statement', state().bytes).sequence).toBeGreaterThan(2n * EPOCH);
  });

  it('and records in its token that the slot is locked', () => {
    useUp();
    expect(requested(a)).toBe('stated');
    expect(a.counters.get(deal.registration.slot)).toMatchObject({ locked: true });
  });
});

describe('a member that receives a lock certificate', () => {
  it('stores it after signing its own lock statement, and need not write to its token again', () => {
    useUp();
    a.learn({ lock: certificate() });
    expect(lockOf(a)).toBeDefined();
    expect(a.did).not.toContain('commit');
  });

  it('ignores the lock of a registration that was replaced', () => {
    useUp();
    const lock = certificate();
    const next = bench.deal(2);
    bench.activateEverywhere(next, bench.replacing(next, deal));
    c.learn({ lock });
    expect(lockOf(c)).toBeUndefined();
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ active: 2, tried: 0, locked: false });
  });

  it('needs statements of a quorum with equal counters', () => {
    useUp();
    const unequal = [statement(a, { cleared: 0, tried: 3 }), statement(b, { cleared: 1, tried: 3 })];
    expect(refusalOf(() => c.learn({ lock: unequal }))).toBe('not-certified');
    expect(lockOf(c)).toBeUndefined();
    c.learn({ lock: certificate() });
    expect(lockOf(c)).toBeDefined();
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 3, locked: true });
  });

  it('refuses a statement from before a restart of the member that made it', () => {
    useUp();
    const lock = certificate();
    c.seen.set(a.key.id, 2n * EPOCH);
    c.learn({ lock });
    expect(lockOf(c)).toBeUndefined();
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ locked: false });
  });

  it('accepts a lock whose counters include a correct guess if it knows of that guess', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    const acks = [a, b].map((member) => accepted(member.handle(bench.confirm(deal, 1, votes))));
    accepted(c.handle(bench.confirm(deal, 1, votes, acks)));
    for (const attempt of [2, 3, 4]) bench.guess(deal, attempt, element(attempt), [a, b]);
    c.learn({ lock: certificate() });
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 4, cleared: 1, locked: true });
  });

  it('does not restart the grace time before erasure when it receives the same lock again', () => {
    useUp();
    const lock = certificate();
    c.learn({ lock });
    bench.pass(1_000);
    c.learn({ lock });
    expect(c.did).not.toContain('save');
  });

  it('records the lock again if a power cut erased it from the token, and keeps the grace time', () => {
    useUp();
    const lock = certificate();
    const { slot } = deal.registration;
    const before = c.counters.get(slot) ?? expect.fail('no counters');
    c.learn({ lock });
    const grace = c.records.get(slot)?.grace;
    c.counters.set(slot, before);
    bench.pass(1_000);
    c.learn({ lock });
    expect(c.counters.get(slot)).toMatchObject({ tried: 3, locked: true });
    expect(c.records.get(slot)?.grace).toEqual(grace);
  });

  it('records the commit sequence number of each member that signed the lock', () => {
    useUp();
    const lock = certificate();
    c.seen.clear();
    c.learn({ lock });
    for (const member of [a, b]) expect(c.seen.get(member.key.id)).toBe(member.sequence);
  });
});

it('the grace time of a policy is in seconds', () => {
  const next = bench.deal(2, false, { graceSeconds: 60 });
  bench.activateEverywhere(next, bench.replacing(next, deal));
  deal = next;
  useUp();
  c.learn({ lock: certificate() });
  bench.pass(59_999);
  expect(c.run(erase(c.member, place()))).toBe(false);
  bench.pass(1);
  expect(c.run(erase(c.member, place()))).toBe(true);
});

describe('a member erases a share', () => {
  const erased = (member: BenchMember) => member.run(erase(member.member, place()));
  const recordOf = (member: BenchMember) =>
    member.records.get(deal.registration.slot) ?? expect.fail('no record');

  const countersOf = (member: BenchMember) =>
    member.counters.get(deal.registration.slot) ?? expect.fail('no counters');
  /** a and b acknowledge the last guess, whatever else they said. */
  const acknowledged = () =>
    [a, b].map(({ key, sequence }) => {
      const { slot, generation, digest } = deal.registration;
      const fields = {
        fleet: bench.fleet.id,
        signer: key.id,
        slot,
        generation,
        digest,
        attempt: 3,
        sequence,
      };
      return signMessage('node/confirmation-ack', fields, key.sign);
    });

  beforeEach(() => {
    useUp();
    c.learn({ lock: certificate() });
  });

  it('after the grace time, and no earlier', () => {
    const { slot } = deal.registration;
    const record = recordOf(c);
    const { grace: _, ...unmarked } = record;
    c.records.set(slot, unmarked);
    expect(erased(c)).toBe(false);
    c.records.set(slot, { ...record, grace: { passedMs: -1, noted: bench.now } });
    expect(erased(c)).toBe(false);
    c.records.set(slot, record);
    expect(erased(c)).toBe(true);
    expect(recordOf(c).erased).toBe(true);
    expect(c.events.at(-1)).toBe('erased');
    expect(erased(c), 'once').toBe(false);
  });

  it('unless a quorum acknowledged the last guess as correct, even if one of them lied and also signed the lock', () => {
    const votes = bench.votes(deal, 3, element(3), [a, b]);
    expect(isRefusal(c.handle(bench.confirm(deal, 3, votes))), 'without the acknowledgements').toBe(true);
    accepted(c.handle(bench.confirm(deal, 3, votes, acknowledged())));
    expect(lockOf(c)).toBeUndefined();
    expect(erased(c)).toBe(false);
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ cleared: 3, locked: false });
  });

  it('even if it learns late that an earlier correct guess was acknowledged', () => {
    const { slot } = deal.registration;
    const votes = bench.votes(deal, 3, element(3), [a, b]);
    c.counters.set(slot, { ...countersOf(c), cleared: 3, tried: 6 });
    c.records.set(slot, {
      ...recordOf(c),
      lock: [a, b].map((member) => statement(member, { cleared: 3, tried: 6 })),
    });
    accepted(c.handle(bench.confirm(deal, 3, votes, acknowledged())));
    expect(countersOf(c)).toMatchObject({ locked: true });
    expect(erased(c)).toBe(true);
  });

  it('but not because of the lock of a conflicting registration under the same generation', () => {
    const record = recordOf(c);
    deal = bench.deal(1, false, { by: 'eve' });
    const lock = [a, b].map((member) => statement(member, { cleared: 0, tried: 3 }));
    c.records.set(deal.registration.slot, { ...record, lock });
    expect(erased(c)).toBe(false);
  });

  it('but not because of the lock of an earlier registration', () => {
    const { lock } = recordOf(c);
    const next = bench.deal(2);
    bench.activateEverywhere(next, bench.replacing(next, deal));
    c.records.set(deal.registration.slot, {
      ...recordOf(c),
      lock: lock ?? [],
      grace: { passedMs: 1, noted: bench.now },
    });
    expect(erased(c)).toBe(false);
  });
});
