/** Reads an operator's request that the standby take over. Pure. */

import { fail } from '#protocol/base';
import { verifyEd25519 } from '#protocol/notes';
import { isTakeoverOf } from '#protocol/publishing';
import { openRoot, parseRoot, type Root, verifyNextRoot } from '#protocol/trust';
import type { Takeover } from '../partner-files.ts';

/**
 * @param next the root in the request
 * @returns the last root of the witness that is replaced. The caller checks whose that is.
 * @throws `not-signed` unless `next` is its takeover, and lacks only the standby's signature
 */
export function rootBeforeTakeover({ roots: [first = '', ...chain] }: Takeover, next: Root): Root {
  // The standby stores them all, so none may be skipped as `openRoots` would.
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
