/**
 * A member keeps its node id for ever. Its successive HSM tokens are numbered 0, 1, 2..., and are called its
 * incarnations. Each certifies the next one with a link, and a successor sends all links with each statement. So
 * whoever knows the fleet can verify the statement, and needs no list of replacements that could be stale
 * (docs/spec/formats.md, "Chains").
 *
 *   link k = 33 identity key of incarnation k | 64 signature of incarnation k-1 over node/successor
 *   chain  = link 1 | ... | link k
 *
 * A chain that verifies is still refused if it contradicts what the verifier knows (successor-keys.ts).
 */
import { concatBytes, type Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { encodeMessage } from './message.ts';
import type { Signed, Verify } from './signed.ts';
import type { SuccessorKeys } from './successor-keys.ts';

const KEY_BYTES = 33;
export const LINK_BYTES = KEY_BYTES + 64;
export const INCARNATION_MAX = 15;
/**
 * Maximum number of withdrawn spares of a site, over all its incarnations. Each of them may still have the
 * site's shares.
 */
export const WITHDRAWALS_MAX = 3;

/** The top byte of a commit sequence is the incarnation of its token. */
export const INCARNATION_SHIFT = 56n;

/** Returns the incarnation that signed a statement, from the length of its chain. It does not verify the chain. */
export function incarnationOf({ chain }: { readonly chain?: Uint8Array | undefined }): number {
  return (chain?.length ?? 0) / LINK_BYTES;
}

/** Adds the signer's chain. Statements of incarnation 0 have none. */
export function withChain({ bytes, signature }: Signed, chain: Uint8Array | undefined): Signed {
  return { bytes, signature, ...(chain !== undefined && chain.length > 0 && { chain }) };
}

/** Returns the statement that a token signs to certify its successor's identity key. */
export function linkStatement(fleet: Id, node: Id, incarnation: number, identityKey: Uint8Array): Uint8Array {
  return encodeMessage('node/successor', { fleet, signer: node, incarnation, identityKey });
}

export const keysIn = (chain: Uint8Array): Uint8Array[] =>
  Array.from({ length: incarnationOf({ chain }) }, (_, i) =>
    concatBytes(chain.subarray(i * LINK_BYTES, i * LINK_BYTES + KEY_BYTES)),
  );

/**
 * Verifies a member's chain, and adds its keys to `fleet.successors`.
 * @returns the identity key at the end of the chain
 * @throws `not-signed`, `malformed`
 */
export function followChain(
  fleet: { readonly id: Id; readonly successors: SuccessorKeys },
  node: { readonly id: Id; readonly identityKey: Uint8Array },
  chain: Uint8Array | undefined,
  verify: Verify,
): Uint8Array {
  if (chain === undefined) return node.identityKey;
  const length = incarnationOf({ chain });
  if (!Number.isInteger(length) || length < 1 || length > INCARNATION_MAX)
    fail('malformed', `a chain has 1 to ${INCARNATION_MAX} links of ${LINK_BYTES} bytes`);
  return fleet.successors.lastKeyOf(node.id, chain, () => {
    const keys = keysIn(chain);
    let signer = node.identityKey;
    for (const [i, key] of keys.entries()) {
      const signature = chain.subarray(i * LINK_BYTES + KEY_BYTES, (i + 1) * LINK_BYTES);
      if (!verify(signer, linkStatement(fleet.id, node.id, i + 1, key), signature))
        fail('not-signed', 'a link of the chain does not verify', { incarnation: i + 1 });
      signer = key;
    }
    fleet.successors.remember(node.id, keys, chain);
    return signer;
  });
}
