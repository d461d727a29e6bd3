/** Votes that a thief holds back give him nothing once the account has another owner. */
import { beforeEach, describe, expect, it } from 'vitest';
import {
  PASSCODE,
  PASSKEYS,
  RECOVERY_CODE,
  type RecoveryMethodId,
} from '../../../src/protocol/registration/slot.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import { codeOf } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { CREDENTIAL } from '../statements/fixtures.ts';
import { Bench } from './bench.ts';

let bench: Bench;

const outcome = (deal: Deal, approval?: Signed): string => {
  return codeOf(bench.members[0].handle(bench.register(deal, approval)));
};
const thief = (generation: number, more: object = {}) =>
  bench.deal(generation, false, { by: 'thief', ...more });

beforeEach(() => {
  bench = new Bench();
});

describe('between the votes for the owner’s first deposit and its activation', () => {
  let own: Deal;
  let activeRegistration: ReturnType<Bench['certify']>;

  beforeEach(() => {
    own = bench.deal(1);
    activeRegistration = bench.certify(own);
  });

  it('a thief gets no votes for a deposit, a recovery code or a deletion', () => {
    expect(outcome(thief(2))).toBe('cooling-off');
    expect(outcome(thief(1, { method: RECOVERY_CODE }))).toBe('not-allowed');
    expect(outcome(bench.deal(2, true, { by: 'thief' }))).toBe('cooling-off');
  });

  it('the owner can deposit again under a later generation', () => {
    const again = bench.deal(2);
    expect(outcome(again, bench.replacing(again, own))).toBe('accepted');
  });

  it('somebody else can register if the owner’s deposit has not become active after an hour', () => {
    const other = thief(2);
    expect(outcome(other)).toBe('cooling-off');
    bench.pass(3_599_999);
    expect(outcome(other)).toBe('cooling-off');
    bench.pass(1);
    expect(outcome(other)).toBe('accepted');
  });

  it('the waiting time of a thief’s change restarts at the activation, so that the owner can cancel the change', () => {
    const other = thief(2);
    expect(outcome(other)).toBe('cooling-off');
    bench.pass(3_600_000);
    for (const member of bench.members) member.handle({ op: 'activate', activeRegistration });
    expect(outcome(other)).toBe('cooling-off');
  });
});

describe('a thief who registers before the owner does, and then deletes that registration,', () => {
  let thiefs: Deal;
  const leave = () => {
    const gone = bench.deal(2, true, { by: 'thief' });
    bench.activateEverywhere(gone, bench.replacing(gone, thiefs));
  };

  beforeEach(() => {
    thiefs = thief(1);
    bench.activateEverywhere(thiefs);
  });

  it('must wait again for changes announced earlier, once the owner has registered', () => {
    const announced = [PASSCODE, RECOVERY_CODE].map((method) => thief(10, { method }));
    const outcomes = () => announced.map((deal) => outcome(deal));
    expect(outcomes()).toEqual(['cooling-off', 'cooling-off']);
    bench.pass(60_000);
    leave();
    bench.activateEverywhere(bench.deal(3));
    expect(outcomes()).toEqual(['cooling-off', 'cooling-off']);
    expect(bench.members[0].events.slice(-2), 'the owner sees it').toEqual(['announced', 'announced']);
    bench.pass(60_000);
    expect(outcomes()).toEqual(['accepted', 'accepted']);
  });

  it('cannot activate a recovery code with votes collected earlier, because the owner must delete it before registering', () => {
    const code = thief(1, { method: RECOVERY_CODE });
    const activeRegistration = bench.certify(code, bench.replacing(code, thiefs));
    leave();
    expect(outcome(bench.deal(3))).toBe('not-allowed');
    bench.activateEverywhere(bench.deal(2, true, { method: RECOVERY_CODE }));
    bench.activateEverywhere(bench.deal(3));
    expect(bench.members[0].handle({ op: 'activate', activeRegistration })).toMatchObject({
      refused: 'stale-generation',
    });
  });
});

