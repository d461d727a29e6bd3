/** Rules of a member on both sides of their boundary, and those that a neighbouring rule usually hides. */
import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID, toBase64url, utf8 } from '../../../src/protocol/base/bytes.ts';
import { faultOfAssertion } from '../../../src/protocol/quorum/assertion-checks.ts';
import { verifyAttemptCertificate } from '../../../src/protocol/quorum/certificate.ts';
import { isGuessable, NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { learn } from '../../../src/protocol/quorum/member/catch-up.ts';
import { isBehindToken } from '../../../src/protocol/quorum/member/lost-record.ts';
import { mayVoteOn } from '../../../src/protocol/quorum/member/rollback.ts';
import { registrationOf, verifyByUnlockKey, verifyLock } from '../../../src/protocol/quorum/proofs.ts';
import type { SlotRecord } from '../../../src/protocol/quorum/record.ts';
import type { PasskeyCredential } from '../../../src/protocol/registration/passkey-credential.ts';
import { UNLIMITED_GUESSES } from '../../../src/protocol/registration/policy.ts';
import { accountId, SECRETS } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, signMessage } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refusalOf, refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

let bench: Bench;
let deal: Deal;
let activeRegistration: ReturnType<Bench['certify']>;
let [a, b, c] = [] as unknown as [BenchMember, BenchMember, BenchMember];
beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  activeRegistration = bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});
const recordOf = (member: BenchMember) => member.records.get(deal.registration.slot)!;
const ofBob = () =>
  bench.deal(1, false, { by: 'bob', place: { account: accountId('bench', 'issuer', 'bob') } });

describe('a request', () => {
  it("with the access token of one account gets no vote for another account's registration", () => {
    const { registration } = ofBob();
    const { generation, digest } = registration;
    const signed = bench.request('register', { ...deal.registration, generation, digest }, 0, digest);
    expect(() => a.handle({ op: 'register-vote', ...signed, registration })).toThrow(refused('malformed'));
    expect(a.changed).toBe(false);
  });

  it('is valid for five minutes, and not a millisecond longer', () => {
    const signed = bench.request('status', deal.registration, 0, NO_ID);
    const codes = [-240_000, -1].map((ms) => {
      bench.setClock(ms);
      return refusalOf(() => a.handle({ op: 'status', ...signed }));
    });
    expect(codes).toEqual(['accepted', 'request-expired']);
  });

  it('must name the key that signed it', () => {
    const { caller, request } = bench.request('status', deal.registration, 0, NO_ID);
    const asked = { op: 'status', caller: { ...caller, clientKeyId: NO_ID }, request } as const;
    expect(() => a.handle(asked)).toThrow(refused('not-signed'));
    const { slot, generation, digest } = deal.registration;
    const fields = { fleet: bench.fleet.id, signer: NO_ID, slot, generation, digest };
    const activation = signMessage('unlock/activate', fields, deal.unlock.sign);
    expect(() => verifyByUnlockKey('unlock/activate', activation, deal.registration, a.member)).toThrow(
      refused('not-signed'),
    );
  });
});

it('an empty list of votes is not a certificate', () => {
  expect(() => verifyLock(a.member, [])).toThrow(refused('not-certified'));
  expect(() => verifyAttemptCertificate([], {}, bench.fleet, bench.keys.verify)).toThrow(
    refused('not-certified'),
  );
});

it('a registration that was parsed for one fleet is not valid for another', () => {
  expect(registrationOf(activeRegistration, bench.fleet).digest).toBe(deal.registration.digest);
  expect(refusalOf(() => registrationOf(activeRegistration, { ...bench.fleet, id: NO_ID }))).not.toBe(
    'accepted',
  );
});

it("nobody can guess at the slot of the app's secrets", () => {
  const secrets = bench.deal(1, false, { method: SECRETS, guesses: UNLIMITED_GUESSES });
  bench.activateEverywhere(secrets, bench.replacing(secrets, deal));
  expect(codeOf(a.handle(bench.attempt('attempt-vote', secrets, 1, element(1))))).toBe('not-allowed');
  expect(a.changed).toBe(false);
});

