/**
 * A node must learn everything new that a peer tells, and should not verify again what it knows
 * (src/node/core/member/proof-diff.ts).
 */
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { newParts, slotsOf } from '../../src/node/core/member/proof-diff.ts';
import { summaryCovers, summaryOf } from '../../src/node/core/store/summary.ts';
import { registrationOf } from '../../src/protocol/quorum/proofs.ts';
import type { Confirmed, Proof } from '../../src/protocol/quorum/record.ts';
import { dropShares } from '../../src/protocol/registration/registration.ts';
import { RECOVERY_CODE } from '../../src/protocol/registration/slot.ts';
import { decodeMessage, encodeMessage } from '../../src/protocol/statements/message.ts';
import { accepted, Bench } from '../protocol/quorum/bench.ts';
import { element } from '../protocol/quorum/element.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { anySigned } from './server/store/records.ts';

let bench: Bench;
let deal: Deal;
let known: Proof;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  const activeRegistration = bench.activateEverywhere(deal);
  const [a, b] = bench.members;
  known = { activeRegistration, attempt: { votes: bench.guess(deal, 1, element(1), [a, b]) } };
});

const confirmed = (attempt: number): Confirmed => {
  const ask = bench.confirm(deal, attempt, known.attempt?.votes ?? []);
  return ask.op === 'confirm' ? ask.confirmed : expect.fail('not a confirmation');
};

it('summaryCovers lets a node skip a peer’s copy of a slot only if that copy has nothing new', () => {
  const [a, b] = bench.members;
  const [first, { activeRegistration = expect.fail('nothing is active') }] = [confirmed(1), known];
  const second = { ...known, attempt: { votes: bench.guess(deal, 2, element(2), [a, b]) } };
  const bare = { ...activeRegistration, registration: dropShares(deal.registration, bench.fleet).bytes };
  const next = bench.deal(2);
  const proofs: Proof[] = [
    {},
    { activeRegistration },
    { activeRegistration: bare },
    known,
    second,
    { ...known, confirmation: first },
    { ...known, confirmation: { ...first, acks: first.votes } },
    { ...second, confirmation: confirmed(2) },
    { ...known, lock: first.votes },
    { activeRegistration: bench.activateEverywhere(next, bench.replacing(next, deal)) },
  ];
  for (const own of proofs) {
    expect(summaryCovers(summaryOf(own), summaryOf(own))).toBe(true);
    for (const other of proofs)
      if (summaryCovers(summaryOf(own), summaryOf(other))) expect(newParts(own, other)).toBeUndefined();
  }
  expect(summaryCovers(summaryOf({ ...second, confirmation: confirmed(2) }), summaryOf(known))).toBe(true);
});