it('the owner cannot change the backup key until a recovery code that got votes under the old key is deleted', () => {
  const [first, code] = [bench.deal(1), bench.deal(1, false, { method: RECOVERY_CODE })];
  bench.activateEverywhere(first);
  bench.certify(code, bench.replacing(code, first));
  const [same, other] = [bench.deal(2), bench.deal(3, false, { by: 'ada with a new key' })];
  expect(outcome(same, bench.replacing(same, first))).toBe('accepted');
  expect(outcome(other, bench.replacing(other, first))).toBe('not-allowed');
  const gone = bench.deal(2, true, { method: RECOVERY_CODE });
  bench.activateEverywhere(gone, bench.replacing(gone, first));
  expect(outcome(other, bench.replacing(other, first))).toBe('accepted');
});

it('the owner cannot replace a thief’s passcode until the thief’s recovery code, which has votes but is not active, is deleted', () => {
  const [first, code] = [thief(1), thief(1, { method: RECOVERY_CODE })];
  bench.activateEverywhere(first);
  bench.certify(code, bench.replacing(code, first));
  const own = bench.deal(2);
  expect(outcome(own)).toBe('not-allowed');
  const gone = bench.deal(2, true, { method: RECOVERY_CODE });
  for (const member of bench.members)
    expect(member.handle(bench.register(gone))).toMatchObject({ refused: 'cooling-off' });
  bench.pass(60_000);
  bench.activateEverywhere(gone);
  expect(outcome(own)).toBe('cooling-off');
  bench.pass(60_000);
  expect(outcome(own)).toBe('accepted');
});

describe("votes collected with the old backup key cannot be activated after that key's last recovery method is gone,", () => {
  let [first, second]: Deal[] = [];
  const withNewKey = (generation: number, method: RecoveryMethodId) =>
    bench.deal(generation, false, { by: 'ada with a new key', method });

  beforeEach(() => {
    first = bench.deal(1);
    bench.activateEverywhere(first);
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    bench.activateEverywhere(code, bench.replacing(code, first));
    second = withNewKey(2, PASSCODE);
    bench.activateEverywhere(second, bench.replacing(second, first));
  });

  it.each([
    ['replaced', () => withNewKey(2, RECOVERY_CODE)],
    ['deleted', () => bench.deal(2, true, { method: RECOVERY_CODE })],
  ])(
    'because that method is %s only after the owner has replaced the registration that the votes are for',
    (_, next) => {
      const thiefs = bench.deal(3);
      bench.certify(thiefs, bench.replacing(thiefs, first as Deal));
      const last = next();
      expect(outcome(last, bench.replacing(last, second as Deal))).toBe('not-allowed');
      const third = withNewKey(4, PASSCODE);
      bench.activateEverywhere(third, bench.replacing(third, second as Deal));
      expect(outcome(last, bench.replacing(last, second as Deal))).toBe('accepted');
    },
  );

  it('because deleting that method with a login alone is refused while those votes can still be used', () => {
    const thiefs = bench.deal(3);
    bench.certify(thiefs, bench.replacing(thiefs, first as Deal));
    const last = bench.deal(2, true, { method: RECOVERY_CODE });
    expect(outcome(last)).toBe('cooling-off');
    bench.pass(60_000);
    expect(outcome(last)).toBe('not-allowed');
    const third = withNewKey(4, PASSCODE);
    bench.activateEverywhere(third, bench.replacing(third, second as Deal));
    expect(outcome(last)).toBe('accepted');
  });
});

it('the old backup key’s last passkey cannot be removed while another passkey of that key has votes but is not active', () => {
  const first = bench.deal(1);
  bench.activateEverywhere(first);
  const passkey = (at: number) =>
    bench.deal(1, false, { method: PASSKEYS[at] as RecoveryMethodId, credential: CREDENTIAL });
  const [own, held] = [passkey(0), passkey(1)];
  bench.activateEverywhere(own, bench.replacing(own, first));
  bench.certify(held, bench.replacing(held, first));
  const next = bench.deal(2, false, { by: 'ada with a new key' });
  bench.activateEverywhere(next, bench.replacing(next, first));
  const gone = bench.deal(2, true, { method: PASSKEYS[0] as RecoveryMethodId });
  expect(outcome(gone, bench.replacing(gone, next))).toBe('not-allowed');
});

