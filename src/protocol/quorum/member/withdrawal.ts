/**
 * Decides when a member votes to withdraw another site's spare (../withdrawal.ts). A takeover needs the
 * counter lists of n-q+1 other members, and a withdrawal needs the votes of q-1. So some member is needed for
 * both, and it supports only the one that asks first.
 */
import { equalBytes } from '../../base/bytes.ts';
import { fail } from '../../base/errors.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { INCARNATION_SHIFT } from '../../statements/chain.ts';
import { type Signed, tryVerify, type Verify } from '../../statements/signed.ts';
import { verifyNodeStatement } from '../certificate.ts';
import { type Machine, perform } from '../effects.ts';
import type { Member } from '../requests.ts';
import { epochOf, startsId } from '../rollback-evidence.ts';
import { applyWithdrawal, readWithdrawal, type WithdrawalVotes } from '../withdrawal.ts';

const TAKEN_OVER = 'this spare has begun to take over, so it cannot be withdrawn';

/**
 * Refuses a withdrawal if this member's token or store shows that the spare has begun to take over.
 * @throws `not-allowed`, `malformed`
 */
export function* requireNoTakeover({ self, fleet, verify, limits }: Member, request: Signed): Machine<void> {
  const { site, spareIncarnation } = readWithdrawal([request]);
  verifyNodeStatement('node/withdrawal', request, fleet, verify);
  if (site === self) fail('not-allowed', "only a ceremony signs a site's own withdrawal");
  const latest = Math.max(
    limits?.fences.get(site) ?? 0,
    epochOf(yield* perform('lastSequence', { node: site })),
    epochOf(yield* perform('lastSequence', { node: startsId(site) })),
  );
  if (latest >= epochOf(BigInt(spareIncarnation) << INCARNATION_SHIFT)) fail('not-allowed', TAKEN_OVER);
}

/**
 * Checks a withdrawal and applies it before the member votes, because the vote binds the member just as the
 * certificate will. The function never yields, so no hello from the spare can be handled between the check and its
 * effect.
 * @param request the site's own vote
 * @param known the requests that this member has already accepted
 * @returns the requests to persist before it votes
 * @throws `not-allowed`, and the errors of `verifyNodeStatement`
 */
export function acceptWithdrawal(
  fleet: Fleet,
  verify: Verify,
  request: Signed,
  known: readonly Signed[],
  certificates: readonly WithdrawalVotes[] = [],
): readonly Signed[] {
  verifyNodeStatement('node/withdrawal', request, fleet, verify);
  const withdrawal = readWithdrawal([request]);
  const { site, ordinal, spareIncarnation, earlierKeys, identityKey, replacement } = withdrawal;
  const earlier = known.find((signed) => {
    const accepted = readWithdrawal([signed]);
    return (
      accepted.site === site && accepted.spareIncarnation === spareIncarnation && accepted.ordinal === ordinal
    );
  });
  const fits = [identityKey, replacement].some(
    (key) => fleet.successors.firstMismatch(site, [...earlierKeys, key]) < 0,
  );
  if (!fits || (earlier && !equalBytes(earlier.bytes, request.bytes)))
    fail('not-allowed', 'this node knows another spare of that site, or has voted for another replacement');
  // Refuse a withdrawn spare as the replacement. Verifiers would follow neither certificate, so the spare's
  // statements would still count.
  if (
    equalBytes(replacement, identityKey) ||
    fleet.successors.isWithdrawn(site, spareIncarnation, replacement)
  )
    fail('not-allowed', 'a withdrawn spare cannot be the replacement');
  const isNumberUsed = certificates
    .map(readWithdrawal)
    .some(
      (withdrawal) =>
        withdrawal.site === site &&
        withdrawal.ordinal >= ordinal &&
        !equalBytes(withdrawal.replacement, replacement),
    );
  if (isNumberUsed) fail('not-allowed', 'that site has withdrawn more spares than this request counts');
  if (!applyWithdrawal(fleet, withdrawal)) fail('not-allowed', TAKEN_OVER);
  return earlier ? known : [...known, request];
}

/**
 * Applies a withdrawal that this member voted for before its start, even if it now knows other spares of that
 * site, as from an earlier entry. It ignores the vote only if the spare is known to be active.
 */
export function recallWithdrawal(fleet: Fleet, verify: Verify, request: Signed): void {
  if (tryVerify(() => acceptWithdrawal(fleet, verify, request, []))) return;
  const withdrawal = readWithdrawal([request]);
  if (fleet.successors.inForce(withdrawal.site) < withdrawal.spareIncarnation)
    fleet.successors.noteWithdrawn(withdrawal.site, withdrawal);
}
