/** How one member handles one guess: it counts first, then answers. */
import { beforeEach, describe, expect, it } from 'vitest';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { startsId } from '../../../src/protocol/quorum/rollback-evidence.ts';
import { dropShares } from '../../../src/protocol/registration/registration.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { refusalOf } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, BAD, Bench } from './bench.ts';
import { element } from './element.ts';

let bench: Bench;
let deal: Deal;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
});

describe('a member that votes on a guess', () => {
  it('counts the same OPRF element again as a new guess under the next attempt number', () => {
    const [a, b] = bench.members;
    for (const attempt of [1, 2]) bench.guess(deal, attempt, element(1), [a, b]);
    bench.votes(deal, 3, element(1), [a]);
    expect(a.counters.get(deal.registration.slot)).toMatchObject({ tried: 3 });
  });

  it('counts the guess in its token before it signs, and stores the vote before it sends it', () => {
    const [a] = bench.members;
    accepted(a.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    expect(a.did.filter((kind) => kind !== 'load' && kind !== 'mark')).toEqual(['commit', 'sign', 'save']);
  });

  it('votes once for each attempt number: it repeats the stored vote, and refuses another guess', () => {
    const [a] = bench.members;
    const first = accepted(a.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    expect(accepted(a.handle(bench.attempt('attempt-vote', deal, 1, element(1))))).toBe(first);
    expect(a.did).not.toContain('sign');
    expect(refusalOf(() => a.handle(bench.attempt('attempt-vote', deal, 1, element(2))))).toBe(
      'attempt-out-of-range',
    );
    expect(a.changed).toBe(false);
  });

  it('votes again only for the same guess if its store lost the vote, and records the event again', () => {
    const [a] = bench.members;
    const before = new Map(a.records);
    accepted(a.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    a.records = before;
    expect(refusalOf(() => a.handle(bench.attempt('attempt-vote', deal, 1, element(2))))).toBe(
      'attempt-out-of-range',
    );
    accepted(a.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    expect(a.did).not.toContain('commit');
    expect(a.events.filter((kind) => kind === 'guess')).toHaveLength(2);
    expect(a.counters.get(deal.registration.slot)).toMatchObject({ tried: 1 });
  });

  it('refuses to vote on a guess that it has already answered on the strength of other members’ votes', () => {
    const [a, b, c] = bench.members;
    bench.guess(deal, 1, element(1), [a, b]);
    accepted(
      c.handle(bench.attempt('answer', deal, 1, element(1), bench.votes(deal, 1, element(1), [a, b]))),
    );
    expect(refusalOf(() => c.handle(bench.attempt('attempt-vote', deal, 1, element(1))))).toBe(
      'attempt-out-of-range',
    );
  });

  it('refuses when all guesses are used, with a signed statement of the counts', () => {
    const [a, b] = bench.members;
    for (const attempt of [1, 2, 3]) bench.guess(deal, attempt, element(attempt), [a, b]);
    const refusal = a.handle(bench.attempt('attempt-vote', deal, 4, element(4)));
    if (!('refused' in refusal)) throw new Error('a fourth vote');
    expect(refusal.refused).toBe('locked');
    expect(decodeMessage('node/refusal', (refusal.statement as Signed).bytes)).toMatchObject({
      attempt: 4,
      tried: 3,
      cleared: 0,
    });
    expect(a.changed).toBe(false);
  });

  it('returns its own vote, even if its database holds another member’s vote in its place', () => {
    const [one, other] = bench.members;
    const { slot } = deal.registration;
    accepted(one.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    const foreign = accepted(other.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    one.records.set(slot, { ...(one.records.get(slot) ?? expect.fail('no record')), attemptVote: foreign });
    const own = accepted(one.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    expect(decodeMessage('node/attempt-vote', own.bytes).signer).toBe(one.member.self);
  });

  it('refuses a guess at an inactive registration, and at a stored one that is older than its HSM token’s counters', () => {
    const [one] = bench.members;
    expect(refusalOf(() => one.handle(bench.attempt('attempt-vote', bench.deal(1), 1, element(1))))).toBe(
      'stale-generation',
    );
    one.counters.set(deal.registration.slot, { ...NEW_COUNTERS, voted: 2, active: 2 });
    expect(refusalOf(() => one.handle(bench.attempt('attempt-vote', deal, 1, element(1))))).toBe(
      'unknown-generation',
    );
    expect(one.changed).toBe(false);
  });

  it('after a restart, repeats its vote only for the same guess, and only once it has rejoined the fleet', () => {
    const [one, other, third] = bench.members;
    accepted(one.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
    one.sequence = 2n << 32n;
    const again = (byte: number) => one.handle(bench.attempt('attempt-vote', deal, 1, element(byte)));
    one.membership = 'none';
    expect(refusalOf(() => again(1))).toBe('no-quorum');
    one.membership = 'full';
    expect(refusalOf(() => again(2))).toBe('attempt-out-of-range');
    const newVote = accepted(again(1));
    expect(accepted(again(1))).toBe(newVote);
    expect(one.events.filter((kind) => kind === 'guess')).toHaveLength(1);
    third.seen.set(startsId(one.member.self), one.sequence);
    const votes = [newVote, ...bench.votes(deal, 1, element(1), [other])];
    accepted(third.handle(bench.attempt('answer', deal, 1, element(1), votes)));
  });

  it('votes only for the OPRF element that the client signed', () => {
    const [one] = bench.members;
    const requested = { ...bench.attempt('attempt-vote', deal, 1, element(1)), element: element(2) };
    expect(refusalOf(() => one.handle(requested as Parameters<typeof one.handle>[0]))).toBe('malformed');
    expect(one.changed).toBe(false);
  });

  it('refuses to vote on a guess at a deleted registration', () => {
    const [a] = bench.members;
    const tombstone = bench.deal(2, true);
    bench.activateEverywhere(tombstone, bench.replacing(tombstone, deal));
    expect(refusalOf(() => a.handle(bench.attempt('attempt-vote', tombstone, 1, element(1))))).toBe(
      'not-found',
    );
    expect(a.changed).toBe(false);
  });
});

describe('a guess whose OPRF element is not a point, or whose proof is invalid,', () => {
  it('is not counted by any member', () => {
    const [a] = bench.members;
    expect(refusalOf(() => a.handle(bench.attempt('attempt-vote', deal, 1, element(BAD))))).toBe('malformed');
    expect(a.changed).toBe(false);
  });
});

describe('a member that answers a guess', () => {
  it('requires the votes of a quorum for exactly this guess', () => {
    const [a, b, c] = bench.members;
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    const [one, two] = votes as [Signed, Signed];
    const ask = (given: readonly Signed[], guess = element(1), attempt = 1) =>
      c.handle(bench.attempt('answer', deal, attempt, guess, given));
    for (const wrong of [[], [one], [one, one], [one, two, two]])
      expect(refusalOf(() => ask(wrong))).toBe('not-certified');
    expect(refusalOf(() => ask(votes, element(2)))).toBe('not-certified');
    expect(refusalOf(() => ask(votes, element(1), 2))).toBe('not-certified');
    expect(c.changed).toBe(false);
    expect(decodeMessage('node/answer', accepted(ask(votes)).bytes)).toMatchObject({ attempt: 1 });
  });

  it('counts the guess before it uses its share, even if nobody asked it to vote', () => {
    const [a, b, c] = bench.members;
    accepted(
      c.handle(bench.attempt('answer', deal, 1, element(1), bench.votes(deal, 1, element(1), [a, b]))),
    );
    expect(c.did.indexOf('commit')).toBeGreaterThan(-1);
    expect(c.did.indexOf('commit')).toBeLessThan(c.did.indexOf('evaluate'));
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 1 });
  });

  it('answers the same guess again, but not after it counted a later one', () => {
    const [a, b, c] = bench.members;
    const first = bench.votes(deal, 1, element(1), [a, b]);
    const again = () => c.handle(bench.attempt('answer', deal, 1, element(1), first));
    accepted(again());
    accepted(again());
    expect(c.did).not.toContain('commit');
    for (const member of [a, b]) accepted(member.handle(bench.attempt('answer', deal, 1, element(1), first)));
    accepted(
      c.handle(bench.attempt('answer', deal, 2, element(2), bench.votes(deal, 2, element(2), [a, b]))),
    );
    expect(refusalOf(again)).toBe('attempt-out-of-range');
  });

  it('answers the same guess again after one of its voters has restarted', () => {
    const [a, b, c] = bench.members;
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    const answer = () => c.handle(bench.attempt('answer', deal, 1, element(1), votes));
    accepted(answer());
    c.seen.set(a.key.id, 2n << 32n);
    accepted(answer());
    expect(c.changed).toBe(false);
  });

  it('counts a guess again if its database has the guess but its HSM token has lost the count', () => {
    const [a, b, c] = bench.members;
    const before = new Map(c.counters);
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    const answer = () => c.handle(bench.attempt('answer', deal, 1, element(1), votes));
    accepted(answer());
    c.counters = before;
    accepted(answer());
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 1 });
  });

  it('does not answer for a registration that was replaced', () => {
    const [a, b, c] = bench.members;
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    const next = bench.deal(2);
    bench.activateEverywhere(next, bench.replacing(next, deal));
    expect(c.handle(bench.attempt('answer', deal, 1, element(1), votes))).toHaveProperty('refused');
    expect(c.did).toEqual(['load']);
  });

  it('counts nothing when it has no share', () => {
    const [a, b, c] = bench.members;
    const { slot } = deal.registration;
    const record = c.records.get(slot);
    if (record?.activeRegistration === undefined) throw new Error('nothing is active');
    const registration = dropShares(deal.registration, bench.fleet).bytes;
    c.records.set(slot, { ...record, activeRegistration: { ...record.activeRegistration, registration } });
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    expect(refusalOf(() => c.handle(bench.attempt('answer', deal, 1, element(1), votes)))).toBe(
      'share-refused',
    );
    expect(c.changed).toBe(false);
  });

  it('refuses votes that were cast before a known restart of their voter', () => {
    const [a, b, c] = bench.members;
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    for (const shown of [a.key.id, startsId(a.key.id)]) {
      c.seen.clear();
      c.seen.set(shown, 2n << 32n);
      expect(refusalOf(() => c.handle(bench.attempt('answer', deal, 1, element(1), votes)))).toBe(
        'not-certified',
      );
      expect(c.changed).toBe(false);
    }
  });

  it('refuses a second, different guess under an attempt number that it has answered', () => {
    const [a, b, c] = bench.members;
    const before = [a, b].map((member) => new Map(member.counters));
    const old = bench.votes(deal, 1, element(2), [a, b]);
    // Put their tokens back, and start them again.
    [a, b].forEach((member, i) => {
      member.counters = before[i] as typeof member.counters;
      member.records.set(deal.registration.slot, {
        ...(c.records.get(deal.registration.slot) ?? expect.fail('no record')),
      });
      member.sequence = 2n << 32n;
    });
    accepted(
      c.handle(bench.attempt('answer', deal, 1, element(1), bench.votes(deal, 1, element(1), [a, b]))),
    );
    expect(refusalOf(() => c.handle(bench.attempt('answer', deal, 1, element(2), old)))).toBe(
      'not-certified',
    );
    expect(c.did).not.toContain('evaluate');
  });
});

describe('a member that receives the confirmation of a correct guess', () => {
  it('resets the guess count if the unlock key signed and the votes are for exactly that attempt', () => {
    const [a, b, c] = bench.members;
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    expect(refusalOf(() => c.handle(bench.confirm(deal, 2, votes)))).toBe('not-certified');
    expect(refusalOf(() => c.handle(bench.confirm(deal, 1, votes.slice(1))))).toBe('not-certified');
    expect(
      refusalOf(() => c.handle(bench.confirm({ ...deal, unlock: bench.keys.make('a thief') }, 1, votes))),
    ).toBe('not-signed');
    expect(c.changed).toBe(false);
    accepted(c.handle(bench.confirm(deal, 1, votes)));
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 1, cleared: 1 });
  });

  it('refuses the confirmation once it has signed a lock statement, which it signs only after asking the other members', () => {
    const [a, b] = bench.members;
    for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
    const votes = bench.guess(deal, 3, element(3), [a, b]);
    const place = deal.registration.core.place;
    expect(refusalOf(() => a.handle({ op: 'lock', place }, 1))).toBe('no-quorum');
    accepted(a.handle({ op: 'lock', place }, 2));
    expect(refusalOf(() => a.handle(bench.confirm(deal, 3, votes)))).toBe('locked');
    accepted(b.handle(bench.confirm(deal, 3, votes)));
  });

  it('undoes a lock that only it has signed if a quorum acknowledged the correct guess, but not if fewer did', () => {
    const [a, b, c] = bench.members;
    for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
    const votes = bench.guess(deal, 3, element(3), [a, b]);
    const { place } = deal.registration.core;
    accepted(a.handle({ op: 'lock', place }, 2));
    const acks = [b, c].map((member) => accepted(member.handle(bench.confirm(deal, 3, votes))));
    const [one, two] = acks as [Signed, Signed];
    const { slot, generation, digest } = deal.registration;
    const earlier = [b, c].map(({ key, sequence }) => {
      const fields = {
        fleet: bench.fleet.id,
        signer: key.id,
        slot,
        generation,
        digest,
        attempt: 2,
        sequence,
      };
      return signMessage('node/confirmation-ack', fields, key.sign);
    });
    for (const few of [[], [one], [one, one], earlier]) {
      expect(refusalOf(() => a.handle(bench.confirm(deal, 3, votes, few)))).toBe('locked');
      expect(a.changed).toBe(false);
    }
    accepted(a.handle(bench.confirm(deal, 3, votes, [one, two])));
    expect(a.counters.get(slot)).toMatchObject({ cleared: 3, locked: false });
    expect(refusalOf(() => a.handle(bench.attempt('attempt-vote', deal, 4, element(4))))).toBe('accepted');
  });

  it.for(['before', 'after'])(
    'does not lock after a correct guess that a quorum acknowledged, even if a lying member completes a lock certificate',
    (when) => {
      const [a, b, c] = bench.members;
      for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
      const votes = bench.guess(deal, 3, element(3), [a, b]);
      const { slot, generation, digest } = deal.registration;
      const alone = accepted(a.handle({ op: 'lock', place: deal.registration.core.place }, 2));
      const acks = [b, c].map((member) => accepted(member.handle(bench.confirm(deal, 3, votes))));
      if (when === 'after') accepted(b.handle(bench.confirm(deal, 3, votes, acks)));
      const fields = {
        fleet: bench.fleet.id,
        signer: c.key.id,
        slot,
        generation,
        digest,
        cleared: 0,
        tried: 3,
        sequence: c.sequence,
      };
      const lie = signMessage('node/lock-statement', fields, c.key.sign);
      b.learn({ lock: [alone, lie] });
      if (when === 'before') accepted(b.handle(bench.confirm(deal, 3, votes, acks)));
      expect(b.counters.get(slot)).toMatchObject({ locked: false });
      expect(b.records.get(slot)?.lock).toBeUndefined();
    },
  );
});
