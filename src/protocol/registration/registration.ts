/**
 * The registration that a client deposits for one recovery method and one generation. Nodes never learn the secret in
 * it.
 *
 *   registration = u16 length | core | n x share
 *   core    = u8 length | "holdfast/v2/registration" | u16 suite | 32 fleet id | place | u32 generation
 *           | flag tombstone | 33 unlock key | bytes owner key (33; a tombstone has none)
 *           | u32 guesses | u32 cooling-off seconds | u32 grace seconds
 *           | u8 kdf | u32 memory KiB | u32 passes | u8 parallelism | bytes salt
 *           | u8 count, count x 33 public share K_i | bytes encrypted secret | bytes kept (kept-keys.ts) | bytes credential
 *   share   = u8 sealing suite | 33 ephemeral key | 152 wrapped key        (AES-KWP of a 138-byte PKCS#8)
 *           | 0 | 32 share hash        (a share that was erased, or that the sender left out)
 *   suite   = 1 aes-cbc | 2 x963       (seal.ts)
 *   share hash = SHA-256( [2 for x963] | ephemeral key | wrapped key )
 *   digest  = SHA-256( u8 length | "holdfast/v1/registration-digest" | 32 SHA-256(core) | n x 32 share hash )
 *   context = SHA-256( u8 length | "holdfast/v1/share" | u16 suite | 32 fleet id | 32 node id | 33 sealing key
 *                      | 33 ephemeral key | 32 slot id | u32 generation | 32 SHA-256(core) )
 *
 * The wrapping key of each share depends on the context. So nobody can move sealed shares into a registration
 * of their own: if any byte of the core changes, no share opens.
 *
 * A *tombstone* is a registration without shares and secret. To delete a registration is to replace it by a
 * tombstone, which members vote for and certify like any other generation, so a deletion cannot race with a
 * registration.
 *
 * `credential` is the passkey, if the registration is of one (passkey-credential.ts), or what contacts.ts
 * or src/client/vault/attachments encrypt. In a tombstone it is empty, or the 32-byte id of the fleet to which
 * the key moved. This tells the operator of the old fleet how many accounts have yet to move.
 */

