/**
 * Who may activate a registration: the holder of the backup key at once, somebody with only a login after
 * a wait.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { cancel } from '../../../src/protocol/quorum/member/cancel.ts';
import type { ProvenRegistration } from '../../../src/protocol/quorum/record.ts';
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import { dropShares, parseRegistration } from '../../../src/protocol/registration/registration.ts';
import { PASSKEYS, RECOVERY_CODE, type RecoveryMethodId } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { CREDENTIAL } from '../statements/fixtures.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';

let bench: Bench;
let first: Deal;
let a: BenchMember;

beforeEach(() => {
  bench = new Bench();
  first = bench.deal(1);
  [a] = bench.members;
});

const requested = (deal: Deal, approval?: Signed) => a.handle(bench.register(deal, approval));
const outcome = (deal: Deal, approval?: Signed): string => {
  return codeOf(requested(deal, approval));
};
/** The owner key of this deal approves it. */
const approval = (deal: Deal) => bench.replacing(deal, deal);
const object = (to: Deal, by: Deal, key = by.owner) => {
  const cancellation = bench.cancelling(to, by, key);
  return a.run(cancel(a.member, to.registration.core.place, cancellation));
};

describe('in an account with no active registration, a member', () => {
  it('accepts the first passcode at once', () => {
    expect(outcome(first)).toBe('accepted');
  });

  it('refuses a recovery code before there is a passcode', () => {
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    expect(outcome(code, approval(code))).toBe('not-allowed');
    expect(a.changed).toBe(false);
  });

  it("refuses a waiting time outside the tenant's bounds, whoever asks", () => {
    bench.coolingOff = { ...bench.coolingOff, minSeconds: 30, maxSeconds: 86_400 };
    for (const waits of [86_401, 29]) expect(outcome(bench.deal(1, false, { waits }))).toBe('not-allowed');
    expect(a.changed).toBe(false);
  });
});

describe('somebody with only a login', () => {
  const thief = (generation: number, more: object = {}) =>
    bench.deal(generation, false, { by: 'thief', ...more });

  beforeEach(() => {
    bench.activateEverywhere(first);
  });

  it('cannot replace anything without waiting, even with an approval by a key of their own', () => {
    const next = thief(2);
    expect(outcome(next)).toBe('cooling-off');
    expect(outcome(next, approval(next))).toBe('cooling-off');
    expect(outcome(next, { ...approval(next), signature: new Uint8Array(64) })).toBe('cooling-off');
  });

  it('cannot add a recovery method without the waiting time that the owner chose', () => {
    const code = thief(1, { method: RECOVERY_CODE, waits: 0 });
    expect(requested(code, approval(code))).toMatchObject({
      refused: 'cooling-off',
      evidence: { secondsLeft: 60 },
    });
  });

  it('must wait until the waiting time is over, and no longer', () => {
    const next = thief(2);
    expect(outcome(next)).toBe('cooling-off');
    bench.pass(59_999);
    expect(outcome(next)).toBe('cooling-off');
    bench.pass(1);
    expect(outcome(next)).toBe('accepted');
    expect(a.records.get(first.registration.slot)?.announcements).toEqual([]);
  });

  it('can have at most eight announced changes pending, and cannot evict any', () => {
    for (let generation = 2; generation < 10; generation += 1)
      expect(outcome(thief(generation))).toBe('cooling-off');
    expect(outcome(thief(10))).toBe('overloaded');
    expect(outcome(thief(9))).toBe('overloaded');
    const aDayMs = 86_400_000;
    bench.pass(60_000 + aDayMs - 1);
    expect(outcome(thief(10))).toBe('overloaded');
    bench.pass(1);
    expect(outcome(thief(10)), 'nobody came for the others').toBe('cooling-off');
  });

  it('cannot delete anything without waiting', () => {
    expect(outcome(bench.deal(2, true, { by: 'thief' }))).toBe('cooling-off');
  });

  it('cannot cancel anything, with a key of their own or the key of what they announced', () => {
    const mine = thief(2);
    requested(mine);
    const owners = bench.deal(3);
    requested(owners);
    expect(() => object(owners, first, mine.owner)).toThrow(refused('not-signed'));
    expect(() => object(owners, first, mine.unlock)).toThrow(refused('not-signed'));
  });

  it('cannot reuse an approval of the owner for another registration', () => {
    const owners = bench.deal(2);
    const mine = thief(2);
    expect(outcome(mine, approval(owners))).toBe('cooling-off');
    const elsewhere = bench.deal(1, false, { method: RECOVERY_CODE });
    expect(outcome(thief(1, { method: RECOVERY_CODE }), bench.replacing(elsewhere, first))).toBe(
      'cooling-off',
    );
  });
});

