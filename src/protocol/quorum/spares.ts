/**
 * Reads the `node/spare` statements: which token of a member is active, and which is its spare. They are signed, so
 * their sender need not be trusted. Withholding one only makes a client seal its shares to the keys that it knew
 * before.
 */

import type { Fleet } from '../fleet/fleet.ts';
import type { Spares } from '../fleet/spares.ts';
import { keysIn } from '../statements/chain.ts';
import { type Signed, tryVerify, type Verify } from '../statements/signed.ts';
import { verifyNodeStatement } from './certificate.ts';

/**
 * For each member, keeps the statement of the highest incarnation, and of two equal ones the first. Ignores
 * statements that do not verify, or name other tokens than the known ones. Drops those of withdrawn spares.
 * @returns `known` itself if nothing is new
 */
export function mergeSpares(
  fleet: Fleet,
  verify: Verify,
  statements: readonly Signed[],
  known: Spares = new Map(),
): Spares {
  const left = [...known].filter(
    ([node, one]) => !fleet.successors.isWithdrawn(node, one.incarnation + 1, one.spareIdentityKey),
  );
  let merged = left.length < known.size ? new Map(left) : known;
  for (const signed of statements) {
    const spare = tryVerify(() => {
      const read = verifyNodeStatement('node/spare', signed, fleet, verify);
      const { chain = new Uint8Array() } = signed;
      fleet.successors.remember(read.signer, [...keysIn(chain), read.spareIdentityKey], chain);
      return read;
    });
    if (spare !== undefined && spare.incarnation > (merged.get(spare.signer)?.incarnation ?? -1))
      merged = new Map(merged).set(spare.signer, { ...spare, signed });
  }
  return merged;
}
