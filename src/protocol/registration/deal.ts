/**
 * Splits the OPRF key of a registration into shares ("deals" it). Every registration has its own key. The client
 * makes it, shares it among the nodes of one fleet, and forgets it. This takes two steps. First `deal` makes the
 * shares, because the registration needs the public shares and the unlock key. Then `sealAll` seals each share,
 * bound to the hash of everything else in the registration.
 */
import { toHex } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import type { Secret } from '../base/secret.ts';
import type { SealingSuite } from '../fleet/fleet.ts';
import { decodePoint, type Point } from '../oprf/point.ts';
import { randomSecretScalar } from '../oprf/scalar.ts';
import { type Sharing, split } from '../oprf/sharing.ts';
import { type Sealing, sealShare } from './seal.ts';
import type { SealedShare } from './sealed-share.ts';

export interface DealtKey extends Sharing {
  /**
   * The OPRF key, 32 bytes. The client needs it for the registration's own OPRF output, and to keep it under
   * the backup key (kept-keys.ts). It must not be in clear anywhere else.
   */
  readonly key: Secret<Uint8Array>;
  /** Share i is for sealing key i. */
  readonly sealingKeys: readonly Point[];
}

/**
 * @param t how many shares determine the key
 * @param sealingKeys in the order of the fleet's nodes, 33 bytes each
 * @param key the OPRF key to deal again, 32 bytes; by default a new one
 * @throws `malformed` unless 1 <= t <= n <= 7 and the sealing keys are n different points
 */
export function deal(
  t: number,
  sealingKeys: readonly Uint8Array[],
  random: Random,
  key: Secret<Uint8Array> = randomSecretScalar(random),
): DealtKey {
  // If two nodes had the same sealing key, they would count as one node with two shares.
  const different = new Set(sealingKeys.map(toHex));
  if (different.size !== sealingKeys.length)
    fail('malformed', 'two nodes have the same sealing key', { n: sealingKeys.length });
  return { key, sealingKeys: sealingKeys.map(decodePoint), ...split(key, t, sealingKeys.length, random) };
}

/**
 * Seals one share for each node, in the order of the nodes.
 * @param suiteOf returns the sealing suite of a node's token (by position, from 0)
 * @param contextOf returns the 32-byte context for a node (by position, from 0) and an ephemeral key (33
 * bytes)
 * @param onKey receives each share's key-encryption key, in the order of the nodes
 */
export function sealAll(
  dealt: DealtKey,
  suiteOf: (position: number) => SealingSuite,
  contextOf: (position: number, ephemeralKey: Uint8Array) => Uint8Array,
  random: Random,
  onKey?: Sealing['onKey'],
): SealedShare[] {
  return dealt.sealingKeys.map((sealingKey, position) => {
    const share = dealt.shares[position] as Secret<Uint8Array>;
    const context = (ephemeralKey: Uint8Array) => contextOf(position, ephemeralKey);
    return sealShare({ share, sealingKey, suite: suiteOf(position), context, random, onKey });
  });
}
