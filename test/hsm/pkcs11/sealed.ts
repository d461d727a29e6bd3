/** A share that opens in a token, as a client seals it. */
import type { Token } from '../../../src/hsm/pkcs11/token.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import type { SealingSuite } from '../../../src/protocol/fleet/fleet.ts';
import * as curve from '../../../src/protocol/oprf/point.ts';
import { encodeScalar } from '../../../src/protocol/oprf/scalar.ts';
import { sealShare } from '../../../src/protocol/registration/seal.ts';

export const CONTEXT = new Uint8Array(32).fill(7);

export function sealFor(
  { sealingKey }: Pick<Token, 'sealingKey'>,
  scalar: bigint,
  suite: SealingSuite = 'aes-cbc',
) {
  const share = new Secret(encodeScalar(scalar));
  const sealed = sealShare({
    share,
    sealingKey: curve.decodePoint(sealingKey),
    suite,
    context: () => CONTEXT,
    random: systemRandom,
  });
  return { sealed, publicShare: curve.encodePoint(curve.multiply(curve.GENERATOR, scalar)) };
}
