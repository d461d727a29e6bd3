/**
 * The certificate that withdraws a site's spare, and names its replacement (docs/spec/spares.md). It has the votes of
 * a quorum. The first is by the token that certified the spare.
 */

import { fail } from '../base/errors.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { withoutSuccessors } from '../fleet/fleet.ts';
import { incarnationOf, keysIn, WITHDRAWALS_MAX } from '../statements/chain.ts';
import { decodeMessage, type Message } from '../statements/message.ts';
import { matches, type Signed, tryVerify, type Verify } from '../statements/signed.ts';
import { verifyCertificate } from './certificate.ts';

export type WithdrawalVotes = readonly Signed[];

export interface Withdrawal extends Message<'node/withdrawal'> {
  /** The identity keys of the site's successors before the spare. */
  readonly earlierKeys: readonly Uint8Array[];
}

/** Reads the site's own vote, without verifying it. @throws `malformed` */
export function readWithdrawal([own]: WithdrawalVotes): Withdrawal {
  if (own !== undefined) {
    const read = decodeMessage('node/withdrawal', own.bytes);
    const isOwn = read.signer === read.site && read.spareIncarnation === incarnationOf(own) + 1;
    if (isOwn && read.ordinal > 0 && read.ordinal <= WITHDRAWALS_MAX)
      return { ...read, earlierKeys: keysIn(own.chain ?? new Uint8Array()) };
  }
  return fail('malformed', `a token withdraws only its own spare, and a site at most ${WITHDRAWALS_MAX}`);
}

/** @throws as `verifyCertificate` */
export function verifyWithdrawal(fleet: Fleet, votes: WithdrawalVotes, verify: Verify): Withdrawal {
  const withdrawal = readWithdrawal(votes);
  // Verify without the known key chains: a voter may itself be a replacement whose own certificate comes
  // later.
  const read = verifyCertificate('node/withdrawal', votes, {}, withoutSuccessors(fleet), verify);
  if (!read.every(({ signer: _, ...vote }) => matches(withdrawal, vote)))
    fail('not-certified', 'the votes are for different withdrawals');
  return withdrawal;
}

/**
 * Makes this program refuse the spare, and follow its replacement.
 * @param isOutdated whether a later withdrawal of the site is known
 * @returns false if that would displace anything but a spare. (Attack: a retired token withdraws its successor.)
 */
export function applyWithdrawal(fleet: Fleet, withdrawal: Withdrawal, isOutdated = false): boolean {
  const { site, spareIncarnation, earlierKeys, replacement } = withdrawal;
  if (!isOutdated && !fleet.successors.isWithdrawn(site, spareIncarnation, replacement)) {
    const keys = [...earlierKeys, replacement];
    const at = fleet.successors.firstMismatch(site, keys);
    if (at >= 0 && at < Math.max(earlierKeys.length, fleet.successors.inForce(site))) return false;
    fleet.successors.pin(site, keys);
  }
  fleet.successors.noteWithdrawn(site, withdrawal);
  return true;
}

/**
 * Applies the certificates that are new and verify. They are signed, so their sender need not be trusted.
 * @returns `known` itself if none is new
 */
export function mergeWithdrawals(
  fleet: Fleet,
  verify: Verify,
  received: readonly WithdrawalVotes[],
  known: readonly WithdrawalVotes[] = [],
): readonly WithdrawalVotes[] {
  let merged = known;
  for (const votes of received)
    tryVerify(() => {
      const { site, ordinal } = readWithdrawal(votes);
      const ofSite = merged.map(readWithdrawal).filter((withdrawal) => withdrawal.site === site);
      if (ofSite.some((withdrawal) => withdrawal.ordinal === ordinal)) return;
      const later = ofSite.filter((withdrawal) => withdrawal.ordinal > ordinal);
      if (!applyWithdrawal(fleet, verifyWithdrawal(fleet, votes, verify), later.length > 0)) return;
      merged = [...merged, votes];
      // Apply the later withdrawals again, because an old entry may have pinned their spares since.
      for (const laterWithdrawal of later) applyWithdrawal(fleet, laterWithdrawal);
    });
  return merged;
}