describe('the holder of the backup key', () => {
  beforeEach(() => {
    bench.activateEverywhere(first);
  });

  it('replaces, adds and removes a recovery method at once', () => {
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    expect(outcome(code, bench.replacing(code, first))).toBe('accepted');
    const next = bench.deal(2);
    expect(outcome(next, bench.replacing(next, first))).toBe('accepted');
    const gone = bench.deal(3, true);
    expect(outcome(gone, bench.replacing(gone, first))).toBe('accepted');
  });

  it('replaces a locked passcode at once', () => {
    a.counters.set(first.registration.slot, { ...NEW_COUNTERS, voted: 1, active: 1, tried: 3, locked: true });
    const next = bench.deal(2);
    expect(outcome(next, bench.replacing(next, first))).toBe('accepted');
  });

  it('changes the owner key of the account only with the active owner key', () => {
    const other = bench.deal(2, false, { by: 'ada with a new key' });
    expect(outcome(other, approval(other))).toBe('cooling-off');
    expect(outcome(other, bench.replacing(other, first))).toBe('accepted');
  });

  it('can cancel a pending change, and can still approve a change that was cancelled', () => {
    const announced = bench.deal(2, false, { by: 'thief' });
    expect(outcome(announced)).toBe('cooling-off');
    expect(object(announced, first)).toBe(true);
    expect(outcome(announced)).toBe('cancelled');
    const own = bench.deal(2);
    expect(outcome(own)).toBe('cooling-off');
    expect(object(own, first, first.unlock)).toBe(true);
    expect(outcome(own)).toBe('cancelled');
    expect(outcome(own, bench.replacing(own, first))).toBe('accepted');
  });

  it('frees room for announced changes by cancelling, and the latest cancellations are kept', () => {
    const { slot } = first.registration;
    const last = bench.deal(2, false, { by: 'thief' });
    expect(outcome(last)).toBe('cooling-off');
    for (let n = 0; n < 32; n += 1) expect(object(bench.deal(2, false, { by: 'thief' }), first)).toBe(true);
    expect(object(last, first)).toBe(true);
    expect(a.records.get(slot)?.announcements).toEqual([]);
    expect(a.records.get(slot)?.cancels).toHaveLength(32);
    expect(outcome(last)).toBe('cancelled');
  });

  it('cannot cancel with the key of a deleted recovery method', () => {
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    bench.activateEverywhere(code, bench.replacing(code, first));
    const gone = bench.deal(2, true, { method: RECOVERY_CODE });
    bench.activateEverywhere(gone, bench.replacing(gone, first));
    expect(object(bench.deal(2), gone, gone.unlock)).toMatchObject({ refused: 'not-allowed' });
  });

  it('cancels a change permanently, even if another registration becomes active later', () => {
    const announced = bench.deal(3, false, { by: 'thief' });
    expect(outcome(announced)).toBe('cooling-off');
    expect(object(announced, first)).toBe(true);
    const next = bench.deal(2);
    bench.activateEverywhere(next, bench.replacing(next, first));
    expect(outcome(announced)).toBe('cancelled');
  });

  it('cannot cancel a change once a member has voted for it, but can if the vote was for another registration', () => {
    const next = bench.deal(2);
    const other = bench.deal(2, false, { by: 'thief' });
    expect(outcome(next, bench.replacing(next, first))).toBe('accepted');
    expect(object(next, first)).toMatchObject({ refused: 'stale-generation' });
    expect(a.changed).toBe(false);
    expect(object(other, first)).toBe(true);
  });

  it('cannot cancel an active registration', () => {
    expect(object(first, first)).toMatchObject({ refused: 'stale-generation' });
    expect(object(bench.deal(1, false, { by: 'thief' }), first)).toMatchObject({
      refused: 'stale-generation',
    });
  });

  it('can cancel changes only in this account and slot', () => {
    const next = bench.deal(2, false, { by: 'thief' });
    const code = bench.deal(2, false, { method: RECOVERY_CODE });
    const { cancel: cancellation, by } = bench.cancelling(next, first);
    const at = (place: typeof by, whose: typeof by) => () =>
      a.run(cancel(a.member, place, { by: whose, cancel: cancellation }));
    expect(at(by, { ...by, account: first.registration.digest })).toThrow(refused('not-allowed'));
    expect(at(code.registration.core.place, by)).toThrow(refused('malformed'));
  });

  it('cannot approve a change at a member whose database has lost the active registration', () => {
    a.records.delete(first.registration.slot);
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    expect(outcome(code, bench.replacing(code, first))).toBe('unknown-generation');
  });
});