it('a tenant at its account limit cannot create an account, but its users can still change their passcodes', () => {
  bench.accountsMax = 0;
  expect(codeOf(a.handle(bench.register(ofBob())))).toBe('tenant-full');
  const next = bench.deal(2);
  expect(codeOf(a.handle(bench.register(next, bench.replacing(next, deal))))).toBe('accepted');
});

it('a member’s acknowledgement of a replacement or a deletion has `opened` set, and each is recorded as its own kind of event', () => {
  let before = deal;
  for (const next of [bench.deal(2), bench.deal(3, true)]) {
    const ack = accepted(
      c.handle({ op: 'activate', activeRegistration: bench.certify(next, bench.replacing(next, before)) }),
    );
    for (const member of [a, b]) member.learn(recordOf(c));
    expect(decodeMessage('node/activation-ack', ack.bytes).opened).toBe(true);
    before = next;
  }
  expect(c.events).toEqual(['registered', 'replaced', 'deleted']);
});

it('a lock certificate survives a correct guess that no quorum has acknowledged', () => {
  const votes = [1, 2, 3].map((n) => bench.guess(deal, n, element(n), bench.members))[2]!;
  const { place } = deal.registration.core;
  const lock = [a, b].map((member) => accepted(member.handle({ op: 'lock', place }, 2)));
  accepted(c.handle(bench.confirm(deal, 3, votes)));
  c.learn({ lock });
  accepted(c.handle(bench.confirm(deal, 3, votes)));
  expect(recordOf(c).lock).toEqual(lock);
});

it('a member that may not vote reports that even for an empty slot', () => {
  const voting = () => decodeMessage('node/status', bench.statuses(ofBob(), [a])[0]!.bytes).voting;
  expect(voting()).toBe(true);
  a.membership = 'none';
  expect(voting()).toBe(false);
});

it('mayVoteOn allows a member in quarantine only a stored registration whose votes are later than the quarantine', () => {
  const membership = { newSince: new Map(bench.members.map(({ key }) => [key.id, 0n])) };
  const may = (record: SlotRecord | undefined, { registration } = deal) =>
    mayVoteOn(
      a.member,
      { membership, record, counters: NEW_COUNTERS, sequence: 0n, sinceCountedMs: 0, hasRoom: true },
      registration,
    );
  expect([may(recordOf(a)), may(recordOf(a), bench.deal(1)), may(undefined)]).toEqual([true, false, false]);
});

it('an HSM token error aborts catch-up', () => {
  const machine = learn(a.member, { activeRegistration });
  machine.next();
  expect(() => machine.throw(new Error('the token is gone'))).toThrow('the token is gone');
});

it('isBehindToken is true only if the next guess depends on a correct guess that the stored record lacks', () => {
  const isBehind = (cleared: number, tried: number) =>
    isBehindToken({ ...NEW_COUNTERS, active: 1, cleared, tried }, {}, deal.registration);
  expect([isBehind(0, 3), isBehind(2, 2), isBehind(2, 3), isBehind(2, 5)]).toEqual([
    false,
    false,
    true,
    false,
  ]);
  expect([isGuessable(0xffff), isGuessable(0x10000)]).toEqual([true, false]);
});

it('a passkey assertion that is cross-origin or truncated is refused before its signature is considered', () => {
  const credential = { origins: ['https://vault.example'], relyingParty: 'vault.example' } as unknown;
  const data = Buffer.from(`${hash(utf8('vault.example'))}0500000000`, 'hex');
  const fault = (authenticatorData: Uint8Array, more: object, isSigned: boolean) => {
    const client = {
      type: 'webauthn.get',
      challenge: toBase64url(element(1)),
      origin: 'https://vault.example',
    };
    const clientData = utf8(JSON.stringify({ ...client, ...more }));
    return faultOfAssertion(
      credential as PasskeyCredential,
      { authenticatorData, clientData },
      element(1),
      () => isSigned,
    );
  };
  expect(fault(data, {}, true)).toBeUndefined();
  expect(fault(data, { topOrigin: 'https://other.example' }, true)).toMatch(/inside another site/);
  for (const isSigned of [true, false]) expect(fault(data.subarray(0, 36), {}, isSigned)).toMatch(/cut off/);
});
