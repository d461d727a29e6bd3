/**
 * Reads what a member's own statements prove about its votes and starts, and compares the epochs of sequences
 * (docs/spec/protocol.md, "Rollback"). Members remember this evidence (member/rollback.ts). Coordinators use
 * it to discard votes from before a restart, and to detect a rollback.
 */
import { concatBytes, type Id, idToBytes, utf8 } from '../base/bytes.ts';
import { decodeMessage, type MessageType, typeOf } from '../statements/message.ts';
import { hash, type Signed, tryVerify } from '../statements/signed.ts';
import { verifyNodeStatement } from './certificate.ts';
import type { Evidence } from './record.ts';
import type { Member } from './requests.ts';

const STARTS = utf8('holdfast/v1/starts');

/** Cache for `startsId`, which runs for every vote. It only ever contains members of the fleet. */
const starts = new Map<Id, Id>();

/** Returns the id under which a member's starts are remembered. Its votes are under its own id. */
export function startsId(node: Id): Id {
  const cached = starts.get(node) ?? hash(concatBytes(STARTS, idToBytes(node)));
  starts.set(node, cached);
  return cached;
}

/**
 * Reads a vote or a start from a statement, without checking its signature. Returns undefined for other statements.
 * @throws `malformed`
 */
export function decodeEvidence(by: Signed): Evidence | undefined {
  const type = typeOf(by.bytes);
  switch (type) {
    case 'node/attempt-vote':
    case 'node/register-vote':
    case 'node/lock-statement': {
      const { signer, sequence } = decodeMessage(type, by.bytes);
      return { node: signer, signer, sequence, kind: 'vote', by };
    }
    case 'node/hello': {
      const { signer, started } = decodeMessage(type, by.bytes);
      return { node: startsId(signer), signer, sequence: started, kind: 'start', by };
    }
    default:
      return undefined;
  }
}

/**
 * Verifies these statements, and returns the votes and starts that they prove. Ignores statements that no member of
 * this fleet signed.
 */
export function verifyEvidence(
  { fleet, verify }: Pick<Member, 'fleet' | 'verify'>,
  statements: readonly Signed[],
): readonly Evidence[] {
  const verified = (by: Signed): Evidence | undefined => {
    const evidence = decodeEvidence(by);
    if (evidence !== undefined) verifyNodeStatement(typeOf(by.bytes) as MessageType, by, fleet, verify);
    return evidence;
  };
  return statements.flatMap((by) => tryVerify(() => verified(by)) ?? []);
}

const EPOCH_BITS = 32n;
export const epochOf = (sequence: bigint): number => Number(sequence >> EPOCH_BITS);

export function isEarlierEpoch(a: bigint, b: bigint): boolean {
  return epochOf(a) < epochOf(b);
}

export function isSameEpoch(a: bigint, b: bigint): boolean {
  return epochOf(a) === epochOf(b);
}

/**
 * Returns the nonce that the answer to a hello names. It covers the statements that go with the answer.
 * Otherwise a hostile server could remove the vote that proves a rollback, and the answer would still vouch for the
 * token.
 */
export function answerNonce(nonce: Uint8Array, memory: readonly Signed[]): Uint8Array {
  // A successor's statement is worthless without its chain, so the nonce covers that too.
  const digests = memory.flatMap(({ bytes, signature, chain = new Uint8Array() }) => [
    hash(bytes),
    hash(concatBytes(signature, chain)),
  ]);
  return idToBytes(hash(concatBytes(nonce, ...digests.map(idToBytes))));
}
