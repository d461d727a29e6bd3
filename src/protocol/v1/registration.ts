/**
 * The registration of format version 1. It is today's (registration/registration.ts) with another
 * tag, and without the fields `ownerKey` and `kept`. Shares, digest, votes and activation are the same.
 */
import { concatBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Fleet } from '../fleet/fleet.ts';
import {
  type Core,
  encodeRegistration,
  type Registration,
  withShares,
} from '../registration/registration.ts';
import { slotAddress } from '../registration/slot.ts';
import {
  bytes,
  choice,
  decode,
  flag,
  id,
  list,
  point,
  Reader,
  struct,
  u8,
  u16,
  u32,
} from '../statements/field.ts';
import { CORE_TAG } from './format.ts';

const core = struct({
  suite: u16,
  fleet: id,
  place: slotAddress,
  generation: u32,
  tombstone: flag,
  unlockKey: point,
  policy: struct({ guesses: u32, coolingOffSeconds: u32, graceSeconds: u32 }),
  kdf: struct({
    kind: choice('none', 'argon2id'),
    memoryKiB: u32,
    passes: u32,
    parallelism: u8,
    salt: bytes(32),
  }),
  publicShares: list(point),
  secret: bytes(128),
  credential: bytes(1024),
});

const EMPTY = new Uint8Array();

/**
 * Parses a version 1 registration. It checks no bounds, because the nodes did so before they voted, and the caller
 * verifies their votes.
 * @returns a registration whose owner key is empty
 * @throws `malformed`, `wrong-fleet`
 */
export function parseRegistration(encoded: Uint8Array, fleet: Fleet): Registration {
  const from = new Reader(encoded);
  const coreBytes = from.take(u16.read(from));
  const value = decode(core, coreBytes.subarray(CORE_TAG.length));
  if (value.fleet !== fleet.id) fail('wrong-fleet', 'this registration is for another fleet');
  return withShares({ ...value, ownerKey: EMPTY, kept: EMPTY }, coreBytes, from, encoded);
}

/** Encodes the registration that deletes `old`. */
export function encodeTombstone(old: Core, generation: number): Uint8Array {
  const kdf = { kind: 'none', memoryKiB: 0, passes: 0, parallelism: 0, salt: EMPTY } as const;
  const value = core.write({
    ...old,
    generation,
    tombstone: true,
    kdf,
    publicShares: [],
    secret: EMPTY,
    credential: EMPTY,
  });
  return encodeRegistration(concatBytes(CORE_TAG, value), []);
}