describe('when the record of the active registration is lost, a member', () => {
  const next = () => bench.deal(2, false, { waits: 60 });
  /** Two other members are asked. At least one of them acknowledged whatever q members did. */
  const requested = (deal: Deal, peersSynced = 2, approval?: Signed) => {
    const reply = a.handle(bench.register(deal, approval), peersSynced);
    return isRefusal(reply) ? reply : 'voted';
  };
  let activeRegistration: ProvenRegistration;

  beforeEach(() => {
    activeRegistration = bench.certify(first);
    a.handle({ op: 'activate', activeRegistration });
    a.records.delete(first.registration.slot);
    bench.coolingOff = { ...bench.coolingOff, maxSeconds: 90 };
  });

  it('refuses a new deposit until enough other members report that they lack the record too', () => {
    expect(requested(next(), 1)).toMatchObject({ refused: 'unknown-generation' });
    expect(a.changed).toBe(false);
  });

  it('lets somebody with the login deposit again after the longest waiting time that the tenant allows', () => {
    const deal = next();
    expect(requested(deal)).toMatchObject({ refused: 'cooling-off', evidence: { secondsLeft: 90 } });
    bench.pass(89_999);
    expect(requested(deal)).toMatchObject({ refused: 'cooling-off' });
    bench.pass(1);
    expect(requested(deal, 1)).toMatchObject({ refused: 'unknown-generation' });
    expect(requested(deal)).toBe('voted');
  });

  it('lets somebody with the login announce a deletion, and then tells other fleets that nobody owns the account', () => {
    const owners = () =>
      a.handle({
        op: 'owners',
        ...bench.request('owners', { ...first.registration, generation: 0, digest: NO_ID }, 0, NO_ID),
      });
    expect(owners()).toMatchObject({ refused: 'unknown-generation' });
    const gone = bench.deal(2, true);
    const votes = () => bench.members.map((member) => member.handle(bench.register(gone), 2));
    for (const member of bench.members.slice(1)) {
      member.handle({ op: 'activate', activeRegistration });
      member.records.delete(first.registration.slot);
    }
    expect(votes()).toMatchObject(
      [0, 1, 2].map(() => ({ refused: 'cooling-off', evidence: { secondsLeft: 90 } })),
    );
    bench.pass(90_000);
    const { slot, generation, digest, bytes } = gone.registration;
    const fields = { fleet: bench.fleet.id, signer: gone.unlock.id, slot, generation, digest };
    const activation = signMessage('unlock/activate', fields, gone.unlock.sign);
    a.handle({
      op: 'activate',
      activeRegistration: { registration: bytes, votes: votes().map(accepted), activation },
    });
    expect(decodeMessage('node/owners', accepted(owners()).bytes).owners).toEqual([]);
  });

  it('lets somebody with the login announce the deletion of a passkey, but not add one', () => {
    const method = PASSKEYS[0] as RecoveryMethodId;
    expect(requested(bench.deal(1, true, { method }))).toMatchObject({
      refused: 'cooling-off',
      evidence: { secondsLeft: 90 },
    });
    expect(requested(bench.deal(1, false, { method, credential: CREDENTIAL }))).toMatchObject({
      refused: 'not-allowed',
    });
  });

  it('does not skip the waiting time for a deposit that only its own owner key approves', () => {
    const deal = next();
    expect(requested(deal, 2, bench.replacing(deal, deal))).toMatchObject({ refused: 'cooling-off' });
  });

  it('accepts the lost record when it is supplied again, and restarts the wait of changes announced meanwhile', () => {
    const thief = bench.deal(2, false, { by: 'thief' });
    expect(requested(thief)).toMatchObject({ refused: 'cooling-off' });
    bench.pass(90_000);
    a.learn({ activeRegistration });
    expect(requested(thief)).toMatchObject({ refused: 'cooling-off', evidence: { secondsLeft: 60 } });
    const own = bench.deal(2);
    expect(requested(own, 0, bench.replacing(own, first))).toBe('voted');
  });
});

