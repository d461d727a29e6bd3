/**
 * Cryptography that nobody in the simulation can break, because nobody there can reach its secrets. A
 * signature is a hash over a secret that only its owner's closure has. An answer of the fleet is a hash that
 * only the token with the share can make. It is cheap and deterministic, and the machines cannot tell the
 * difference.
 */
import { hash as sha256 } from 'node:crypto';
import { type Id, toHex, utf8 } from '../../src/protocol/base/bytes.ts';
import type { Fleet } from '../../src/protocol/fleet/fleet.ts';
import type { Answer, OpenResult } from '../../src/protocol/quorum/client/effects.ts';
import type { Policy } from '../../src/protocol/registration/policy.ts';
import {
  encodeCore,
  encodeRegistration,
  parseRegistration,
  type Registration,
} from '../../src/protocol/registration/registration.ts';
import type { SlotAddress } from '../../src/protocol/registration/slot.ts';
import { keyId, type Sign, type Verify } from '../../src/protocol/statements/signed.ts';

const digestOf = (...parts: (Uint8Array | string)[]): Buffer =>
  sha256(
    'sha256',
    Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part))),
    'buffer',
  );
const point = (...parts: (Uint8Array | string)[]): Uint8Array => Uint8Array.of(2, ...digestOf(...parts));

export interface SigningKey {
  /** 33 bytes. */
  readonly publicKey: Uint8Array;
  readonly id: Id;
  readonly sign: Sign;
}

export class Keys {
  readonly #secrets = new Map<string, Buffer>();
  /** The letters of the simulation are neither copied nor changed, so the same objects come again. */
  readonly #verified = new WeakMap<
    Uint8Array,
    { readonly publicKey: Uint8Array; readonly bytes: Uint8Array }
  >();

  make(label: string): SigningKey {
    const publicKey = point('public', label);
    const secret = digestOf('private', label);
    this.#secrets.set(toHex(publicKey), secret);
    return { publicKey, id: keyId(publicKey), sign: (bytes) => signature(secret, bytes) };
  }

  readonly verify: Verify = (publicKey, bytes, given) => {
    const known = this.#verified.get(given);
    if (known?.bytes === bytes && known.publicKey === publicKey) return true;
    const secret = this.#secrets.get(toHex(publicKey));
    if (secret === undefined || !signature(secret, bytes).equals(given)) return false;
    this.#verified.set(given, { publicKey, bytes });
    return true;
  };
}

function signature(secret: Buffer, bytes: Uint8Array): Buffer {
  const tag = digestOf(secret, bytes);
  return Buffer.concat([tag, tag]);
}

/** The secrets of one registration. Among the persons, only its dealer knows them. */
export interface Deal {
  /** For the event log: 'owner 2'. */
  readonly name: string;
  readonly by: string;
  readonly device: string;
  readonly registration: Registration;
  readonly passcode: string;
  readonly secret: Uint8Array;
  readonly unlock: SigningKey;
  /** Derived from the backup key, so it is the same in all deals of one person. */
  readonly owner: SigningKey;
  readonly seed: string;
  readonly tombstone: boolean;
  /** Whether the owner of the registration that it replaces approved it. */
  readonly authorised: boolean;
}

export interface DealOrder {
  readonly by: string;
  readonly device: string;
  readonly place: SlotAddress;
  readonly generation: number;
  readonly passcode: string;
  readonly tombstone: boolean;
  readonly policy: Policy;
  readonly authorised: boolean;
  /** Of a passkey. */
  readonly credential?: Uint8Array;
}

export class Vault {
  readonly #fleet: Fleet;
  readonly #keys: Keys;
  readonly #deals = new Map<Id, Deal>();
  readonly #shares = new Map<string, Id>();
  readonly #passcodes = new Map<string, string>();

  constructor(fleet: Fleet, keys: Keys) {
    this.#fleet = fleet;
    this.#keys = keys;
  }

