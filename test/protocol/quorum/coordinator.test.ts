/**
 * What a coordinator counts, pushes to lagging members and forwards. It decides nothing, and no liar can
 * decide through it.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { proofOf } from '../../../src/node/core/store/row.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { coordinateAttempt } from '../../../src/protocol/quorum/coordinator/attempt.ts';
import { coordinateConfirm } from '../../../src/protocol/quorum/coordinator/confirm.ts';
import {
  type Arrival,
  type CoordinatorMachine,
  gather,
} from '../../../src/protocol/quorum/coordinator/gather.ts';
import { coordinateLock } from '../../../src/protocol/quorum/coordinator/lock.ts';
import { coordinateStatus } from '../../../src/protocol/quorum/coordinator/status.ts';
import { type MemberRequest, type Reply, refuse } from '../../../src/protocol/quorum/requests.ts';
import { startsId } from '../../../src/protocol/quorum/rollback-evidence.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

const EPOCH = 1n << 32n;
const patience = { startMs: 0, lingerMs: 0, limitMs: 100 };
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

interface Around {
  /** The members that answer, in this order. */
  readonly reached?: readonly BenchMember[];
  readonly seen?: ReadonlyMap<Id, bigint>;
  /** The member whose record is pushed to others. */
  readonly self?: BenchMember;
  /** How many other members tell their proofs. */
  readonly tell?: number;
  /** A member that never replies to a request for its answer. */
  readonly hangs?: BenchMember;
  /** A member whose vote arrives only after the second round has begun. */
  readonly votesLate?: BenchMember;
  readonly instead?: (ask: MemberRequest, member: BenchMember) => Reply | undefined;
}

/** Each answer takes a millisecond to arrive. */
function converse<T>(
  talk: CoordinatorMachine<T>,
  { reached = bench.members, seen = new Map(), self = a, tell = 2, hangs, votesLate, instead }: Around = {},
): T {
  const inbox: Arrival[] = [];
  const late: Arrival[] = [];
  let now = 0;
  const requested = (to: Id, ask: MemberRequest) => {
    const member = reached.find(({ key }) => key.id === to);
    if (ask.op === 'answer' && to === hangs?.key.id) return;
    const reply =
      member && (instead?.(ask, member) ?? member.handle(ask as Parameters<BenchMember['handle']>[0], 2));
    const isLate = ask.op === 'attempt-vote' && to === votesLate?.key.id;
    (isLate ? late : inbox).push({ from: to, reply });
    if (ask.op === 'answer') inbox.push(...late.splice(0));
    const order = (id: Id) => reached.findIndex(({ key }) => key.id === id);
    inbox.sort((one, two) => order(one.from) - order(two.from));
  };
  let step = talk.next();
  while (!step.done) {
    const effect = step.value;
    switch (effect.kind) {
      case 'ask':
        requested(effect.to, effect.ask);
        step = talk.next();
        break;
      case 'pushProof': {
        const record = self.records.get(effect.slot);
        const member = reached.find(({ key }) => key.id === effect.to);
        if (record) member?.learn(proofOf(record));
        requested(effect.to, effect.ask);
        step = talk.next();
        break;
      }
      case 'next':
        now += 1;
        step = talk.next({ arrival: now > effect.untilMs ? undefined : inbox.shift(), now });
        break;
      case 'pullProofs':
        step = talk.next(tell);
        break;
      case 'clock':
        step = talk.next(now);
        break;
      case 'lastSequence':
        step = talk.next(seen.get(effect.node) ?? 0n);
        break;
    }
  }
  return step.value;
}

