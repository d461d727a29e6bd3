/**
 * Reads the `node/spare` statements: which token of a member is in force, and which is its spare. They need
 * no trusted sender. Whoever withholds one only makes a client seal as it would have done earlier.
 */
import type { Id } from '../base/bytes.ts';
import type { Fleet } from '../fleet/fleet.ts';
import { verifyNodeStatement } from '../quorum/certificate.ts';
import type { Message } from '../statements/message.ts';
import { type Signed, tryVerify, type Verify } from '../statements/signed.ts';

export interface Spare extends Message<'node/spare'> {
  readonly signed: Signed;
}

/** By node id. Members without a known spare are missing. */
export type Spares = ReadonlyMap<Id, Spare>;

/**
 * For each member, keeps the statement of the highest incarnation, and of two equal ones the first. Ignores
 * statements that do not verify.
 * @returns `known` itself if nothing is new
 */
export function mergeSpares(
  fleet: Fleet,
  verify: Verify,
  statements: readonly Signed[],
  known: Spares = new Map(),
): Spares {
  let merged = known;
  for (const signed of statements) {
    const spare = tryVerify(() => verifyNodeStatement('node/spare', signed, fleet, verify));
    if (spare !== undefined && spare.incarnation > (merged.get(spare.signer)?.incarnation ?? -1))
      merged = new Map(merged).set(spare.signer, { ...spare, signed });
  }
  return merged;
}
