/**
 * How a member activates a registration: once, as a whole, and only with the dealer's signature and a
 * quorum's votes. Until then the old registration works.
 */
import { beforeEach, expect, it } from 'vitest';
import { erase } from '../../../src/protocol/quorum/member/lock.ts';
import {
  coreOf,
  dropShares,
  encodeRegistration,
  parseRegistration,
} from '../../../src/protocol/registration/registration.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { signMessage } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench } from './bench.ts';
import { element } from './element.ts';

let bench: Bench;
let first: Deal;
let second: Deal;

beforeEach(() => {
  bench = new Bench();
  first = bench.deal(1);
  second = bench.deal(2);
  bench.activateEverywhere(first);
});

it("a member acknowledges an activation with the old registration's final guess counts, and starts the new one at zero", () => {
  const [a, b] = bench.members;
  bench.votes(first, 1, element(1), [a, b]);
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  const ack = decodeMessage(
    'node/activation-ack',
    accepted(a.handle({ op: 'activate', activeRegistration })).bytes,
  );
  expect(ack).toMatchObject({ opened: true, oldGeneration: 1, oldTried: 1, oldCleared: 0 });
  expect(a.counters.get(first.registration.slot)).toMatchObject({ active: 2, tried: 0, cleared: 0 });
});

it('a member answers a repeated activation with the same acknowledgement, and changes no counter', () => {
  const [a, b] = bench.members;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  const ack = accepted(a.handle({ op: 'activate', activeRegistration }));
  accepted(b.handle({ op: 'activate', activeRegistration }));
  bench.votes(second, 1, element(1), [a, b]);
  expect(a.handle({ op: 'activate', activeRegistration })).toBe(ack);
  expect(a.counters.get(first.registration.slot)).toMatchObject({ active: 2, tried: 1 });
});

it('a member stores the new registration before its HSM token retires the old one, and signs only after both', () => {
  const [a] = bench.members;
  accepted(
    a.handle({ op: 'activate', activeRegistration: bench.certify(second, bench.replacing(second, first)) }),
  );
  expect(a.did.filter((kind) => ['save', 'commit', 'sign'].includes(kind))).toEqual([
    'save',
    'commit',
    'sign',
    'save',
  ]);
});

it('a member decrypts its share at activation, unless it already did so when it voted for that registration', () => {
  const [a, b, c] = bench.members;
  const approved = bench.replacing(second, first);
  const votes = [a, b].map((one) => accepted(one.handle(bench.register(second, approved))));
  const rival = bench.deal(2);
  accepted(c.handle(bench.register(rival, bench.replacing(rival, first))));
  const activeRegistration = bench.activated(second, votes);
  for (const member of [a, c]) {
    const ack = accepted(member.handle({ op: 'activate', activeRegistration }));
    expect(decodeMessage('node/activation-ack', ack.bytes).opened).toBe(true);
    expect(member.did.includes('open')).toBe(member === c);
  }
});

it('a member that lost its database skips the trial decryption of its share only if the activation has its vote and the share', () => {
  const [a, b, c] = bench.members;
  const approved = bench.replacing(second, first);
  const votes = [a, b].map((one) => accepted(one.handle(bench.register(second, approved))));
  const activeRegistration = bench.activated(second, votes);
  const withoutShares = {
    ...activeRegistration,
    registration: dropShares(second.registration, bench.fleet).bytes,
  };
  const cases = [
    { member: a, healsFrom: activeRegistration, asksToken: false, opened: true },
    { member: b, healsFrom: withoutShares, asksToken: true, opened: false },
    { member: c, healsFrom: activeRegistration, asksToken: true, opened: true },
  ];
  for (const { member, healsFrom, asksToken, opened } of cases) {
    accepted(member.handle({ op: 'activate', activeRegistration }));
    member.records.clear();
    const ack = accepted(member.handle({ op: 'activate', activeRegistration: healsFrom }));
    expect(decodeMessage('node/activation-ack', ack.bytes).opened).toBe(opened);
    expect(member.did.includes('open')).toBe(asksToken);
  }
});

it('a member reserves space for a new slot in a nearly full token before it stores the registration', () => {
  const fresh = new Bench();
  const [, , c] = fresh.members;
  c.hasRoom = false;
  accepted(c.handle({ op: 'activate', activeRegistration: fresh.certify(fresh.deal(1)) }));
  expect(c.did.indexOf('commit')).toBeLessThan(c.did.indexOf('save'));
});