describe('a member', () => {
  it("lets open votes block the deletion of a key's last method while the passcode's record is lost", () => {
    const [method, voted] = PASSKEYS as [RecoveryMethodId, RecoveryMethodId];
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    const passkey = bench.deal(1, false, { by: 'second key', method, credential: CREDENTIAL });
    bench.activateEverywhere(first);
    for (const deal of [code, passkey]) bench.activateEverywhere(deal, bench.replacing(deal, first));
    a.counters.set(bench.deal(1, true, { method: voted }).registration.slot, { ...NEW_COUNTERS, voted: 1 });
    a.records.delete(first.registration.slot);
    const deletion = bench.deal(2, true, { method: RECOVERY_CODE });
    expect(a.handle(bench.register(deletion), 2)).toMatchObject({ refused: 'cooling-off' });
    bench.pass(bench.coolingOff.maxSeconds * 1000);
    expect(a.handle(bench.register(deletion), 2)).toMatchObject({ refused: 'not-allowed' });
  });

  it('votes for the registration that the client signed for', () => {
    const ask = { ...bench.register(first), registration: bench.deal(1).registration };
    expect(() => a.handle(ask as Parameters<typeof a.handle>[0])).toThrow(refused('malformed'));
  });

  it('with a full HSM token refuses new slots, and keeps serving the existing ones', () => {
    bench.activateEverywhere(first);
    a.hasRoom = false;
    const [code, next] = [bench.deal(1, false, { method: RECOVERY_CODE }), bench.deal(2)];
    expect(outcome(code, bench.replacing(code, first))).toBe('token-full');
    expect(outcome(next, bench.replacing(next, first))).toBe('accepted');
  });

  it('refuses a registration whose share its HSM token cannot decrypt', () => {
    const registration = parseRegistration(dropShares(first.registration, bench.fleet).bytes, bench.fleet);
    expect(outcome({ ...first, registration })).toBe('share-refused');
    expect(a.changed).toBe(false);
  });

  it('does not vote again for a generation if a power cut erased its vote from the token but not from the record', () => {
    bench.activateEverywhere(first);
    const { slot } = first.registration;
    const before = a.counters.get(slot) ?? expect.fail('no counters');
    const [two, other] = [bench.deal(2), bench.deal(2)];
    expect(outcome(two, bench.replacing(two, first))).toBe('accepted');
    a.counters.set(slot, before);
    expect(outcome(other, bench.replacing(other, first))).toBe('stale-generation');
  });

  it('votes once for each generation, and accepts at most sixteen generations ahead', () => {
    bench.activateEverywhere(first);
    const [one, two] = [bench.deal(2), bench.deal(2)];
    expect(outcome(one, bench.replacing(one, first))).toBe('accepted');
    expect(outcome(two, bench.replacing(two, first))).toBe('stale-generation');
    const far = bench.deal(19);
    expect(outcome(far, bench.replacing(far, first))).toBe('stale-generation');
    const near = bench.deal(18);
    expect(outcome(near, bench.replacing(near, first))).toBe('accepted');
  });

  it('keeps its vote and later announced changes when an earlier generation becomes active', () => {
    bench.activateEverywhere(first);
    const [next, later, waits] = [bench.deal(2), bench.deal(3), bench.deal(4, false, { by: 'thief' })];
    expect(outcome(bench.deal(2, false, { by: 'thief' }))).toBe('cooling-off');
    const activeRegistration = bench.certify(next, bench.replacing(next, first));
    const vote = requested(later, bench.replacing(later, first));
    expect(outcome(waits)).toBe('cooling-off');
    a.handle({ op: 'activate', activeRegistration });
    expect(requested(later, bench.replacing(later, first))).toBe(vote);
    expect(
      a.records.get(first.registration.slot)?.announcements?.map(({ generation }) => generation),
    ).toEqual([4]);
  });
});

it('an account has no owner after everything in it was deleted', () => {
  bench.activateEverywhere(first);
  const gone = bench.deal(2, true);
  bench.activateEverywhere(gone, bench.replacing(gone, first));
  expect(outcome(bench.deal(3, false, { by: 'somebody' }))).toBe('accepted');
});

it("an owner's approval is valid in one fleet only", () => {
  bench.activateEverywhere(first);
  const { slot, generation, digest } = bench.deal(2).registration;
  const elsewhere = { fleet: first.registration.digest, signer: first.owner.id, slot, generation, digest };
  expect(outcome(bench.deal(2), signMessage('owner/approve', elsewhere, first.owner.sign))).toBe(
    'cooling-off',
  );
});
