/** Finds the tokens that can open a record which earlier tokens certified (docs/spec/restore.md, "Late records"). */
import type { Id } from '../../base/bytes.ts';
import { shareIndex } from '../../fleet/fleet.ts';
import type { Signed } from '../../statements/signed.ts';
import { copiesIn } from '../copies.ts';
import { registrationOf } from '../proofs.ts';
import type { ProvenRegistration } from '../record.ts';
import type { Member } from '../requests.ts';
import { type SiteToken, votersOf } from '../restore-order.ts';

/** @returns the sites of those tokens for which the record has a share */
export function shareHolders(
  { fleet }: Pick<Member, 'fleet'>,
  tokens: readonly SiteToken[],
  activeRegistration: ProvenRegistration,
  verifiedCopies: readonly Signed[] = [],
): readonly Id[] {
  const { shares } = registrationOf(activeRegistration, fleet);
  const hasSealedShare = (node: Id): boolean => {
    const share = shares[shareIndex(fleet, node) - 1];
    return share !== undefined && !('hash' in share);
  };
  const copies = copiesIn(verifiedCopies);
  const voters = votersOf(activeRegistration);

  const canOpen = ({ node, incarnation }: SiteToken): boolean => {
    const voter = voters.find((voter) => voter.node === node);
    if (incarnation === 0 || voter?.incarnation === incarnation) return true;
    const own = copies.filter((copy) => copy.node === node);
    if (
      own.some(
        ({ recipient, to }) =>
          recipient === incarnation && !fleet.successors.isWithdrawn(node, recipient, to),
      )
    )
      return true;
    // A copy for this token's spare shows that the token has the share: either the token made the copy, or a
    // depositor did who sealed the share to it.
    return own.some(
      ({ recipient, byMember }) => recipient === incarnation + 1 && (byMember || voter === undefined),
    );
  };
  return tokens.filter((token) => hasSealedShare(token.node) && canOpen(token)).map(({ node }) => node);
}