describe('between the votes for a new backup key and its activation, whoever has the old one', () => {
  let [first, next]: Deal[] = [];
  let activeRegistration: ReturnType<Bench['certify']>;
  const byOld = (deal: Deal) => outcome(deal, bench.replacing(deal, first as Deal));

  beforeEach(() => {
    first = bench.deal(1);
    bench.activateEverywhere(first);
    next = bench.deal(2, false, { by: 'ada with a new key' });
    activeRegistration = bench.certify(next, bench.replacing(next, first));
  });

  it('gets no votes for a deposit, another recovery method or a deletion', () => {
    expect(byOld(thief(3))).toBe('cooling-off');
    expect(byOld(bench.deal(3))).toBe('cooling-off');
    expect(byOld(thief(1, { method: RECOVERY_CODE }))).toBe('cooling-off');
    expect(byOld(thief(1, { method: PASSKEYS[0] as RecoveryMethodId, credential: CREDENTIAL }))).toBe(
      'cooling-off',
    );
    expect(byOld(bench.deal(3, true))).toBe('cooling-off');
    expect(bench.members[0].changed).toBe(false);
  });

  it('gets no votes when another registration becomes active meanwhile', () => {
    const [second, third] = [bench.deal(3), bench.deal(4, false, { by: 'ada with a new key' })];
    bench.pass(3_600_000);
    const earlier = bench.certify(second, bench.replacing(second, first as Deal));
    bench.certify(third, bench.replacing(third, first as Deal));
    for (const member of bench.members) member.handle({ op: 'activate', activeRegistration: earlier });
    expect(byOld(thief(5))).toBe('cooling-off');
  });

  it('gets no votes after the activation either, while the new key can approve changes at once', () => {
    for (const member of bench.members) member.handle({ op: 'activate', activeRegistration });
    expect(byOld(thief(3))).toBe('cooling-off');
    const code = bench.deal(1, false, { by: 'ada with a new key', method: RECOVERY_CODE });
    expect(outcome(code, bench.replacing(code, next as Deal))).toBe('accepted');
  });

  it('can still approve the new key under another generation, in case the first one was taken', () => {
    expect(byOld(bench.deal(3, false, { by: 'ada with a new key' }))).toBe('accepted');
  });

  it('regains control after an hour, because the device with the new key may be lost', () => {
    bench.pass(3_599_999);
    expect(byOld(bench.deal(3))).toBe('cooling-off');
    bench.pass(1);
    expect(byOld(bench.deal(3))).toBe('accepted');
    expect(byOld(bench.deal(4)), 'with the active key nothing goes').toBe('accepted');
  });

  it('is not blocked if the new key was only announced, not approved', () => {
    bench = new Bench();
    first = bench.deal(1);
    bench.activateEverywhere(first);
    const other = thief(2);
    expect(outcome(other)).toBe('cooling-off');
    bench.pass(60_000);
    expect(outcome(other)).toBe('accepted');
    expect(byOld(bench.deal(3))).toBe('accepted');
  });
});

it('the owner can delete the last recovery method even while another one has votes but is not active', () => {
  const [first, code] = [bench.deal(1), bench.deal(1, false, { method: RECOVERY_CODE })];
  bench.activateEverywhere(first);
  bench.certify(code, bench.replacing(code, first));
  const gone = bench.deal(2, true);
  expect(outcome(gone, bench.replacing(gone, first))).toBe('accepted');
});

it('votes for the deletion of a deposit that never became active delay no other deposit', () => {
  bench.certify(bench.deal(1));
  const gone = bench.deal(2, true, { by: 'thief' });
  expect(outcome(gone)).toBe('cooling-off');
  bench.pass(3_600_000);
  expect(outcome(gone)).toBe('accepted');
  expect(
    outcome(bench.deal(3, true, { by: 'thief' })),
    'the thief would use up one number after the other',
  ).toBe('not-found');
  expect(outcome(bench.deal(3, false, { by: 'ada with a new key' }))).toBe('accepted');
});
