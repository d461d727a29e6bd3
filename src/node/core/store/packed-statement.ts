/**
 * A remembered statement as its row holds it. No statement begins with a zero byte, so rows of earlier
 * releases read as before.
 *
 *   64 signature | statement                                 from a first token
 *   64 signature | 0 | u8 links | links x 97 | statement     from a successor
 */
import { concatBytes } from '#protocol/base';
import { incarnationOf, LINK_BYTES, type Signed } from '#protocol/statements';

const SIGNATURE_BYTES = 64;

export function packStatement({ bytes, signature, chain }: Signed): Uint8Array {
  const links = chain === undefined ? [] : [Uint8Array.of(0, incarnationOf({ chain })), chain];
  return concatBytes(signature, ...links, bytes);
}

export function unpackStatement(packed: Uint8Array): Signed {
  const signature = packed.subarray(0, SIGNATURE_BYTES);
  const rest = packed.subarray(SIGNATURE_BYTES);
  if (rest[0] !== 0) return { bytes: rest, signature };
  const end = 2 + (rest[1] ?? 0) * LINK_BYTES;
  return { bytes: rest.subarray(end), signature, chain: rest.subarray(2, end) };
}
