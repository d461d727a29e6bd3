/**
 * Passkeys at a member: who adds and removes one, and whom it answers. Assertions themselves:
 * test/node/assertion.test.ts.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { type Id, toHex } from '../../../src/protocol/base/bytes.ts';
import { type Assertion, challengeOf } from '../../../src/protocol/quorum/assertion.ts';
import { fetchNonces } from '../../../src/protocol/quorum/client/passkey.ts';
import type { Reply } from '../../../src/protocol/quorum/requests.ts';
import { PASSKEYS, type RecoveryMethodId } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, type Signed } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { CREDENTIAL } from '../statements/fixtures.ts';
import { accepted, BAD, Bench, type BenchMember } from './bench.ts';
import { phoneOn } from './phone.ts';

const PASSKEY = PASSKEYS[0] as RecoveryMethodId;
const ELEMENT = new Uint8Array(162).fill(3);

let bench: Bench;
let first: Deal;
let passkey: Deal;
let a: BenchMember;

const dealt = (generation = 1, other: Parameters<Bench['deal']>[2] = {}, tombstone = false) =>
  bench.deal(generation, tombstone, {
    method: PASSKEY,
    ...(!tombstone && { credential: CREDENTIAL }),
    ...other,
  });

beforeEach(() => {
  bench = new Bench();
  first = bench.deal(1);
  passkey = dealt();
  [a] = bench.members;
});

const register = (deal: Deal, approval?: Signed) => codeOf(a.handle(bench.register(deal, approval)));

describe('a passkey is registered', () => {
  it('with the owner key of the account, and by nobody else', () => {
    bench.activateEverywhere(first);
    const thiefs = dealt(1, { by: 'thief', waits: 0 });
    expect(register(thiefs)).toBe('not-allowed');
    expect(register(thiefs, bench.replacing(thiefs, thiefs))).toBe('not-allowed');
    expect(a.changed).toBe(false);
    expect(register(passkey, bench.replacing(passkey, first))).toBe('accepted');
  });

  it('only if the account already has another recovery method', () => {
    expect(register(passkey, bench.replacing(passkey, passkey))).toBe('not-allowed');
    expect(a.changed).toBe(false);
  });

  it('and its owner key has the same authority as any other, even after the passcode is gone', () => {
    bench.activateEverywhere(first);
    bench.activateEverywhere(passkey, bench.replacing(passkey, first));
    const gone = bench.deal(2, true);
    bench.activateEverywhere(gone, bench.replacing(gone, first));
    const thiefs = bench.deal(3, false, { by: 'thief' });
    expect(register(thiefs)).toBe('cooling-off');
    const next = bench.deal(3);
    expect(register(next, bench.replacing(next, passkey))).toBe('accepted');
  });
});

describe('a passkey is removed', () => {
  beforeEach(() => {
    bench.activateEverywhere(first);
    bench.activateEverywhere(passkey, bench.replacing(passkey, first));
  });

  it('at once with the owner key, while a login alone can only announce the removal', () => {
    const gone = dealt(2, {}, true);
    expect(register(gone)).toBe('cooling-off');
    expect(register(gone, bench.replacing(gone, first))).toBe('accepted');
  });

  it('only if it exists, so that a login alone cannot use up slots in the token', () => {
    const nothing = dealt(1, { method: PASSKEYS[1] as RecoveryMethodId }, true);
    expect(register(nothing)).toBe('not-allowed');
    expect(a.changed).toBe(false);
  });
});

describe('for a passkey, a member', () => {
  beforeEach(() => {
    bench.activateEverywhere(first);
    bench.activateEverywhere(passkey, bench.replacing(passkey, first));
  });

  const assertion = (changed: Partial<Assertion> = {}): Assertion => ({
    offered: [passkey.registration.digest],
    nonces: [{ node: a.key.id, nonce: new Uint8Array(32) }],
    authenticatorData: new Uint8Array(37),
    clientData: new Uint8Array(),
    signature: new Uint8Array(),
    ...changed,
  });
  const show = (changed: Partial<Assertion> = {}, deal = passkey, element = ELEMENT): Reply => {
    const authorised = bench.request('assert', deal.registration, 0, hash(element));
    return a.handle({ op: 'assert', ...authorised, element, assertion: assertion(changed) });
  };

  it('answers an assertion with its share, and counts no guess', () => {
    const answer = decodeMessage('node/answer', accepted(show()).bytes);
    expect(answer).toMatchObject({ digest: passkey.registration.digest, attempt: 0, element: hash(ELEMENT) });
    expect(a.did).not.toContain('commit');
  });

  it('records the use for the owner before it answers, once for each OPRF element', () => {
    accepted(show());
    expect(a.did.indexOf('save')).toBeLessThan(a.did.indexOf('evaluate'));
    expect(a.events.at(-1)).toBe('success');
    a.spent = 'again';
    accepted(show());
    expect(a.changed).toBe(false);
    a.spent = 'refused';
    expect(codeOf(show())).toBe('passkey-refused');
  });

  it('refuses a repeated assertion whose first use it could not record', () => {
    a.spent = 'again';
    expect(codeOf(show())).toBe('passkey-refused');
    expect(a.did).not.toContain('evaluate');
  });

  it.each<
    [string, string, Partial<Pick<BenchMember, 'verdict' | 'spent' | 'paceMs' | 'membership'>>, () => Reply]
  >([
    ['that does not verify', 'passkey-refused', { verdict: { why: 'so' } }, show],
    ['whose nonce was used', 'passkey-refused', { spent: 'refused' }, show],
    [
      'over another registration',
      'passkey-refused',
      {},
      () => show({ offered: [first.registration.digest] }),
    ],
    ['for a passcode', 'not-allowed', {}, () => show({ offered: [first.registration.digest] }, first)],
    ['of a device that asks without end', 'rate-limited', { paceMs: 1 }, show],
    [
      'while its token may have forgotten a removal',
      'quarantined',
      { membership: { newSince: new Map() } },
      show,
    ],
    ['while it is starting', 'no-quorum', { membership: 'none' }, show],
  ])('refuses an assertion %s', (_, code, state, ask) => {
    Object.assign(a, state);
    const reply = ask();
    expect(codeOf(reply)).toBe(code);
    expect(a.changed).toBe(false);
    expect(a.did).not.toContain('evaluate');
  });

  it('accepts only an assertion over the challenge of its own fleet and the requesting device', () => {
    show();
    const { clientKeyId: clientKey } = bench.request('assert', passkey.registration, 0, hash(ELEMENT)).caller;
    expect(a.challenge).toEqual(challengeOf({ ...assertion(), fleet: bench.fleet.id, clientKey }));
  });

  it('refuses an assertion after the passkey was removed', () => {
    const gone = dealt(2, {}, true);
    bench.activateEverywhere(gone, bench.replacing(gone, first));
    expect(codeOf(show())).toBe('stale-generation');
    expect(codeOf(show({ offered: [gone.registration.digest] }, gone))).toBe('not-found');
  });

  it('answers only for the OPRF element that the client signed', () => {
    const authorised = bench.request('assert', passkey.registration, 0, hash(ELEMENT));
    const swapped = () =>
      a.handle({ op: 'assert', ...authorised, element: new Uint8Array(162).fill(4), assertion: assertion() });
    expect(swapped).toThrow(refused('malformed'));
    expect(() => show({}, passkey, new Uint8Array(162).fill(BAD))).toThrow(refused('malformed'));
  });

  it.each([
    [
      [5, 6],
      ['success', 'success'],
    ],
    [
      [5, 5],
      ['success', 'success', 'copied'],
    ],
    [
      [5, 0],
      ['success', 'success', 'copied'],
    ],
    [
      [0, 0],
      ['success', 'success'],
    ],
  ])(
    'answers when the signature counter goes %j, and tells the owner if it does not rise',
    (counts, events) => {
      a.events = [];
      for (const signCount of counts) {
        a.verdict = { signCount };
        accepted(show());
      }
      expect(a.events).toEqual(events);
    },
  );

  it('uses up its own nonce from the challenge, and counts uses whose signature counter suggests a cloned passkey', () => {
    const nonces = bench.members
      .toReversed()
      .map(({ key, position }) => ({ node: key.id, nonce: new Uint8Array(32).fill(position) }));
    a.verdict = { signCount: 5 };
    for (const _ of [1, 2, 3]) accepted(show({ nonces }));
    expect(a.spentNonce).toEqual(new Uint8Array(32).fill(a.position));
    expect(a.records.get(passkey.registration.slot)?.passkey).toMatchObject({ used: 3, copied: 2 });
  });

  it('refuses a passcode-style guess', () => {
    const guess = (op: 'attempt-vote' | 'answer') =>
      codeOf(a.handle(bench.attempt(op as 'attempt-vote', passkey, 1, ELEMENT)));
    expect(guess('attempt-vote')).toBe('not-allowed');
    expect(a.changed).toBe(false);
  });

  it('gives anybody who is logged in a nonce for their request', () => {
    const authorised = bench.request(
      'nonce',
      { ...first.registration, generation: 0, digest: '0'.repeat(64) as Id },
      0,
      '0'.repeat(64) as Id,
    );
    const { nonce } = decodeMessage('client/request', authorised.request.bytes);
    const reported = decodeMessage('node/nonce', accepted(a.handle({ op: 'nonce', ...authorised })).bytes);
    expect(reported).toMatchObject({ account: first.registration.core.place.account, nonce });
  });
});

it('a passkey challenge binds the fleet, device, registrations and nonces', () => {
  const [one, other] = [first.registration.digest, first.registration.slot];
  const nonce = new Uint8Array(32);
  const context = { fleet: one, clientKey: one, offered: [one], nonces: [{ node: one, nonce }] };
  const others: readonly Partial<typeof context>[] = [
    { fleet: other },
    { clientKey: other },
    { offered: [other] },
    { offered: [one, other] },
    { nonces: [{ node: other, nonce }] },
    { nonces: [{ node: one, nonce: new Uint8Array(32).fill(1) }] },
  ];
  const challenges = [context, ...others.map((changed) => ({ ...context, ...changed }))].map((varied) =>
    toHex(challengeOf(varied)),
  );
  expect(new Set(challenges).size).toBe(challenges.length);
});

it('a client fetches the nonces of all honest nodes, though coordinators leave some out', () => {
  bench.activateEverywhere(first);
  const phone = phoneOn(bench);
  const ids = bench.members.map(({ key }) => key.id);
  const requested = () => [phone.run(fetchNonces(phone.client)).map(({ node }) => node), phone.switches];
  expect(requested()).toEqual([ids, 0]);
  phone.instead = (call) => {
    const { said: all, ...rest } = phone.relay(call);
    return { ...rest, said: phone.switches === 0 ? all.slice(0, 2) : all };
  };
  expect(requested()).toEqual([ids, 1]);
  phone.instead = () => undefined;
  phone.up = bench.members.slice(1);
  expect(requested(), 'one node is down').toEqual([ids.slice(1), 1]);
  phone.up = bench.members.slice(2);
  expect(requested).toThrow(refused('no-quorum'));
});
