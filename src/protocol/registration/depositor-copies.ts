/**
 * Makes the depositor's share copies for all spare tokens (copy.ts). The depositor knows each key-encryption
 * key, so it can do this even for a site that is down.
 */
import { aeskwp } from '@noble/ciphers/aes.js';
import type { Random } from '../base/ports.ts';
import type { Secret } from '../base/secret.ts';
import type { Fleet } from '../fleet/fleet.ts';
import type { Spares } from '../fleet/spares.ts';
import { decodePoint, encodePoint, GENERATOR, multiply, xCoordinate } from '../oprf/point.ts';
import { decodeScalar, multiplyScalars, randomScalar } from '../oprf/scalar.ts';
import { keyId, type Sign, type Signed, signMessage } from '../statements/signed.ts';
import { copyScalar } from './copy.ts';
import type { Registration } from './registration.ts';

/**
 * @param keys the key-encryption key of each share, in the order of the nodes
 * @param sign with the registration's unlock key
 * @returns an unlock/copies statement
 */
export function copyForSpares(
  fleet: Fleet,
  spares: Spares,
  { slot, generation, digest, core }: Registration,
  keys: readonly Secret<Uint8Array>[],
  sign: Sign,
  random: Random,
): Signed {
  const ephemeral = randomScalar(random);
  const from = encodePoint(multiply(GENERATOR, ephemeral));
  const copies = fleet.nodes.flatMap(({ id: node }, position) => {
    const spare = spares.get(node);
    const key = keys[position];
    if (spare === undefined || key === undefined) return [];
    const to = spare.spareSealingKey;
    const h = decodeScalar(copyScalar({ node, to, from, digest }));
    const transport = xCoordinate(multiply(decodePoint(to), multiplyScalars(h, ephemeral)));
    const wrapped = aeskwp(transport).encrypt(key.reveal());
    transport.fill(0);
    return [{ node, recipient: spare.incarnation + 1, to, wrapped }];
  });
  const head = { fleet: fleet.id, signer: keyId(core.unlockKey), slot, generation, digest };
  return signMessage('unlock/copies', { ...head, from, copies }, sign);
}
