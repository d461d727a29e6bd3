/** Reads an operator's request that the standby take over. Pure. */

import { fail } from '#protocol/base';
import { verifyEd25519 } from '#protocol/notes';
import { isTakeoverOf } from '#protocol/publishing';
import { openRoot, parseRoot, type Root, verifyNextRoot } from '#protocol/trust';
import type { Takeover } from '../partner-files.ts';

/**
 * Verifies a takeover request.
 * @param next the root in the request
 * @returns the last root of the witness that is replaced. The caller checks that it is the expected
 *   witness's.
 * @throws `not-signed` unless `next` is its takeover, and lacks only the standby's signature
 */
export function rootBeforeTakeover({ roots: [first = '', ...chain] }: Takeover, next: Root): Root {
  // Verify every root of the chain, because the standby stores them all. `openRoots` would skip some.
  const before = chain.map(parseRoot).reduce(verifyNextRoot, openRoot(first));
  const signers = [...before.keys].filter(([id, key]) =>
    next.signatures.some(
      ({ keyId, signature }) => keyId === id && verifyEd25519(key, next.signedBytes, signature),
    ),
  );
  if (!isTakeoverOf(before, next) || signers.length < before.threshold)
    fail('not-signed', 'the request is not the takeover that the operator and the witness have signed');
  return before;
}