import { concatBytes, equalBytes, type Id, idToBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type Fleet, type FleetNode, SEALING_SUITES } from '../fleet/fleet.ts';
import {
  bytes,
  choice,
  domainTag,
  type Field,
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
import { SUITE } from '../statements/message.ts';
import { hash } from '../statements/signed.ts';
import { checkKdfParameters } from './kdf.ts';
import { decodeCredential } from './passkey-credential.ts';
import { checkPolicy } from './policy.ts';
import { type SealedShare, WRAPPED_BYTES } from './sealed-share.ts';
import { BOX_BYTES, KEPT_BYTES, SALT_BYTES } from './sizes.ts';
import { checkMethod, isDataSlot, slotAddress, slotId } from './slot.ts';

/** The maximum length of `credential` in the slots that carry data, and in all others. */
const DATA_BYTES_MAX = 5120;
const CREDENTIAL_BYTES_MAX = 2048;

const core = struct({
  suite: u16,
  fleet: id,
  place: slotAddress,
  generation: u32,
  tombstone: flag,
  unlockKey: point,
  ownerKey: bytes(33),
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
  kept: bytes(128),
  credential: bytes(DATA_BYTES_MAX),
});

export type Core = ReturnType<(typeof core)['read']>;

/** A sealed share, or only its hash after the share was dropped. */
export type Share = SealedShare | { readonly hash: Id };

/** A key as the fleet keeps it under one recovery method. `core` has its policy and its public owner key. */
export interface Registration {
  readonly core: Core;
  readonly shares: readonly Share[];
  readonly slot: Id;
  readonly generation: number;
  readonly digest: Id;
  /** The whole registration as it is sent and stored. */
  readonly bytes: Uint8Array;
}

const CORE = domainTag('holdfast/v2/registration');
const DIGEST = domainTag('holdfast/v1/registration-digest');
const CONTEXT = domainTag('holdfast/v1/share');

const shareForm = choice('dropped', ...SEALING_SUITES);

/**
 * The hash covers the sealing suite. Otherwise a coordinator could change the suite of another node's share without
 * changing the digest, and that share would never open. For `aes-cbc` the format adds no byte.
 */
function shareHash(share: Share): Id {
  if ('hash' in share) return share.hash;
  const mark = share.sealing === 'aes-cbc' ? new Uint8Array() : shareForm.write(share.sealing);
  return hash(concatBytes(mark, share.ephemeralKey, share.wrapped));
}

const share: Field<Share> = {
  form: '1 or 2 | 33 | 152, or 0 | 32',
  write: (value) =>
    'hash' in value
      ? concatBytes(shareForm.write('dropped'), id.write(value.hash))
      : concatBytes(shareForm.write(value.sealing), value.ephemeralKey, value.wrapped),
  read: (from) => {
    const form = shareForm.read(from);
    if (form === 'dropped') return { hash: id.read(from) };
    return { sealing: form, ephemeralKey: point.read(from), wrapped: from.take(WRAPPED_BYTES) };
  },
};

const context = struct({
  suite: u16,
  fleet: id,
  node: id,
  sealingKey: point,
  ephemeralKey: point,
  slot: id,
  generation: u32,
  core: id,
});

function checkCredentialLength({ place, credential: { length } }: Omit<Core, 'suite'>): void {
  if (!isDataSlot(place.method) && length > CREDENTIAL_BYTES_MAX)
    fail('too-large', `expected at most ${CREDENTIAL_BYTES_MAX} bytes`, { got: length });
}

export function encodeCore(value: Omit<Core, 'suite'>): Uint8Array {
  checkCredentialLength(value);
  return concatBytes(CORE, core.write({ ...value, suite: SUITE }));
}

/** Computes the 32 bytes that bind a sealed share to its node and to the whole core. */
export function shareContext(
  fleet: Fleet,
  node: FleetNode,
  ephemeralKey: Uint8Array,
  coreBytes: Uint8Array,
): Uint8Array {
  const { place: address, generation } = decodeCore(coreBytes);
  const body = context.write({
    suite: SUITE,
    fleet: fleet.id,
    node: node.id,
    sealingKey: node.sealingKey,
    ephemeralKey,
    slot: slotId(address),
    generation,
    core: hash(coreBytes),
  });
  return idToBytes(hash(concatBytes(CONTEXT, body)));
}

function decodeCore(coreBytes: Uint8Array): Core {
  const from = new Reader(coreBytes);
  const head = from.take(CORE.length);
  if (!CORE.every((byte, i) => byte === head[i])) fail('malformed', 'expected a registration');
  const value = core.read(from);
  checkCredentialLength(value);
  from.end();
  return value;
}

export function encodeRegistration(coreBytes: Uint8Array, shares: readonly Share[]): Uint8Array {
  return concatBytes(u16.write(coreBytes.length), coreBytes, ...shares.map((value) => share.write(value)));
}

/**
 * Parses a registration and checks every field, except that points are on the curve and that the shares open.
 * The token checks these.
 * @throws `malformed`, `too-large`, `wrong-fleet`
 */
export function parseRegistration(encoded: Uint8Array, fleet: Fleet): Registration {
  const from = new Reader(encoded);
  const coreBytes = from.take(u16.read(from));
  const value = decodeCore(coreBytes);
  if (value.suite !== SUITE) fail('malformed', `expected suite ${SUITE}`, { got: value.suite });
  if (value.fleet !== fleet.id) fail('wrong-fleet', 'this registration is for another fleet');
  if (value.generation === 0) fail('malformed', 'generations start at 1');
  const expected = value.tombstone ? 0 : fleet.nodes.length;
  if (value.publicShares.length !== expected)
    fail('malformed', `expected ${expected} public shares`, { got: value.publicShares.length });
  checkMethod(value.place.method);
  checkPolicy(value.place.method.kind, value.policy);
  checkContents(value);
  return withShares(value, coreBytes, from, encoded);
}

/** Reads the shares that follow a core, and computes the digest. @throws `malformed` */
export function withShares(
  value: Core,
  coreBytes: Uint8Array,
  from: Reader,
  encoded: Uint8Array,
): Registration {
  const shares = value.publicShares.map(() => share.read(from));
  from.end();
  const digest = hash(
    concatBytes(DIGEST, id.write(hash(coreBytes)), ...shares.map((s) => id.write(shareHash(s)))),
  );
  return {
    core: value,
    shares,
    slot: slotId(value.place),
    generation: value.generation,
    digest,
    bytes: encoded,
  };
}

function checkContents({ tombstone, place: address, kdf, secret, ownerKey, kept, credential }: Core): void {
  if (!isOwnerKey(ownerKey, tombstone))
    fail('malformed', 'expected an owner key of 33 bytes, and none in a tombstone');
  if (kept.length !== (tombstone ? 0 : KEPT_BYTES))
    fail('malformed', 'the field "kept" has the wrong length', { got: kept.length });
  if (tombstone && credential.length !== 0 && credential.length !== 32)
    fail('malformed', 'expected a fleet id, or nothing', { got: credential.length });
  if (secret.length !== (tombstone ? 0 : BOX_BYTES))
    fail('malformed', 'the encrypted secret has the wrong length', { got: secret.length });
  if (tombstone) return;
  checkKdfParameters(kdf);
  if (kdf.salt.length !== SALT_BYTES)
    fail('malformed', `expected a salt of ${SALT_BYTES} bytes`, { got: kdf.salt.length });
  if (address.method.kind === 'passcode' && kdf.kind === 'none')
    fail('malformed', 'a passcode needs a hardening function');
  if (address.method.kind === 'passkey') decodeCredential(credential);
}

function isOwnerKey(bytes: Uint8Array, tombstone: boolean): boolean {
  return tombstone ? bytes.length === 0 : bytes.length === 33 && (bytes[0] === 2 || bytes[0] === 3);
}

/**
 * Tells whether a rotation made the key of a passcode. Only such a passcode has an attachment.
 * @param registration of a passcode
 * @returns false also for no registration, and for that of another slot
 */
export function isFromRotation(registration: Registration | undefined): boolean {
  const core = registration?.core;
  return core?.place.method.kind === 'passcode' && !core.tombstone && core.credential.length > 0;
}

/** @returns the encoded core, as it was signed and hashed */
export function coreOf(registration: Registration): Uint8Array {
  const from = new Reader(registration.bytes);
  return from.take(u16.read(from));
}

/**
 * Adds the sealed shares that only `other`, a registration with the same digest, has.
 * @returns `registration` itself if there are none
 */
export function addShares(registration: Registration, other: Registration, fleet: Fleet): Registration {
  const shares = registration.shares.map((s, i) => ('hash' in s ? (other.shares[i] ?? s) : s));
  const encoded = encodeRegistration(coreOf(registration), shares);
  return encoded.length === registration.bytes.length ? registration : parseRegistration(encoded, fleet);
}

/** Tells whether one encoded registration has a sealed share that another lacks. @throws `malformed` */
export function hasNewShares(received: Uint8Array, stored: Uint8Array): boolean {
  if (equalBytes(received, stored)) return false;
  const isStored = sealedPositions(stored);
  return sealedPositions(received).some((isSealed, i) => isSealed && !isStored[i]);
}

function sealedPositions(encoded: Uint8Array): readonly boolean[] {
  const from = new Reader(encoded);
  const { publicShares } = decodeCore(from.take(u16.read(from)));
  return publicShares.map(() => !('hash' in share.read(from)));
}

/** Replaces each share by its hash, except the one at index `keep`, if given. The digest stays the same. */
export function dropShares(registration: Registration, fleet: Fleet, keep?: number): Registration {
  const shares = registration.shares.map((s, i) => (i === keep ? s : { hash: shareHash(s) }));
  return parseRegistration(encodeRegistration(coreOf(registration), shares), fleet);
}

/**
 * Tells whether a registration is the tombstone of a plain deletion. Other tombstones name a fleet in
 * `credential`.
 */
export const isRemoval = (registration: Registration | undefined): boolean =>
  registration?.core.tombstone === true && registration.core.credential.length === 0;
