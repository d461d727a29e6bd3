/**
 * Finds the parts of a peer's proof that say more than this member's record. Most of a feed is known already,
 * and verifying it again would cost as much as the conversation that brought it. Only parts that would change
 * nothing are skipped.
 */
import { equalBytes, type Id } from '#protocol/base';
import type { Cancelled, Confirmed, Proof, ProvenRegistration, SlotRecord } from '#protocol/member';
import { hasNewShares } from '#protocol/registration';
import { decodeMessage, type Signed, tryVerify } from '#protocol/statements';
import { selectCopies } from '#protocol/votes';
import { attemptOf, confirmedOf, type Numbered } from '../store/summary.ts';

/** @returns the new parts; undefined if there are none @throws `malformed` */
export function newParts(stored: Proof, received: Proof): Proof | undefined {
  const parts: Proof = {
    ...newRegistration(stored, received),
    ...(received.attempt &&
      !covers(attemptOf(stored.attempt), attemptOf(received.attempt)) && { attempt: received.attempt }),
    ...(received.confirmation &&
      !coversConfirmation(stored.confirmation, received.confirmation) && {
        confirmation: received.confirmation,
      }),
    ...(received.lock && !covers(lockOf(stored.lock), lockOf(received.lock)) && { lock: received.lock }),
    ...newCancels(stored.cancels ?? [], received.cancels ?? []),
  };
  return Object.keys(parts).length === 0 ? undefined : parts;
}

/**
 * Leaves out a registration whose activation was interrupted (member/activate.ts), so that catch-up completes
 * it.
 */
export function completedProof(record: SlotRecord | undefined): Proof {
  if (record === undefined) return {};
  const { activeRegistration: _, ...rest } = record;
  return record.activationAck === undefined ? rest : record;
}

/**
 * Returns the received registration with its copies, if either is new. Copies are learned only together with
 * their registration.
 */
function newRegistration(
  stored: Proof,
  { activeRegistration, copies }: Proof,
): Pick<Proof, 'activeRegistration' | 'copies'> {
  if (activeRegistration === undefined) return {};
  const had = stored.copies ?? [];
  const isNew = (copy: Signed): boolean => !had.includes(copy);
  const hasNewCopies = () => copies?.some(isNew) && selectCopies([...had, ...copies]).some(isNew);
  return !isSameRegistration(stored.activeRegistration, activeRegistration) || hasNewCopies()
    ? { activeRegistration, ...(copies && { copies }) }
    : {};
}

/**
 * Whether both are the same registration, and the received one adds no share. Comparing activations is
 * enough: each names slot, generation and digest, and a registration has only one.
 */
function isSameRegistration(stored: ProvenRegistration | undefined, received: ProvenRegistration): boolean {
  return (
    stored !== undefined &&
    equalBytes(stored.activation.bytes, received.activation.bytes) &&
    !hasNewShares(received.registration, stored.registration)
  );
}

/**
 * Returns the numbers by which locks are ordered: the generation, and the last success before the lock. A
 * damaged lock counts as none, so that it does not block learning anything else.
 */
function lockOf([vote]: readonly Signed[] = []): Numbered | undefined {
  const stated = vote && tryVerify(() => decodeMessage('node/lock-statement', vote.bytes));
  return stated && { generation: stated.generation, attempt: stated.cleared };
}

/** Whether `stored` is at least as new as `received`. */
function covers(stored: Numbered | undefined, received: Numbered | undefined): boolean {
  if (stored === undefined || received === undefined) return received === undefined;
  return (
    stored.generation > received.generation ||
    (stored.generation === received.generation && stored.attempt >= received.attempt)
  );
}

/**
 * Whether the stored confirmation makes the received one redundant. Received acknowledgements are new if the
 * stored confirmation has none. A member that alone voted for a lock needs them.
 */
function coversConfirmation(stored: Confirmed | undefined, received: Confirmed): boolean {
  const had = confirmedOf(stored);
  const has = confirmedOf(received);
  if (!covers(had, has)) return false;
  return (
    received.acks === undefined ||
    stored?.acks !== undefined ||
    had?.generation !== has?.generation ||
    had?.attempt !== has?.attempt
  );
}

function newCancels(stored: readonly Cancelled[], received: readonly Cancelled[]): Pick<Proof, 'cancels'> {
  const digestOf = ({ cancel }: Cancelled): Id => decodeMessage('unlock/cancel', cancel.bytes).digest;
  const digests = new Set(stored.map(digestOf));
  const cancels = received.filter((cancellation) => !digests.has(digestOf(cancellation)));
  return cancels.length === 0 ? {} : { cancels };
}

/** All slots that a proof is about. The member locks them while it learns the proof. @throws `malformed` */
export function slotsOf(
  proof: Proof,
  slotOfRegistration: (activeRegistration: ProvenRegistration) => Id,
): readonly Id[] {
  const [attempt] = proof.attempt?.votes ?? [];
  const [lock] = proof.lock ?? [];
  return [
    ...(proof.activeRegistration ? [slotOfRegistration(proof.activeRegistration)] : []),
    ...(attempt ? [decodeMessage('node/attempt-vote', attempt.bytes).slot] : []),
    ...(proof.confirmation ? [decodeMessage('unlock/confirm', proof.confirmation.confirm.bytes).slot] : []),
    ...(lock ? [decodeMessage('node/lock-statement', lock.bytes).slot] : []),
    ...(proof.cancels ?? []).flatMap(({ cancel }) => {
      const { slot, bySlot } = decodeMessage('unlock/cancel', cancel.bytes);
      return [slot, bySlot];
    }),
  ];
}
