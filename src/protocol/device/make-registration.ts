/**
 * Makes registrations and tombstones. Only a deposit or a deletion needs this, so pages load it when they
 * make one.
 */
import { equalBytes, type Id, idToBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import type { Fleet, FleetNode } from '../fleet/fleet.ts';
import type { Spares } from '../fleet/spares.ts';
import { blind, evaluate, finalize } from '../oprf/oprf.ts';
import { decodePoint } from '../oprf/point.ts';
import type { NewRegistration } from '../quorum/client/effects.ts';
import { type DealtKey, deal, sealAll } from '../registration/deal.ts';
import { copyForSpares } from '../registration/depositor-copies.ts';
import { harden } from '../registration/hardening.ts';
import type { KdfParameters } from '../registration/kdf.ts';
import { openKept, sealKept } from '../registration/kept-keys.ts';
import type { Policy } from '../registration/policy.ts';
import {
  type Core,
  encodeCore,
  encodeRegistration,
  parseRegistration,
  type Registration,
  shareContext,
} from '../registration/registration.ts';
import { sealSecret } from '../registration/secretbox.ts';
import { SALT_BYTES } from '../registration/sizes.ts';
import { type SlotAddress, slotId } from '../registration/slot.ts';
import { publicKeyOf, signWithUnlock } from '../registration/unlock.ts';
import { type Sign, tryVerify } from '../statements/signed.ts';
import { type ClientCrypto, type Input, ownerOf, signerOf } from './open-secret.ts';

export interface Deposit {
  /** The backup key, 32 bytes. */
  readonly secret: Secret<Uint8Array>;
  readonly input: Input;
  readonly policy: Policy;
  readonly kdf: KdfParameters;
  /** A passkey's credential, or the encrypted data that the slot carries (registration.ts). */
  readonly credential?: Uint8Array;
  /** 16 bytes; by default random. */
  readonly salt?: Uint8Array;
  /** By default the owner key that is derived from `secret`. */
  readonly ownerKey?: Uint8Array;
}

/** Creates a registration that protects the secret with the OPRF input, such as a passcode. */
export async function dealRegistration(
  fleet: Fleet,
  place: SlotAddress,
  generation: number,
  deposit: Deposit,
  tools: ClientCrypto,
  spares: Spares = new Map(),
): Promise<NewRegistration> {
  const { random } = tools;
  const dealt = deal(
    fleet.threshold,
    fleet.nodes.map((node) => node.sealingKey),
    random,
  );
  // The client holds the whole OPRF key here, so it can compute the output without the fleet.
  const { blind: blinding, element } = blind(deposit.input, random);
  const output = finalize(deposit.input, blinding, evaluate(dealt.key, element));
  const salt = deposit.salt ?? random(SALT_BYTES);
  const keys = await harden(output, salt, deposit.kdf, tools.argon2id);
  const owner = ownerOf(deposit.secret);
  const secret = sealSecret(keys, deposit.secret);
  const unlockKey = keys.unlock.publicKey;
  const keptFor = { slot: slotId(place), unlockKey, salt, secret };
  const core = encodeCore({
    fleet: fleet.id,
    place,
    generation,
    tombstone: false,
    unlockKey,
    ownerKey: deposit.ownerKey ?? owner.publicKey,
    policy: deposit.policy,
    kdf: { ...flatten(deposit.kdf), salt },
    publicShares: dealt.publicShares,
    secret,
    kept: sealKept(deposit.secret, keptFor, { oprfKey: dealt.key, unlock: keys.unlock.scalar }, random),
    credential: deposit.credential ?? new Uint8Array(),
  });
  return { ...sealShares(fleet, spares, dealt, core, signerOf(keys), random), owner };
}

/**
 * Splits the OPRF key of an existing registration into shares again, for another fleet or with new shares for
 * this one. The passcode stays the same, and is not needed.
 * @param backupKey 32 bytes; decrypts the OPRF key and the unlock key that are stored in the registration
 * @throws `not-allowed` if the registration was not made with this backup key
 */
export function dealAgain(
  fleet: Fleet,
  place: SlotAddress,
  generation: number,
  { core: old, slot }: Registration,
  backupKey: Secret<Uint8Array>,
  { random }: ClientCrypto,
  spares: Spares = new Map(),
): NewRegistration {
  const { unlockKey, secret, kdf } = old;
  const keptFor = { slot, unlockKey, salt: kdf.salt, secret };
  const kept = openKept(backupKey, keptFor, old.kept);
  if (kept === undefined || !equalBytes(publicKeyOf(kept.unlock), unlockKey))
    return fail('not-allowed', 'this registration was not made with this backup key: bring the passcode');
  const owner = ownerOf(backupKey);
  const sealingKeys = fleet.nodes.map((node) => node.sealingKey);
  const dealt = deal(fleet.threshold, sealingKeys, random, kept.oprfKey);
  const { publicShares } = dealt;
  const core = encodeCore({
    ...old,
    fleet: fleet.id,
    place,
    generation,
    ownerKey: owner.publicKey,
    publicShares,
    // Encrypted again, because `kept` is bound to its slot, and a passkey may move to another slot.
    kept: sealKept(backupKey, { ...keptFor, slot: slotId(place) }, kept, random),
  });
  const sign: Sign = (bytes) => signWithUnlock(kept.unlock, bytes);
  return { ...sealShares(fleet, spares, dealt, core, sign, random), owner };
}

/**
 * The nodes, each with the sealing key of its current HSM token. A successor's key that is no valid point is
 * ignored, because otherwise one lying node could make every deposit fail.
 */
function nodesInForce({ nodes }: Fleet, spares: Spares): readonly FleetNode[] {
  return nodes.map((node) => {
    const spare = spares.get(node.id);
    if (spare === undefined || spare.incarnation === 0 || !isPoint(spare.sealingKey)) return node;
    return { ...node, sealingKey: spare.sealingKey, sealing: spare.sealing };
  });
}

const isPoint = (bytes: Uint8Array): boolean => tryVerify(() => decodePoint(bytes)) !== undefined;

/** Seals one share to each node of the fleet, and copies it for the node's spare. */
function sealShares(
  fleet: Fleet,
  spares: Spares,
  dealt: DealtKey,
  core: Uint8Array,
  sign: Sign,
  random: Random,
): NewRegistration {
  const nodes = nodesInForce(fleet, spares);
  const nodeAt = (position: number) => nodes[position] ?? fail('alarm', 'a share for no node');
  const suiteOf = (position: number) => nodeAt(position).sealing ?? 'aes-cbc';
  const contextOf = (position: number, ephemeralKey: Uint8Array) =>
    shareContext(fleet, nodeAt(position), ephemeralKey, core);
  const usable = new Map([...spares].filter(([, spare]) => isPoint(spare.spareSealingKey)));
  const keys: Secret<Uint8Array>[] = [];
  const onKey = usable.size === 0 ? undefined : (key: Secret<Uint8Array>) => void keys.push(key);
  const sealingKeys = nodes.map((node) => decodePoint(node.sealingKey));
  const registration = encodeRegistration(
    core,
    sealAll({ ...dealt, sealingKeys }, suiteOf, contextOf, random, onKey),
  );
  if (usable.size === 0) return { registration, sign };
  const copies = [copyForSpares(fleet, usable, parseRegistration(registration, fleet), keys, sign, random)];
  for (const key of keys) key.reveal().fill(0);
  return { registration, sign, copies };
}

/**
 * Makes a tombstone, which deletes a registration. Nobody keeps its unlock key.
 * @param movedTo the fleet to which the key moved
 */
export function dealTombstone(
  fleet: Fleet,
  place: SlotAddress,
  generation: number,
  policy: Policy,
  { random }: ClientCrypto,
  movedTo?: Id,
): NewRegistration {
  const scalar = new Secret(random(32));
  const core = encodeCore({
    fleet: fleet.id,
    place,
    generation,
    tombstone: true,
    unlockKey: publicKeyOf(scalar),
    ownerKey: new Uint8Array(),
    policy,
    kdf: { ...flatten({ kind: 'none' }), salt: new Uint8Array() },
    publicShares: [],
    secret: new Uint8Array(),
    kept: new Uint8Array(),
    credential: movedTo === undefined ? new Uint8Array() : idToBytes(movedTo),
  });
  return { registration: encodeRegistration(core, []), sign: (bytes) => signWithUnlock(scalar, bytes) };
}

function flatten(kdf: KdfParameters): Omit<Core['kdf'], 'salt'> {
  return kdf.kind === 'none' ? { kind: 'none', memoryKiB: 0, passes: 0, parallelism: 0 } : kdf;
}
