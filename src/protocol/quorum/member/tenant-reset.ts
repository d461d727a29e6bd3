/**
 * Lets the tenant reset an account that somebody else registered before its owner (docs/spec/protocol.md, "The tenant
 * resets an account"). Two people of the tenant sign the order. It is announced, nobody can cancel it, and it
 * waits for the tenant's maximum waiting time. After that, the registrations in the account no longer count,
 * and the owner registers again. The order opens no backup.
 *
 * The order names a key of the owner's device. This key must approve each registration that uses the order.
 * (Attack: the thief gets hold of the order, and uses it before the owner does.)
 *
 * From then on, members accept a registration of this account only with the order, until the order is used, or a
 * second waiting time has passed without its use. (Attack: the thief also has a login, and registers again and
 * again with another owner key.) A reset must be announced within one waiting time and is used after it, so it
 * never counts twice.
 */

import { concatBytes, equalBytes, type Id, idToBytes } from '../../base/bytes.ts';
import { fail } from '../../base/errors.ts';
import type { Registration } from '../../registration/registration.ts';
import { PASSCODE, slotId } from '../../registration/slot.ts';
import { hash, keyId, type Signed, verifySigned } from '../../statements/signed.ts';
import { type Machine, perform } from '../effects.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, refuse } from '../requests.ts';
import { activeRegistration } from './active-registration.ts';
import { accountSlots, isApproved } from './authority.ts';
import { clockBoundsMs, passedMs, startWaiting } from './cooling-off.ts';

/** Number of people of the tenant who must sign. */
const SIGNERS_MIN = 2;

/**
 * Tells whether the tenant's signed order lets a registration become active at once.
 * @param isEmpty true if nothing is active in the account. Then nothing needs to be announced, and an order
 *   that is already announced no longer waits. (Attack: the thief deletes the registration, and registers
 *   again without the order, or puts something else in its place.)
 * @returns a refusal while the order waits, or if it is missing
 */
export function* isResetByTenant(
  member: Member,
  { caller, registration, approval, resetOrder }: MemberRequest & { op: 'register-vote' },
  isEmpty: boolean,
): Machine<boolean | Refusal> {
  const place = { ...caller.place, method: PASSCODE };
  const slot = slotId(place);
  const { record } = yield* perform('load', { slot });
  const order = resetOrder && verifyOrder(member, slot, resetOrder);
  const waitMs = member.coolingOff.maxSeconds * 1000;
  const passed = record?.pendingReset && passedMs(record.pendingReset.waited, member.now);
  const stored = passed !== undefined && passed < 2 * waitMs ? record?.pendingReset : undefined;
  if (order === undefined) {
    return (
      stored !== undefined &&
      refuse(
        'not-allowed',
        'the tenant resets this account: only the holder of its signed order can register here',
      )
    );
  }
  if (!isApproved(member, [order.owner], registration, approval)) {
    return refuse(
      'not-allowed',
      "the tenant's signed order is for another device: it must name a key of the one that shows it",
    );
  }
  const leftMs = waitMs - (passed ?? 0);
  if (stored?.digest === order.digest)
    return leftMs > 0 && !isEmpty
      ? refuseUntilOver(leftMs)
      : yield* checkOtherMethodsDeleted(member, registration);
  if (isEmpty && stored === undefined) return false;
  const { earliest, latest } = clockBoundsMs(member);
  const untilMs = order.until * 1000;
  if (untilMs <= latest || untilMs > earliest + waitMs) {
    return refuse(
      'request-expired',
      "the tenant's signed order must be announced within the longest waiting time from now",
      { until: order.until },
    );
  }
  const event = { kind: 'freeing', generation: 0, digest: order.digest, attempt: 0 } as const;
  const pendingReset = { digest: order.digest, waited: startWaiting(member.now) };
  yield* perform('save', { slot, record: { place, ...record, pendingReset }, event });
  return refuseUntilOver(waitMs);
}

/**
 * Checks that no other recovery method remains. A registration that replaces or deletes the passcode uses up the order,
 * so the other recovery methods must be deleted first, also those that only have votes. (Attack: the thief holds back
 * votes for a recovery code, and activates it after the owner has registered. The thief's owner key would
 * decide again.)
 */
function* checkOtherMethodsDeleted(
  member: Member,
  { core: { tombstone, place } }: Registration,
): Machine<true | Refusal> {
  const usesUp = !tombstone || place.method.kind === 'passcode';
  for (const other of usesUp ? accountSlots(place).slice(1) : []) {
    const state = yield* perform('load', { slot: slotId(other) });
    const { voted, active } = state.counters;
    const registration = activeRegistration(member, state);
    const isEmpty = isRefusal(registration) ? active === 0 : registration.core.tombstone;
    if (!isEmpty || voted > active)
      return refuse('not-allowed', `delete the ${other.method.kind} first, by the same signed order`, {
        voted,
        active,
      });
  }
  return true;
}

function refuseUntilOver(leftMs: number): Refusal {
  return refuse('cooling-off', 'the tenant resets this account when the waiting time is over', {
    secondsLeft: Math.ceil(leftMs / 1000),
  });
}

interface SignedOrder {
  readonly digest: Id;
  readonly owner: Uint8Array;
  readonly until: number;
}

/**
 * @throws `not-allowed`, `not-signed`, `malformed`, `wrong-fleet` unless two people of the tenant signed for
 *   this account and the same key
 */
function verifyOrder(member: Member, slot: Id, signed: readonly Signed[]): SignedOrder {
  const keyOf = (signer: string) => member.tenantKeys.find((key) => keyId(key) === signer);
  const orders = signed.map((statement) =>
    verifySigned('tenant/free', statement, member.fleet.id, keyOf, member.verify),
  );
  const signers = new Set(orders.map(({ signer }) => signer));
  const [first] = orders;
  if (
    first === undefined ||
    signers.size < SIGNERS_MIN ||
    orders.some((order) => order.slot !== slot || !equalBytes(order.owner, first.owner))
  )
    return fail(
      'not-allowed',
      `it takes ${SIGNERS_MIN} people of the tenant, who sign for this account and the same key`,
      { signed: signers.size },
    );
  const until = Math.min(...orders.map((order) => Number(order.until)));
  // Sort and remove duplicates: another digest would restart the waiting time.
  const statements = [...new Set(signed.map(({ bytes }) => hash(bytes)))].sort();
  return { digest: hash(concatBytes(...statements.map(idToBytes))), owner: first.owner, until };
}
