/**
 * The file that takes one member's shares to its offline spare for a drill: lines of JSON, a header, one line
 * for each share, and the number of shares. It names no account or slot, and has no encrypted backup key.
 */

import type { Id } from '../base/bytes.ts';
import * as v from '../base/schema.ts';
import { type Fleet, shareIndex } from '../fleet/fleet.ts';
import { copiesIn } from '../quorum/copies.ts';
import { registrationOf } from '../quorum/proofs.ts';
import type { Proof } from '../quorum/record.ts';
import { COPY_BYTES } from '../registration/copy.ts';
import { WRAPPED_BYTES } from '../registration/sealed-share.ts';
import { binary, id, point } from './values.ts';

export const DRILL_FORMAT = 'holdfast-copies/1';

export const drillHeader = v.strictObject({ format: v.literal(DRILL_FORMAT), node: id, site: v.text(255) });

export const drillShare = v.strictObject({
  digest: id,
  publicShare: point,
  wrapped: binary(WRAPPED_BYTES),
  copies: v.pipe(
    v.array(v.strictObject({ to: point, from: point, wrapped: binary(COPY_BYTES), byMember: v.boolean() })),
    v.maxLength(16),
  ),
});
export type DrillShare = v.Output<typeof drillShare>;

/** The last line of the file, with the number of shares. It shows that the file is complete. */
export const drillEnd = v.strictObject({ shares: v.int(0) });

/** @returns undefined if the slot has no share of this member any more */
export function drillShareOf(
  fleet: Fleet,
  node: Id,
  { activeRegistration, copies }: Proof,
): DrillShare | undefined {
  if (activeRegistration === undefined) return undefined;
  const { digest, core, shares } = registrationOf(activeRegistration, fleet);
  const position = shareIndex(fleet, node) - 1;
  const share = shares[position];
  const publicShare = core.publicShares[position];
  if (share === undefined || publicShare === undefined || 'hash' in share) return undefined;
  const own = copiesIn(copies).filter((copy) => copy.node === node);
  return {
    digest,
    publicShare,
    wrapped: share.wrapped,
    copies: own.map(({ to, from, wrapped, byMember }) => ({ to, from, wrapped, byMember })),
  };
}