  deal({
    by,
    device,
    place,
    generation,
    passcode,
    tombstone,
    policy,
    authorised,
    credential,
  }: DealOrder): Deal {
    const name = `${by}'s ${this.#deals.size + 1}`;
    const seed = `deal ${name}`;
    const unlock = this.#keys.make(`unlock ${seed}`);
    const owner = this.#keys.make(`owner ${by}`);
    const { nodes } = this.#fleet;
    const core = encodeCore({
      fleet: this.#fleet.id,
      place,
      generation,
      tombstone,
      unlockKey: unlock.publicKey,
      ownerKey: tombstone ? utf8('') : owner.publicKey,
      policy,
      kdf: {
        kind: tombstone || place.method.kind !== 'passcode' ? 'none' : 'argon2id',
        memoryKiB: 65_536,
        passes: 3,
        parallelism: 1,
        salt: digestOf(seed).subarray(0, 16),
      },
      publicShares: tombstone ? [] : nodes.map((_, i) => point('share', seed, String(i))),
      secret: tombstone ? utf8('') : new Uint8Array(80),
      kept: tombstone ? utf8('') : new Uint8Array(96),
      credential: credential ?? utf8(''),
    });
    const wrapped = (i: number) =>
      Buffer.concat(Array(5).fill(digestOf('wrapped', seed, String(i)))).subarray(0, 152);
    const ephemeralKey = (i: number) => point('ephemeral', seed, String(i));
    const shares = tombstone
      ? []
      : nodes.map((_, i) => ({
          sealing: 'aes-cbc' as const,
          ephemeralKey: ephemeralKey(i),
          wrapped: wrapped(i),
        }));
    const registration = parseRegistration(encodeRegistration(core, shares), this.#fleet);
    const secret = digestOf('secret', seed);
    const made = {
      name,
      by,
      device,
      registration,
      passcode,
      secret,
      unlock,
      owner,
      seed,
      tombstone,
      authorised,
    };
    this.#deals.set(registration.digest, made);
    for (const [i, sealed] of shares.entries())
      this.#shares.set(`${i} ${toHex(sealed.ephemeralKey)}`, registration.digest);
    return made;
  }

  dealOf(digest: Id): Deal | undefined {
    return this.#deals.get(digest);
  }

  nameOf(digest: Id): string {
    return this.#deals.get(digest)?.name ?? `unknown ${digest.slice(0, 8)}`;
  }

  /** In a token: the digest of the registration whose share opens at this position. */
  shareOf(ephemeralKey: Uint8Array, position: number): Id | undefined {
    return this.#shares.get(`${position} ${toHex(ephemeralKey)}`);
  }

  /** In a token: the element times the share. */
  evaluate(digest: Id, position: number, element: Uint8Array): Uint8Array {
    return point('answer', this.#deals.get(digest)?.seed ?? '', String(position), element);
  }

  blind(passcode: string, blind: Uint8Array): Uint8Array {
    const element = point('element', passcode, blind);
    this.#passcodes.set(toHex(element), passcode);
    return element;
  }

  passcodeOf(element: Uint8Array): string | undefined {
    return this.#passcodes.get(toHex(element));
  }

  /** As src/protocol/device/open-secret.ts does: each answer proves itself, and t right ones open the secret. */
  open(registration: Registration, element: Uint8Array, answers: readonly Answer[]): OpenResult {
    const deal = this.#deals.get(registration.digest);
    const right = (one: Answer) =>
      toHex(one.evaluated) === toHex(this.evaluate(registration.digest, one.index - 1, element));
    const liars = answers.filter((one) => !right(one)).map((one) => one.index);
    const sure = answers.length - liars.length >= this.#fleet.threshold;
    const knows = deal !== undefined && this.passcodeOf(element) === deal.passcode;
    if (!sure || !knows) return { sure, liars };
    return { opened: { sign: deal.unlock.sign, secret: deal.secret, owner: deal.owner }, sure, liars };
  }
}
