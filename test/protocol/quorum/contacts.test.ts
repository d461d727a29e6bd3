/** A member answers at the contacts only for a request that has waited, and that nobody has cancelled. */
import { describe, expect, it } from 'vitest';
import { cancel } from '../../../src/protocol/quorum/member/cancel.ts';
import { UNLIMITED_GUESSES } from '../../../src/protocol/registration/policy.ts';
import { CONTACTS } from '../../../src/protocol/registration/slot.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { codeOf } from '../../refusal.ts';
import { accepted, BAD, Bench, type BenchMember } from './bench.ts';

const [ELEMENT, OTHER] = [new Uint8Array(162).fill(1), new Uint8Array(162).fill(2)];

function withContacts(waits = 60) {
  const bench = new Bench();
  const passcode = bench.deal(1);
  bench.activateEverywhere(passcode);
  const deal = (generation: number) =>
    bench.deal(generation, false, { method: CONTACTS, guesses: UNLIMITED_GUESSES, waits });
  const contacts = deal(1);
  bench.activateEverywhere(contacts, bench.replacing(contacts, passcode));
  const vote = (member: BenchMember, element = ELEMENT) =>
    codeOf(member.handle(bench.attempt('attempt-vote', contacts, 1, element)));
  const request = {
    ...contacts,
    registration: { ...contacts.registration, generation: 2, digest: hash(ELEMENT) },
  };
  const object = (member: BenchMember) =>
    member.run(cancel(member.member, contacts.registration.core.place, bench.cancelling(request, passcode)));
  return { bench, passcode, contacts, deal, vote, object };
}

describe('a recovery by contacts', () => {
  it('must be announced and wait, separately for each request, and setting the clock forward does not shorten the wait', () => {
    const { bench, vote } = withContacts();
    const [a] = bench.members;
    expect([vote(a), a.events.at(-1)]).toEqual(['cooling-off', 'announced']);
    bench.setClock(60_000);
    expect(vote(a)).toBe('cooling-off');
    bench.pass(60_000);
    expect([vote(a, OTHER), vote(a)]).toEqual(['cooling-off', 'accepted']);
  });

  it('is announced even if it has no waiting time', () => {
    const { bench, vote } = withContacts(0);
    expect([vote(bench.members[0]), vote(bench.members[0])]).toEqual(['cooling-off', 'accepted']);
  });

  it("gets no answer from a member whose waiting time is not over or that has a cancellation, even with a quorum's votes", () => {
    const { bench, contacts, vote, object } = withContacts();
    const [a, b] = bench.members;
    for (const member of [a, b]) vote(member);
    bench.pass(60_000);
    const votes = bench.votes(contacts, 1, ELEMENT, [a, b]);
    expect(object(b)).toBe(true);
    const answers = bench.members.map((member) =>
      member.handle(bench.attempt('answer', contacts, 1, ELEMENT, votes)),
    );
    expect(answers.map(codeOf)).toEqual(['accepted', 'cancelled', 'cooling-off']);
  });

  it('can still be cancelled after the member has voted to replace the recovery contacts', () => {
    const { bench, passcode, deal, vote, object } = withContacts();
    const [[a], later] = [bench.members, deal(3)];
    accepted(a.handle(bench.register(later, bench.replacing(later, passcode))));
    expect([vote(a), object(a), vote(a)]).toEqual(['cooling-off', true, 'cancelled']);
  });

  it('cannot be set up with a login alone', () => {
    const { bench, deal } = withContacts();
    expect(codeOf(bench.members[0].handle(bench.register(deal(2))))).toBe('not-allowed');
  });
});

describe('the announcement of a recovery by contacts', () => {
  it('covers one request only: another blinded OPRF element must be announced too', () => {
    const { bench, vote } = withContacts(0);
    const [a] = bench.members;
    expect([vote(a), vote(a, OTHER), vote(a, OTHER)]).toEqual(['cooling-off', 'cooling-off', 'accepted']);
  });

  it('is not made for an OPRF element without a valid proof', () => {
    const { bench, vote } = withContacts();
    const [a] = bench.members;
    expect(() => vote(a, new Uint8Array(162).fill(BAD))).toThrow(/proof|proven/);
    expect(a.changed).toBe(false);
  });

  it('does not make a replacement of the contacts cancellable once the member has voted for it', () => {
    const { bench, passcode, deal, vote } = withContacts();
    const [[a], later] = [bench.members, deal(3)];
    accepted(a.handle(bench.register(later, bench.replacing(later, passcode))));
    vote(a);
    const cancellation = bench.cancelling(later, passcode);
    expect(codeOf(a.run(cancel(a.member, later.registration.core.place, cancellation)))).toBe(
      'stale-generation',
    );
  });
});