describe('a coordinator that relays a guess', () => {
  const attempt = (number: number, around: Around = {}, isFirstTry = false) => {
    const ask = bench.attempt('attempt-vote', deal, number, element(number)) as Extract<
      MemberRequest,
      { op: 'attempt-vote' }
    >;
    return converse(coordinateAttempt(bench.fleet, bench.keys.verify, ask, patience, isFirstTry), around);
  };
  const voters = (votes: readonly Signed[]) =>
    votes.map(({ bytes }) => decodeMessage('node/attempt-vote', bytes).signer);

  it('gets answers from the honest members when a liar answers first with nonsense', () => {
    const nonsense = { bytes: new Uint8Array([1]), signature: new Uint8Array(64) };
    const { votes } = attempt(1, { instead: (_, member) => (member === a ? nonsense : undefined) });
    expect(voters(votes)).toEqual([b.key.id, c.key.id]);
  });

  it.each([
    ['vote', (node: Id) => node],
    ['hello', startsId],
  ])('leaves out a vote from before a restart, if this node knows of the restart from a %s', (_, under) => {
    const { votes } = attempt(1, { seen: new Map([[under(a.key.id), 2n * EPOCH]]) });
    expect(voters(votes)).toEqual([b.key.id, c.key.id]);
  });

  describe("on the guess's first try", () => {
    const evaluators = (around: Around, isFirstTry = true) => {
      const asked: BenchMember[] = [];
      const instead: Around['instead'] = (ask, member) => {
        if (ask.op !== 'answer') return undefined;
        asked.push(member);
        return around.instead?.(ask, member);
      };
      const { said } = attempt(1, { ...around, reached: [c, a, b], instead }, isFirstTry);
      return { asked: asked.map(({ key }) => key.id), said: said.map(({ node }) => node) };
    };
    const ids = (...members: BenchMember[]) => members.map(({ key }) => key.id);

    it('asks only the first quorum of voters to evaluate the guess, although all members have counted it', () => {
      expect(evaluators({})).toEqual({ asked: ids(c, a), said: ids(c, a) });
      expect(bench.members.map(({ counters }) => counters.get(deal.registration.slot)?.tried)).toEqual([
        1, 1, 1,
      ]);
    });

    it('does not mistake a vote that arrives late for an evaluation of the guess', () => {
      const asked = bench.attempt('attempt-vote', deal, 1, element(1)) as Parameters<
        typeof coordinateAttempt
      >[2];
      const talk = coordinateAttempt(bench.fleet, bench.keys.verify, asked, patience, true);
      const { said } = converse(talk, { reached: [c, a, b], votesLate: c });
      expect(said.map(({ node }) => node)).toEqual(ids(a, b));
    });

    it('asks all members to evaluate the guess if the request is a retry instead', () => {
      expect(evaluators({}, false).asked).toEqual(ids(a, b, c));
    });

    it('asks the remaining members to evaluate the guess if one hangs', () => {
      expect(evaluators({ hangs: c }).said).toEqual(ids(a, b));
    });

    it.each([
      ['refuses', { refused: 'share-refused', message: 'no' } as const],
      ['sends nonsense', { bytes: new Uint8Array([1]), signature: new Uint8Array(64) }],
    ])('asks the remaining members to evaluate the guess if one %s', (_, reply) => {
      const { said } = evaluators({ instead: (_, member) => (member === c ? reply : undefined) });
      expect(said).toEqual(expect.arrayContaining(ids(a, b)));
    });
  });

  it('asks no member to evaluate the guess without the votes of a quorum', () => {
    const requested: MemberRequest['op'][] = [];
    const { votes } = attempt(1, { reached: [a], instead: ({ op }) => void requested.push(op) });
    expect(votes).toEqual([]);
    expect(requested).toEqual(['attempt-vote']);
  });

  it('also gets the vote of a member that missed the previous guess', () => {
    bench.guess(deal, 1, element(1), [a, b]);
    expect(voters(attempt(2, { reached: [b, c] }).votes)).toEqual([b.key.id, c.key.id]);
  });
});

it('a coordinator asks for the status again after it updated a member that was behind', () => {
  const votes = bench.guess(deal, 1, element(1), [a, b]);
  expect(votes).toHaveLength(2);
  const { slot } = deal.registration;
  const authorised = bench.request('status', deal.registration, 0, deal.registration.digest);
  const { said: all } = converse(
    coordinateStatus(bench.fleet, bench.keys.verify, authorised, a.records.get(slot), patience, a.key.id),
    {
      reached: [c, a, b],
    },
  );
  const tried = all.map(({ signed }) => decodeMessage('node/status', signed.bytes).tried);
  expect(tried.every((count) => count === 1)).toBe(true);
});

