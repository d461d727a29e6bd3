/**
 * Two people of the tenant free an account that a thief registered first. Their act is announced, waits, and
 * opens nothing.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { deposit } from '../../../src/protocol/quorum/client/deposit.ts';
import type { ProvenRegistration } from '../../../src/protocol/quorum/record.ts';
import { PASSKEYS, RECOVERY_CODE, type RecoveryMethodId } from '../../../src/protocol/registration/slot.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refused } from '../../refusal.ts';
import type { Deal, SigningKey } from '../../simulation/cryptography.ts';
import { CREDENTIAL } from '../statements/fixtures.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { Phone } from './phone.ts';

let bench: Bench;
let a: BenchMember;
let people: readonly [SigningKey, SigningKey];
/** What the thief registered before the owner did. */
let thiefs: Deal;
let act: readonly Signed[];
/** The key of the owner's device that the act names. */
let device: SigningKey;

/** @param seconds from now until which the act can be announced */
const sign = (by: readonly SigningKey[], seconds = 3600, { slot } = thiefs.registration) =>
  by.map((key) => {
    const until = BigInt(bench.now.wallMs / 1000 + seconds);
    return signMessage(
      'tenant/free',
      { fleet: bench.fleet.id, signer: key.id, slot, owner: device.publicKey, until },
      key.sign,
    );
  });

beforeEach(() => {
  bench = new Bench();
  [a] = bench.members;
  people = [bench.keys.make('ann of the tenant'), bench.keys.make('bob of the tenant')];
  bench.tenantKeys = people.map(({ publicKey }) => publicKey);
  device = bench.keys.make("the owner's device");
  thiefs = bench.deal(1, false, { by: 'thief' });
  bench.activateEverywhere(thiefs);
  act = sign(people);
});

/** By default the owner's device approves what it shows the act for. */
const ask = (
  deal: Deal,
  resetOrder?: readonly Signed[],
  approval = resetOrder && bench.replacing(deal, { ...deal, owner: device }),
) =>
  ({ ...bench.register(deal, approval), ...(resetOrder && { resetOrder }) }) as ReturnType<Bench['register']>;
const outcome = (...requested: Parameters<typeof ask>): string => {
  return codeOf(a.handle(ask(...requested)));
};