it('a repeated activation does not reset the guess count at a member whose database has lost the record', () => {
  const [a, b] = bench.members;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  for (const member of [a, b]) accepted(member.handle({ op: 'activate', activeRegistration }));
  bench.votes(second, 1, element(1), [a, b]);
  a.records.clear();
  accepted(a.handle({ op: 'activate', activeRegistration }));
  expect(a.did).not.toContain('commit');
  expect(a.counters.get(first.registration.slot)).toMatchObject({ active: 2, tried: 1 });
});

it('a member keeps its vote for a later generation when an earlier one becomes active', () => {
  const [a] = bench.members;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  const third = bench.deal(3);
  accepted(a.handle(bench.register(third, bench.replacing(third, first))));
  accepted(a.handle({ op: 'activate', activeRegistration }));
  expect(a.counters.get(first.registration.slot)).toMatchObject({ voted: 3, active: 2 });
});

it('a member writes an activation to its HSM token again if the token lost it and the database kept it', () => {
  const [a] = bench.members;
  const { slot } = first.registration;
  const before = a.counters.get(slot) ?? expect.fail('no counters');
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  accepted(a.handle({ op: 'activate', activeRegistration }));
  a.counters.set(slot, before);
  accepted(a.handle({ op: 'activate', activeRegistration }));
  expect(a.counters.get(slot)).toMatchObject({ active: 2 });
});

it('a member refuses an activation whose shares a coordinator removed, and keeps the old passcode working', () => {
  const [a, b] = bench.members;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  const registration = dropShares(second.registration, bench.fleet).bytes;
  expect(
    codeOf(a.handle({ op: 'activate', activeRegistration: { ...activeRegistration, registration } })),
  ).toBe('share-refused');
  expect(a.changed).toBe(false);
  const [own, ...others] = second.registration.shares;
  const [hashed] = parseRegistration(registration, bench.fleet).shares;
  if (own === undefined || hashed === undefined) expect.fail('no shares');
  const without = encodeRegistration(coreOf(second.registration), [hashed, ...others]);
  expect(
    codeOf(
      a.handle({ op: 'activate', activeRegistration: { ...activeRegistration, registration: without } }),
    ),
  ).toBe('share-refused');
  expect(bench.votes(first, 1, element(1), [a, b])).toHaveLength(2);
  accepted(a.handle({ op: 'activate', activeRegistration }));
});

it('a repeated activation restores a share missing from a member’s record, and keeps its counters and stored votes', () => {
  const [a, b] = bench.members;
  const { slot } = first.registration;
  const votes = bench.guess(first, 1, element(1), [a, b]);
  const record = a.records.get(slot);
  if (record?.activeRegistration === undefined) throw new Error('nothing is active');
  const whole = record.activeRegistration;
  a.records.set(slot, {
    ...record,
    activeRegistration: { ...whole, registration: dropShares(first.registration, bench.fleet).bytes },
  });
  accepted(a.handle({ op: 'activate', activeRegistration: whole }));
  expect(a.did).not.toContain('commit');
  expect(a.records.get(slot)?.activeRegistration?.registration).toEqual(first.registration.bytes);
  expect(a.records.get(slot)?.attempt?.votes).toEqual(votes);
});

it('a member does not restore an erased share, and accepts a registration without shares if it is locked', () => {
  const [a, b, c] = bench.members;
  const { slot, core } = second.registration;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  for (const member of [a, b]) accepted(member.handle({ op: 'activate', activeRegistration }));
  for (const attempt of [1, 2, 3]) bench.guess(second, attempt, element(attempt), [a, b]);
  const lock = [a, b].map((member) => accepted(member.handle({ op: 'lock', place: core.place }, 2)));
  a.learn({ lock });
  expect(a.run(erase(a.member, core.place))).toBe(true);
  accepted(a.handle({ op: 'activate', activeRegistration }));
  const erased = a.records.get(slot)?.activeRegistration ?? expect.fail('nothing is active');
  expect(erased.registration).toEqual(dropShares(second.registration, bench.fleet).bytes);

  c.learn({ activeRegistration: erased, lock });
  expect(c.counters.get(slot)).toMatchObject({ active: 2, tried: 3, locked: true });
});