describe('given a peer’s copy of a slot, newParts returns', () => {
  it('nothing if the node already has all of it', () => {
    expect(
      newParts({ ...known, confirmation: confirmed(1) }, { ...known, confirmation: confirmed(1) }),
    ).toBeUndefined();
    expect(newParts({}, {})).toBeUndefined();
  });

  it('a registration or shares that the node lacks, but not the same registration without its shares', () => {
    const { activeRegistration } = known;
    if (activeRegistration === undefined) expect.fail('nothing stands');
    const bare = { ...activeRegistration, registration: dropShares(deal.registration, bench.fleet).bytes };
    expect(newParts({}, { activeRegistration })).toEqual({ activeRegistration });
    expect(newParts({ activeRegistration: bare }, { activeRegistration })).toEqual({ activeRegistration });
    expect(newParts({ activeRegistration }, { activeRegistration: bare })).toBeUndefined();
  });

  it('a share that the node lacks, even if the peer has no more shares than the node', () => {
    const { activeRegistration = expect.fail('nothing stands') } = known;
    const only = (position: number) => ({
      activeRegistration: {
        ...activeRegistration,
        registration: dropShares(deal.registration, bench.fleet, position).bytes,
      },
    });
    expect(newParts(only(1), only(0))).toEqual(only(0));
  });

  it('the lock of a later registration, if the node has the lock of an earlier one', () => {
    const [a, b] = bench.members;
    const lockOf = (of: Deal, attempts: readonly number[]) => {
      for (const attempt of attempts) bench.guess(of, attempt, element(attempt), [a, b]);
      return [a, b].map((one) => accepted(one.handle({ op: 'lock', place: of.registration.core.place }, 2)));
    };
    const earlier = { ...known, lock: lockOf(deal, [2, 3]) };
    const next = bench.deal(2);
    const activeRegistration = bench.activateEverywhere(next, bench.replacing(next, deal));
    expect(newParts(earlier, { activeRegistration, lock: lockOf(next, [1, 2, 3]) })).toHaveProperty('lock');
  });

  it('a lock that follows a later correct guess, if the node has an earlier lock of the same registration', () => {
    const [a, b] = bench.members;
    for (const attempt of [2, 3]) bench.guess(deal, attempt, element(attempt), [a, b]);
    const lock = [a, b].map((one) =>
      accepted(one.handle({ op: 'lock', place: deal.registration.core.place }, 2)),
    );
    const later = lock.map((vote) => {
      const stated = decodeMessage('node/lock-statement', vote.bytes);
      return { ...vote, bytes: encodeMessage('node/lock-statement', { ...stated, cleared: 3, tried: 6 }) };
    });
    expect(newParts({ lock }, { lock: later })).toEqual({ lock: later });
    for (const had of [lock, later]) expect(newParts({ lock: had }, { lock })).toBeUndefined();
  });

  it('a later guess, and the first guess at a later registration', () => {
    const [a, b] = bench.members;
    const second = { votes: bench.guess(deal, 2, element(2), [a, b]) };
    expect(newParts(known, { attempt: second })).toEqual({ attempt: second });
    expect(newParts({ attempt: second }, known)).toEqual({ activeRegistration: known.activeRegistration });
    const next = bench.deal(2);
    bench.activateEverywhere(next, bench.replacing(next, deal));
    const first = { votes: bench.guess(next, 1, element(3), [a, b]) };
    expect(newParts({ attempt: second }, { attempt: first })).toEqual({ attempt: first });
    expect(newParts({ attempt: first }, { attempt: second })).toBeUndefined();
  });

  it("a quorum's acknowledgement of a correct guess, if the node has only the guess", () => {
    const [a, b] = bench.members;
    const confirmation = confirmed(1);
    const acks = [a, b].map((member) => accepted(member.handle({ op: 'confirm', confirmed: confirmation })));
    const acknowledged = { confirmation: { ...confirmation, acks } };
    expect(newParts({ confirmation }, acknowledged)).toEqual(acknowledged);
    expect(newParts(acknowledged, { confirmation })).toBeUndefined();
  });

  it('only the cancellations that the node lacks', () => {
    const [one, two] = [bench.cancelling(bench.deal(2), deal), bench.cancelling(bench.deal(3), deal)];
    expect(newParts({ cancels: [one] }, { cancels: [one, two] })).toEqual({ cancels: [two] });
  });
});

it("slotsOf lists every slot that a peer's update mentions, including that of the recovery method that signed a cancellation", () => {
  const { slot } = deal.registration;
  const code = bench.deal(2, false, { method: RECOVERY_CODE });
  const slotOf = (activeRegistration: NonNullable<Proof['activeRegistration']>) =>
    registrationOf(activeRegistration, bench.fleet).slot;
  expect(slotsOf({ ...known, confirmation: confirmed(1) }, slotOf)).toEqual([slot, slot, slot]);
  expect(slotsOf({ cancels: [bench.cancelling(code, deal)] }, slotOf)).toEqual([
    code.registration.slot,
    slot,
  ]);
});

it("the summary of a slot's state depends on which share copies it has, and not on their order", async () => {
  const copies = [anySigned(), anySigned(), anySigned()];
  const property = fc.property(fc.shuffledSubarray(copies), fc.shuffledSubarray(copies), (own, theirs) => {
    const areSame = own.length === theirs.length && own.every((one) => theirs.includes(one));
    expect(summaryCovers(summaryOf({ copies: own }), summaryOf({ copies: theirs }))).toBe(areSame);
  });
  await fc.assert(property);
});