describe("an order to reset an account, signed by two of the tenant's staff,", () => {
  it('needs both to sign for this account and the same key, and expires at the earlier of their expiry times', () => {
    const [ann, bob] = people;
    const next = bench.deal(2);
    const ofAnother = sign([bob], 3600, bench.deal(1, false, { method: RECOVERY_CODE }).registration);
    expect(() => outcome(next, [...sign([ann]), ...ofAnother])).toThrow(refused('not-allowed'));
    expect(outcome(next, [...sign([ann]), ...sign([bob], -1)])).toBe('request-expired');
    const forOwner = sign([ann]);
    device = bench.keys.make('another device');
    expect(() => outcome(next, [...sign([bob]), ...forOwner])).toThrow(refused('not-allowed'));
  });

  it("takes effect after the tenant's waiting time, not the one that a thief chose, and then lets the owner register", () => {
    expect(a.handle(ask(bench.deal(2), act))).toMatchObject({
      refused: 'cooling-off',
      evidence: { secondsLeft: 86_400 },
    });
    bench.pass(DAY_MS - 1);
    expect(outcome(bench.deal(2), act)).toBe('cooling-off');
    bench.pass(1);
    expect(outcome(bench.deal(2), act)).toBe('accepted');
  });

  it.each([0, 1])('is refused if signature number %i is forged', (at) => {
    const forged = act.with(at, { ...act[at]!, signature: act[1 - at]!.signature });
    expect(() => a.handle(ask(bench.deal(2), forged))).toThrow(
      expect.objectContaining({ code: 'not-signed' }),
    );
  });

  it('can be used only by the owner, whose device it names', () => {
    const mine = bench.deal(2, false, { by: 'thief' });
    const approvals = [
      bench.replacing(mine, mine),
      bench.replacing(mine, thiefs),
      bench.replacing(bench.deal(2), { ...mine, owner: device }),
    ];
    const tried = () => approvals.map((approval) => outcome(mine, act, approval));
    expect(tried()).toEqual(['not-allowed', 'not-allowed', 'not-allowed']);
    expect(a.events, 'nothing is announced').not.toContain('freeing');
    outcome(bench.deal(2), act);
    bench.pass(DAY_MS);
    expect(tried()).toEqual(['not-allowed', 'not-allowed', 'not-allowed']);
  });

  it('stops the thief’s owner key from approving a new passcode or recovery code once it is announced', () => {
    outcome(bench.deal(2), act);
    const mine = bench.deal(2, false, { by: 'thief' });
    const code = bench.deal(1, false, { by: 'thief', method: RECOVERY_CODE });
    for (const deal of [mine, code])
      expect(outcome(deal, undefined, bench.replacing(deal, thiefs))).toBe('not-allowed');
  });

  it('works only once: whoever registered with it is then an ordinary owner', () => {
    for (const member of bench.members) member.handle(ask(bench.deal(2), act));
    bench.pass(DAY_MS);
    const own = bench.deal(2);
    const votes = bench.members.map((member) => accepted(member.handle(ask(own, act))));
    const { slot, generation, digest, bytes } = own.registration;
    const activation = signMessage(
      'unlock/activate',
      { fleet: bench.fleet.id, signer: own.unlock.id, slot, generation, digest },
      own.unlock.sign,
    );
    for (const member of bench.members)
      member.handle({ op: 'activate', activeRegistration: { registration: bytes, votes, activation } });
    expect(outcome(bench.deal(3, false, { by: 'thief' }), act)).toBe('request-expired');
    const mine = bench.deal(3, false, { by: 'thief' });
    expect(outcome(mine, undefined, bench.replacing(mine, thiefs))).toBe('cooling-off');
    const next = bench.deal(3);
    expect(outcome(next, undefined, bench.replacing(next, own))).toBe('accepted');
  });

  it('also lets the owner delete the account, and is no longer valid after that', () => {
    for (const member of bench.members) member.handle(ask(bench.deal(2, true), act));
    bench.pass(DAY_MS);
    const gone = bench.deal(2, true);
    const votes = bench.members.map((member) => accepted(member.handle(ask(gone, act))));
    const { slot, generation, digest, bytes } = gone.registration;
    const fields = { fleet: bench.fleet.id, signer: gone.unlock.id, slot, generation, digest };
    const activation = signMessage('unlock/activate', fields, gone.unlock.sign);
    for (const member of bench.members)
      member.handle({ op: 'activate', activeRegistration: { registration: bytes, votes, activation } });
    expect(a.events).toContain('freed');
    expect(outcome(bench.deal(3))).toBe('accepted');
  });

  describe.each([
    ['when the thief has votes for a recovery code', { method: RECOVERY_CODE }],
    [
      'when the thief has votes for a passkey',
      { method: PASSKEYS[3] as RecoveryMethodId, credential: CREDENTIAL },
    ],
  ])('%s', (_, other) => {
    const activation = ({ registration: { slot, generation, digest }, unlock }: Deal) =>
      signMessage(
        'unlock/activate',
        { fleet: bench.fleet.id, signer: unlock.id, slot, generation, digest },
        unlock.sign,
      );
    /** A registration that members voted for because of the act, and that is active. */
    const resetOrder = (deal: Deal) => {
      const votes = bench.members.map((member) => accepted(member.handle(ask(deal, act))));
      const activeRegistration = {
        registration: deal.registration.bytes,
        votes,
        activation: activation(deal),
      };
      for (const member of bench.members) accepted(member.handle({ op: 'activate', activeRegistration }));
    };
    let code: ProvenRegistration;

    beforeEach(() => {
      const deal = bench.deal(1, false, { by: 'thief', ...other });
      code = bench.certify(deal, bench.replacing(deal, thiefs));
    });

    it.each([
      [
        'when it is active',
        () =>
          bench.members.map((member) =>
            accepted(member.handle({ op: 'activate', activeRegistration: code })),
          ),
      ],
      ['when the thief holds the votes back', () => undefined],
    ])(
      "requires the owner to delete that recovery method first, after which the thief's owner key has no authority: %s",
      (_, before) => {
        before();
        for (const member of bench.members) member.handle(ask(bench.deal(2), act));
        bench.pass(DAY_MS);
        for (const first of [bench.deal(2), bench.deal(2, true)])
          expect(outcome(first, act)).toBe('not-allowed');
        resetOrder(bench.deal(2, true, { method: other.method }));
        resetOrder(bench.deal(2));
        expect(a.handle({ op: 'activate', activeRegistration: code })).toMatchObject({
          refused: 'stale-generation',
        });
        const mine = bench.deal(3, false, { by: 'thief' });
        expect(outcome(mine, undefined, bench.replacing(mine, thiefs))).toBe('cooling-off');
      },
    );
  });

  it('lets the owner register at once when the thief deletes their registration, and refuses the thief', () => {
    // The thief still has votes from before. Members no longer accept a deletion without the act.
    const gone = bench.deal(2, true, { by: 'thief' });
    const deletion = bench.certify(gone, bench.replacing(gone, thiefs));
    outcome(bench.deal(3), act);
    a.handle({ op: 'activate', activeRegistration: deletion });
    const again = bench.deal(3, false, { by: 'thief' });
    expect(outcome(again)).toBe('not-allowed');
    expect(() => outcome(again, [])).toThrow(refused('not-allowed'));
    expect(outcome(bench.deal(3), act)).toBe('accepted');
  });

  it('is the same order whichever signature comes first, and keeps its elapsed waiting time when it is sent again', () => {
    const [one, other] = act as [Signed, Signed];
    outcome(bench.deal(2), act);
    bench.pass(DAY_MS);
    expect(outcome(bench.deal(2), [other, one, other])).toBe('accepted');
  });

  it('expires if it is still unused after twice its waiting time', () => {
    outcome(bench.deal(2), act);
    bench.pass(2 * DAY_MS);
    expect(outcome(bench.deal(2), act)).toBe('request-expired');
    const mine = bench.deal(2, false, { by: 'thief' });
    expect(outcome(mine, undefined, bench.replacing(mine, thiefs))).toBe('accepted');
  });

  it.each([
    ['one person’s', () => sign([people[0], people[0]])],
    [
      'about another account',
      () => sign(people, 3600, bench.deal(1, false, { method: RECOVERY_CODE }).registration),
    ],
  ])('is not accepted when it is %s', (_, signed) => {
    expect(() => outcome(bench.deal(2), signed())).toThrow(refused('not-allowed'));
    expect(a.changed).toBe(false);
  });

  it('is not accepted if others signed it, or in a fleet whose tenant allows no reset orders', () => {
    const strangers = [0, 1].map((i) => bench.keys.make(`stranger ${i}`));
    expect(() => outcome(bench.deal(2), sign(strangers))).toThrow(refused('not-signed'));
    bench.tenantKeys = [];
    expect(() => outcome(bench.deal(2), act)).toThrow(refused('not-signed'));
  });

  it('cannot be announced after it expires, even if somebody sets the clocks back', () => {
    bench.pass(2 * DAY_MS);
    bench.setClock(-2 * DAY_MS);
    expect(outcome(bench.deal(2), act)).toBe('request-expired');
  });

  it.each([-1, 86_401])(
    'is refused if it has expired or is valid for longer than the waiting time (expiry in %i seconds)',
    (seconds) => {
      expect(outcome(bench.deal(2), sign(people, seconds))).toBe('request-expired');
      expect(a.changed).toBe(false);
    },
  );
});