it('a member reports in its acknowledgement whether it could decrypt its share', () => {
  const [, , c] = bench.members;
  const { registration } = second;
  const anothers = registration.shares[0] ?? expect.fail('no share');
  const encoded = encodeRegistration(coreOf(registration), [...registration.shares.slice(0, -1), anothers]);
  const broken = { ...second, registration: parseRegistration(encoded, bench.fleet) };
  const activeRegistration = bench.certify(broken, bench.replacing(broken, first));
  expect(
    decodeMessage('node/activation-ack', accepted(c.handle({ op: 'activate', activeRegistration })).bytes),
  ).toMatchObject({ opened: false });
});

it("a member records each registration, replacement and deletion in the account's events", () => {
  const [a] = bench.members;
  bench.activateEverywhere(second, bench.replacing(second, first));
  const gone = bench.deal(3, true);
  bench.activateEverywhere(gone, bench.replacing(gone, second));
  expect(a.events).toEqual(['registered', 'replaced', 'deleted']);
});

it('a member refuses an activation with too few votes, with another registration, or with an earlier generation', () => {
  const [a, , c] = bench.members;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  expect(() =>
    a.handle({
      op: 'activate',
      activeRegistration: { ...activeRegistration, votes: activeRegistration.votes.slice(1) },
    }),
  ).toThrow(refused('not-certified'));
  const other = bench.deal(2);
  expect(() =>
    a.handle({
      op: 'activate',
      activeRegistration: { ...activeRegistration, registration: other.registration.bytes },
    }),
  ).toThrow(refused('not-certified'));
  const old = c.records.get(first.registration.slot)?.activeRegistration;
  accepted(c.handle({ op: 'activate', activeRegistration }));
  expect(old && codeOf(c.handle({ op: 'activate', activeRegistration: old }))).toBe('stale-generation');
  expect(c.changed).toBe(false);
});

it('a member refuses another registration under the active generation, even if a quorum voted for it', () => {
  const [a, b, c] = bench.members;
  const { registration, unlock } = bench.deal(1);
  const { slot, generation, digest, bytes } = registration;
  const about = { fleet: bench.fleet.id, slot, generation, digest };
  const votes = [a, b].map(({ key }) =>
    signMessage('node/register-vote', { ...about, signer: key.id, sequence: 1n }, key.sign),
  );
  const activation = signMessage('unlock/activate', { ...about, signer: unlock.id }, unlock.sign);
  expect(
    codeOf(c.handle({ op: 'activate', activeRegistration: { registration: bytes, votes, activation } })),
  ).toBe('stale-generation');
  expect(c.records.get(slot)?.activeRegistration?.registration).toEqual(first.registration.bytes);
});

it('a member refuses an activation that the right unlock key signed for another registration', () => {
  const [a] = bench.members;
  const activeRegistration = bench.certify(second, bench.replacing(second, first));
  const { slot, generation } = second.registration;
  const fields = {
    fleet: bench.fleet.id,
    signer: second.unlock.id,
    slot,
    generation,
    digest: first.registration.digest,
  };
  const activation = signMessage('unlock/activate', fields, second.unlock.sign);
  expect(() =>
    a.handle({ op: 'activate', activeRegistration: { ...activeRegistration, activation } }),
  ).toThrow(refused('malformed'));
  expect(a.changed).toBe(false);
});

it('a member votes for a replacement only if the owner key approves it or the waiting time is over', () => {
  const [a] = bench.members;
  expect(codeOf(a.handle(bench.register(second)))).toBe('cooling-off');
  expect(a.records.get(first.registration.slot)?.announcements).toHaveLength(1);
  const thief = { ...first, owner: bench.keys.make('a thief') };
  expect(codeOf(a.handle(bench.register(second, bench.replacing(second, thief))))).toBe('cooling-off');
  expect(codeOf(a.handle(bench.register(second, bench.replacing(bench.deal(2), first))))).toBe('cooling-off');
  accepted(a.handle(bench.register(second, bench.replacing(second, first))));
  expect(codeOf(a.handle(bench.register(bench.deal(2), bench.replacing(second, first))))).toBe(
    'stale-generation',
  );
});
