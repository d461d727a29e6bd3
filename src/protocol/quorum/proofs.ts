/**
 * Verifies the proofs that members and clients share: an active registration, a lock, an owner's statement.
 */
import { equalBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { parseRegistration, type Registration } from '../registration/registration.ts';
import { decodeMessage, type Message, type MessageType } from '../statements/message.ts';
import { keyId, matches, type Signed, verifySigned } from '../statements/signed.ts';
import { verifyCertificate, verifyNodeStatement } from './certificate.ts';
import type { Proof, ProvenRegistration } from './record.ts';
import type { Member } from './requests.ts';

/** The fleet's keys and a signature verifier. Members and clients both provide them. */
type Verifier = Pick<Member, 'fleet' | 'verify'>;

/**
 * Cache of decoded registrations. A proof never changes, and one request reads the same one many times.
 */
const parsed = new WeakMap<
  ProvenRegistration,
  { readonly fleet: Fleet; readonly registration: Registration }
>();

/** @throws the errors of `parseRegistration` */
export function registrationOf(proven: ProvenRegistration, fleet: Fleet): Registration {
  const cached = parsed.get(proven);
  if (cached?.fleet === fleet) return cached.registration;
  const registration = parseRegistration(proven.registration, fleet);
  parsed.set(proven, { fleet, registration });
  return registration;
}

/**
 * Verifies that a quorum voted for the registration and that its depositor activated it. The proof can come
 * from a stranger or from the disk.
 * @throws if either is not proven
 */
export function verifyProvenRegistration(
  member: Verifier,
  proven: ProvenRegistration,
  registration = registrationOf(proven, member.fleet),
): Registration {
  const { slot, generation, digest } = registration;
  verifyCertificate(
    'node/register-vote',
    proven.votes,
    { slot, generation, digest },
    member.fleet,
    member.verify,
  );
  const activation = verifyByUnlockKey('unlock/activate', proven.activation, registration, member);
  if (!matches(activation, { slot, generation, digest })) {
    // Any depositor can sign such an activation, so it is `malformed` and not an `alarm`.
    return fail('malformed', 'an unlock key activated another registration than its own');
  }
  return registration;
}

/** Verifies a statement signed by a registration's unlock key. */
export function verifyByUnlockKey<T extends MessageType>(
  type: T,
  signed: Signed,
  registration: Registration,
  member: Verifier,
): Message<T> {
  const { unlockKey } = registration.core;
  return verifySigned(
    type,
    signed,
    member.fleet.id,
    (signer) => (signer === keyId(unlockKey) ? unlockKey : undefined),
    member.verify,
  );
}

/** Verifies a statement signed by a registration's unlock key or by its owner key. */
export function verifyByOwner<T extends MessageType>(
  type: T,
  signed: Signed,
  { core }: Registration,
  member: Verifier,
): Message<T> {
  const keys = new Map([core.unlockKey, core.ownerKey].map((key) => [keyId(key), key]));
  return verifySigned(type, signed, member.fleet.id, (signer) => keys.get(signer), member.verify);
}

interface Lock
  extends Pick<Message<'node/lock-statement'>, 'slot' | 'generation' | 'digest' | 'cleared' | 'tried'> {
  readonly statements: readonly Message<'node/lock-statement'>[];
}

/**
 * Verifies a lock's certificate.
 * @throws if the votes do not form a valid lock certificate
 */
export function verifyLock(member: Verifier, votes: readonly Signed[]): Lock {
  const [first] = votes;
  if (first === undefined) return fail('not-certified', 'no votes');
  const { slot, generation, digest, cleared, tried } = verifyNodeStatement(
    'node/lock-statement',
    first,
    member.fleet,
    member.verify,
  );
  // Require the same counters in every vote: a member that knew of a success in between would have stated
  // another `cleared`.
  const expected = { slot, generation, digest, cleared, tried };
  return {
    ...expected,
    statements: verifyCertificate('node/lock-statement', votes, expected, member.fleet, member.verify),
  };
}

/** Returns the attempt whose certificate is stored, without verifying it. */
export function storedAttempt(proof: Proof | undefined): Message<'node/attempt-vote'> | undefined {
  const [vote] = proof?.attempt?.votes ?? [];
  return vote && decodeMessage('node/attempt-vote', vote.bytes);
}

type Owners = Pick<Message<'node/owners'>, 'owners'>;

/** Compares two lists of owner keys. Members list the keys in the same order. */
export function haveSameOwners({ owners: one }: Owners, { owners: other }: Owners): boolean {
  return one.length === other.length && one.every((key, i) => equalBytes(key, other[i] as Uint8Array));
}