it('the client saves a reset order with its pending deposit, and a later command finishes the deposit without being given the order', () => {
  const phone = new Phone(bench, (generation) => bench.deal(generation));
  expect(phone.run(deposit(phone.client, { resetOrder: sign(people, -1), owner: device }))).toMatchObject({
    kind: 'refused',
  });
  expect(phone.run(deposit(phone.client, { resetOrder: act, owner: device }))).toMatchObject({
    kind: 'waiting',
    secondsLeft: 86_400,
  });
  bench.pass(DAY_MS);
  expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited', generation: 2 });
});

describe('a tenant’s order to reset an account', () => {
  it.each([
    [0, 'request-expired'],
    [1, 'cooling-off'],
    [86_400, 'cooling-off'],
    [86_401, 'request-expired'],
  ])('that expires in %i seconds is answered with %s', (seconds, code) => {
    expect(outcome(bench.deal(2), sign(people, seconds))).toBe(code);
  });

  it('resets no account while the HSM token knows of a recovery method whose record is missing', () => {
    const code = bench.deal(1, false, { by: 'thief', method: RECOVERY_CODE });
    bench.activateEverywhere(code, bench.replacing(code, thiefs));
    outcome(bench.deal(2), act);
    bench.pass(DAY_MS);
    a.records.delete(code.registration.slot);
    expect(outcome(bench.deal(2), act)).toBe('unknown-generation');
  });
});
