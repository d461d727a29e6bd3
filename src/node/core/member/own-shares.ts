/**
 * Uses this member's share of a registration in the token. A share is sealed to one token of the member. Its
 * successors open it through a copy (protocol/registration/copy.ts).
 */

import type { OpenCall, Token } from '#hsm/token';
import { HoldfastError, type Id } from '#protocol/base';
import { type Fleet, type FleetNode, shareIndex } from '#protocol/fleet';
import type { Proof } from '#protocol/member';
import { type CopyBinding, coreOf, type Registration, shareContext } from '#protocol/registration';
import type { Spare } from '#protocol/spares';
import { decodeMessage, incarnationOf, type Signed } from '#protocol/statements';
import { copiesIn } from '#protocol/votes';

/** As in `MemberDependencies`. */
interface ShareHolder {
  readonly fleet: Fleet;
  readonly self: Id;
  readonly chain?: Uint8Array | undefined;
  readonly spare?: () => Spare | undefined;
  readonly token: Pick<Token, 'open' | 'evaluate'> & Partial<Pick<Token, 'copy'>>;
}

interface HeldShare {
  readonly registration: Registration;
  readonly copies?: readonly Signed[] | undefined;
}

/**
 * Returns the token calls that may decrypt this member's share, in the order to try them; none if the share
 * is gone.
 */
function callsFor(dependencies: ShareHolder, { registration, copies }: HeldShare): readonly OpenCall[] {
  const { fleet, self } = dependencies;
  const position = shareIndex(fleet, self) - 1;
  const sealed = registration.shares[position];
  const publicShare = registration.core.publicShares[position];
  if (sealed === undefined || publicShare === undefined || 'hash' in sealed) return [];
  // Clients learn the sealing key of a successor from the statement that names its spare.
  const node = fleet.nodes[position] as FleetNode;
  const { sealingKey } = dependencies.spare?.() ?? node;
  const context = shareContext(fleet, { ...node, sealingKey }, sealed.ephemeralKey, coreOf(registration));
  const direct = { sealed, context, publicShare };
  const incarnation = incarnationOf(dependencies);
  if (incarnation === 0) return [direct];
  const mine = copiesIn(copies).filter((copy) => copy.node === self && copy.recipient === incarnation);
  // Use this registration's digest, and not the one that the copy states. The digest enters the key that unwraps
  // the copy, so a copy that was made for another registration does not open.
  const { digest } = registration;
  return [...mine.slice(0, COPIES_TRIED).map((copy) => ({ ...direct, copy: { ...copy, digest } })), direct];
}

/**
 * Maximum number of copies to try: one from the previous token, and one from the depositor. A hostile
 * depositor could list more, to keep the token busy.
 */
const COPIES_TRIED = 2;

export async function openShare(dependencies: ShareHolder, held: HeldShare): Promise<boolean> {
  for (const { sealed, context, publicShare, copy } of callsFor(dependencies, held))
    if (await dependencies.token.open(sealed, context, publicShare, copy)) return true;
  return false;
}

/** @throws as `Token.evaluate` */
export async function evaluateShare(
  dependencies: ShareHolder,
  held: HeldShare,
  element: Uint8Array,
): Promise<Uint8Array> {
  for (const { sealed, context, copy } of callsFor(dependencies, held)) {
    try {
      return await dependencies.token.evaluate(sealed, context, element, copy);
    } catch (error) {
      // `malformed` can mean that the depositor put an invalid point into this copy. The next call may still
      // work.
      const mayTryNext = copy !== undefined && error instanceof HoldfastError;
      if (!(mayTryNext && ['share-refused', 'malformed'].includes(error.code))) throw error;
    }
  }
  throw new HoldfastError('share-refused', "this member's share of the registration is gone");
}

/** @returns the wrapped key of the copy; undefined if the share does not open here */
export async function copyOwnShare(
  dependencies: ShareHolder,
  held: HeldShare,
  next: CopyBinding,
): Promise<Uint8Array | undefined> {
  for (const call of callsFor(dependencies, held)) {
    const wrapped = await dependencies.token.copy?.(call, next);
    if (wrapped !== undefined) return wrapped;
  }
  return undefined;
}

/**
 * Whether an earlier token of this member opened a share that is still in use. Only its own vote or copy proves
 * that, because any depositor can send a share that opens nowhere.
 */
export function wasHeldBefore(
  dependencies: ShareHolder,
  { activeRegistration, lock, copies }: Proof,
  { core }: Registration,
): boolean {
  const incarnation = incarnationOf(dependencies);
  const hasVoted = activeRegistration?.votes.some(
    (vote) =>
      decodeMessage('node/register-vote', vote.bytes).signer === dependencies.self &&
      incarnationOf(vote) < incarnation,
  );
  const hasCopied = copiesIn(copies).some(
    ({ byMember, node, recipient }) => byMember && node === dependencies.self && recipient <= incarnation,
  );
  return (hasVoted || hasCopied) && !core.tombstone && lock === undefined;
}
