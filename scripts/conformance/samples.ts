/**
 * Samples that the vectors share: a fleet of five, one account, and deterministic randomness. Nothing here is
 * secret.
 */
import { p256 } from '@noble/curves/nist.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { utf8 } from '../../src/protocol/base/bytes.ts';
import type { Random } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { type Fleet, makeFleet } from '../../src/protocol/fleet/fleet.ts';
import {
  accountId,
  PASSCODE,
  RECOVERY_CODE,
  type SlotAddress,
} from '../../src/protocol/registration/slot.ts';
import { publicKeyOf, signWithUnlock } from '../../src/protocol/registration/unlock.ts';
import { keyId } from '../../src/protocol/statements/signed.ts';

/** Returns bytes that are derived from a name. */
export function bytesOf(name: string, length = 32): Uint8Array {
  const blocks = Array.from({ length: Math.ceil(length / 32) }, (_, i) =>
    sha256(utf8(`conformance ${name} ${i}`)),
  );
  return Uint8Array.from(blocks.flatMap((block) => [...block])).subarray(0, length);
}

/** Returns a random source that records its output. */
export function recordedRandom(name: string): { readonly random: Random; readonly given: Uint8Array[] } {
  const given: Uint8Array[] = [];
  const random: Random = (length) => {
    const bytes = bytesOf(`${name} ${given.length}`, length);
    given.push(bytes);
    return bytes;
  };
  return { random, given };
}

export function keyPair(name: string) {
  const scalar = new Secret(bytesOf(name));
  p256.Point.Fn.fromBytes(scalar.reveal());
  const publicKey = publicKeyOf(scalar);
  return {
    scalar,
    publicKey,
    id: keyId(publicKey),
    sign: (bytes: Uint8Array) => signWithUnlock(scalar, bytes),
  };
}

export const NAMESPACE = 'vault.example';
export const IDENTITIES = [1, 2, 3, 4, 5].map((i) => keyPair(`identity ${i}`));
const KEYS = IDENTITIES.map(({ publicKey }, i) => ({
  identityKey: publicKey,
  sealingKey: keyPair(`sealing ${i + 1}`).publicKey,
}));
export const FLEET: Fleet = makeFleet(NAMESPACE, 3, 3, KEYS);

/** The fleet as the cases give it. Node i has the share with x coordinate i, from 1. */
export const FLEET_GIVEN = { namespace: NAMESPACE, quorum: 3, threshold: 3, nodes: KEYS };

export const ISSUER = 'https://accounts.example';
export const SUBJECT = 'alice';
export const ACCOUNT = accountId(NAMESPACE, ISSUER, SUBJECT);
export const PLACE: SlotAddress = { tenant: 'example', account: ACCOUNT, method: PASSCODE };
export const CODE_PLACE: SlotAddress = { ...PLACE, method: RECOVERY_CODE };
export const CLIENT_KEY = keyPair('client key');
export const BACKUP_KEY = new Secret(bytesOf('backup key'));

/** The vectors use the names of the specification. */
export const placeGiven = ({ tenant, account, method }: SlotAddress) => ({ tenant, account, way: method });
