/**
 * The copies for spare tokens (registration/copy.ts) that a slot's proof carries. A member signs the one for its
 * own spare (node/copy), and the depositor one statement for all spares (unlock/copies). Every member keeps
 * those of all members, because a site may lose its disk with its token.
 *
 * The signatures serve only to limit how many copies members store. A copy is useless outside its own registration,
 * whoever made it.
 */
import { fail } from '../base/errors.ts';
import { shareIndex } from '../fleet/fleet.ts';
import type { Copy } from '../registration/copy.ts';
import type { Registration } from '../registration/registration.ts';
import { incarnationOf } from '../statements/chain.ts';
import { decodeMessage, type Message, typeOf } from '../statements/message.ts';
import { matches, type Signed } from '../statements/signed.ts';
import { verifyNodeStatement } from './certificate.ts';
import { verifyByUnlockKey } from './proofs.ts';
import type { Member } from './requests.ts';

interface StoredCopy extends Copy {
  /** The number (incarnation) of the member's HSM token that can decrypt the copy. */
  readonly recipient: number;
  /** Whether a member signed the copy, not the depositor. Only members test a copy before they sign it. */
  readonly byMember: boolean;
}

const memberTypeOf = ({ bytes }: Signed) => (typeOf(bytes) === 'node/recopy' ? 'node/recopy' : 'node/copy');
const isByMember = (signed: Signed): boolean => typeOf(signed.bytes) === memberTypeOf(signed);

function readMemberCopy(signed: Signed): Message<'node/recopy'> {
  return { withdrawals: 0, ...decodeMessage(memberTypeOf(signed), signed.bytes) };
}

/** Reads the copies without verifying them, those of members first. @throws `malformed` */
export function copiesIn(statements: readonly Signed[] = []): readonly StoredCopy[] {
  const copies = statements.flatMap((signed): StoredCopy[] => {
    if (isByMember(signed)) {
      const { signer: node, incarnation, digest, from, to, wrapped } = readMemberCopy(signed);
      return [{ node, digest, from, to, wrapped, recipient: incarnation + 1, byMember: true }];
    }
    const { digest, from, copies } = decodeMessage('unlock/copies', signed.bytes);
    return copies.map((copy) => ({ ...copy, digest, from, byMember: false }));
  });
  return copies.sort((a, b) => Number(b.byMember) - Number(a.byMember));
}

/**
 * Selects the copy statements to store: the depositor's statement, and those of each member's two latest
 * incarnations, which are for its active token and its spare. If a member has two for one incarnation, it keeps the
 * one for the later spare, or else the first.
 * @throws `malformed`
 */
export function selectCopies(statements: readonly Signed[]): readonly Signed[] {
  const read = statements.map((signed) => ({
    signed,
    ...(isByMember(signed) ? readMemberCopy(signed) : { signer: '', incarnation: 0, withdrawals: 0 }),
  }));
  const ranked = [...read].sort((a, b) => b.withdrawals - a.withdrawals);
  const distinct = read.filter(
    (copy) =>
      copy === ranked.find((other) => other.signer === copy.signer && other.incarnation === copy.incarnation),
  );
  const later = (copy: (typeof read)[number]) =>
    distinct.filter((other) => other.signer === copy.signer && other.incarnation > copy.incarnation).length;
  return distinct.filter((copy) => later(copy) < 2).map(({ signed }) => signed);
}

/**
 * Whether this copy would displace a stored copy for a token that has already taken over. (Attack: a replaced
 * token invents withdrawals, so that a false copy displaces the one that its successor needs.)
 */
function competesWithCopyInUse(
  member: Pick<Member, 'fleet' | 'self' | 'chain' | 'verify'>,
  signed: Signed,
  stored: readonly Signed[] = [],
): boolean {
  if (!isByMember(signed)) return false;
  const { signer, incarnation } = readMemberCopy(signed);
  const inForce = signer === member.self ? incarnationOf(member) : member.fleet.successors.inForce(signer);
  if (incarnation >= inForce) return false;
  return copiesIn(stored.filter(isByMember)).some(
    ({ node, recipient, to }) =>
      node === signer &&
      recipient === incarnation + 1 &&
      !member.fleet.successors.isWithdrawn(node, recipient, to),
  );
}

/**
 * Adds received copies to those that are known of this registration.
 * @returns `stored` itself if none is new
 * @throws if a new one does not verify, or is of another registration
 */
export function mergeCopies(
  member: Pick<Member, 'fleet' | 'self' | 'chain' | 'verify'>,
  registration: Registration,
  stored: readonly Signed[] | undefined,
  received: readonly Signed[] = [],
): readonly Signed[] | undefined {
  const share = registration.shares[shareIndex(member.fleet, member.self) - 1];
  // A tombstone has no shares, and a sender that has erased them has no copies.
  if (received.length === 0 || share === undefined || 'hash' in share) return stored;
  // Ignore copies that claim to be signed by a later incarnation of this member. (Attack: an old token
  // invents successors, whose copies displace the one that this token needs.)
  const isLaterSelf = (signed: Signed) =>
    isByMember(signed) &&
    readMemberCopy(signed).signer === member.self &&
    incarnationOf(signed) > incarnationOf(member);
  const candidates = received.filter(
    (copy) => !isLaterSelf(copy) && !competesWithCopyInUse(member, copy, stored),
  );
  const kept = selectCopies([...(stored ?? []), ...candidates]);
  const added = kept.filter((signed) => !stored?.includes(signed));
  for (const signed of added) verifyCopy(member, registration, signed);
  return added.length === 0 ? stored : kept;
}

/** @throws unless a member or the depositor signed it for this registration */
export function verifyCopy(
  member: Pick<Member, 'fleet' | 'verify'>,
  registration: Registration,
  signed: Signed,
): Signed {
  const { slot, generation, digest } = registration;
  const statement = isByMember(signed)
    ? verifyNodeStatement(memberTypeOf(signed), signed, member.fleet, member.verify)
    : verifyByUnlockKey('unlock/copies', signed, registration, member);
  if (!matches(statement, { slot, generation, digest }))
    fail('malformed', 'a copy for a spare belongs to another registration');
  return signed;
}