it('a coordinator sends no catch-up proof to a member that is up to date, ahead, or in another generation', () => {
  bench.guess(deal, 1, element(1), [a, b, c]);
  const record = a.records.get(deal.registration.slot);
  const authorised = bench.request('status', deal.registration, 0, deal.registration.digest);
  const asked = () => {
    let count = 0;
    converse(coordinateStatus(bench.fleet, bench.keys.verify, authorised, record, patience, a.key.id), {
      instead: () => void count++,
    });
    return count;
  };
  expect(asked()).toBe(3);
  bench.guess(deal, 2, element(2), [a, b, c]);
  expect(asked()).toBe(3);
  const next = bench.deal(2);
  bench.activateEverywhere(next, bench.replacing(next, deal));
  expect(asked()).toBe(3);
});

it('a coordinator forwards a correct guess that a quorum accepted to a member that alone signed a lock statement', () => {
  for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
  const votes = bench.guess(deal, 3, element(3), [a, b]);
  accepted(a.handle({ op: 'lock', place: deal.registration.core.place }, 2));
  const { confirmed } = bench.confirm(deal, 3, votes) as Extract<MemberRequest, { op: 'confirm' }>;
  converse(coordinateConfirm(bench.fleet, bench.keys.verify, confirmed, patience));
  expect(a.counters.get(deal.registration.slot)).toMatchObject({ cleared: 3, locked: false });
});

describe('a coordinator that collects a lock certificate', () => {
  const lock = (around: Around = {}) =>
    converse(coordinateLock(bench.fleet, bench.keys.verify, deal.registration.core.place, patience), around);

  it('gets no lock until enough members have been asked whether they know of a correct guess', () => {
    for (const attempt of [1, 2, 3]) bench.guess(deal, attempt, element(attempt), [a, b, c]);
    expect(lock({ tell: 1 })).toBeUndefined();
    expect(bench.members.every((member) => !member.counters.get(deal.registration.slot)?.locked)).toBe(true);
    expect(lock({ tell: 2 })).toHaveLength(2);
  });

  it('needs the statements of a quorum, with equal counts, for this slot', () => {
    for (const attempt of [1, 2, 3]) bench.guess(deal, attempt, element(attempt), [a, b, c]);
    const { slot, generation, digest } = deal.registration;
    const stating =
      (fields: (member: BenchMember) => object) =>
      (ask: MemberRequest, { key }: BenchMember) => {
        if (ask.op !== 'lock') return undefined;
        const says = {
          fleet: bench.fleet.id,
          signer: key.id,
          slot,
          generation,
          digest,
          cleared: 0,
          tried: 3,
          sequence: EPOCH,
        };
        return signMessage(
          'node/lock-statement',
          { ...says, ...fields(bench.members.find((one) => one.key === key) ?? a) },
          key.sign,
        );
      };
    expect(lock({ instead: stating(({ position }) => ({ cleared: position })) })).toBeUndefined();
    expect(lock({ instead: stating(() => ({ slot: digest })) })).toBeUndefined();
    expect(lock({ reached: [a], instead: stating(() => ({})) })).toBeUndefined();
    expect(lock({ instead: stating(() => ({})) })).toHaveLength(2);
  });
});

describe('a coordinator whose request a member refuses', () => {
  const asksOf = (code: Parameters<typeof refuse>[0]) => {
    let asks = 0;
    const instead: Around['instead'] = (_, member) => {
      if (member !== c) return undefined;
      asks += 1;
      return refuse(code, 'no');
    };
    const request = bench.request('status', deal.registration, 0, deal.registration.digest);
    const options = { enough: 3, counts: () => true, slot: deal.registration.slot };
    const members = bench.members.map(({ key }) => key.id);
    const { refused } = converse(gather(members, { op: 'status', ...request }, patience, options), {
      instead,
    });
    expect(refused).toEqual([{ node: c.key.id, refusal: refuse(code, 'no') }]);
    return asks;
  };

  it('asks once more if the member lacks the record, but not if the passcode is locked', () => {
    expect((['unknown-generation', 'not-found', 'locked'] as const).map(asksOf)).toEqual([2, 2, 1]);
  });
});
