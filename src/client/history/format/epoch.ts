/**
 * Derives a history's keys and object ids from one backup key (docs/spec/history.md). An epoch is the period
 * in which one backup key is current.
 */
import { expand, extract } from '@noble/hashes/hkdf.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { Secret, systemRandom, toHex, utf8 } from '#protocol/base';
import { u32 } from '#protocol/fields';

const ID = /^[0-9a-f]{16}-[0-9a-f]{8}-[0-9a-f]{24}-[0-9a-f]{16}$/;
export const ID_LENGTH = 67;

export const isObjectId = (text: string): boolean => ID.test(text);
export const keyIdOf = (id: string): string => id.slice(0, 16);
export const sequenceOf = (id: string): number => Number.parseInt(id.slice(17, 25), 16);

/** The sequence number of a record that stops old releases. No snapshot has it. */
export const STOP_SEQUENCE = 0;
export const isStopRecord = (id: string): boolean => sequenceOf(id) === STOP_SEQUENCE;

export const firstRandomByteOf = (id: string): number => Number.parseInt(id.slice(26, 28), 16);

/** Returns a digest that identifies a set of ids. */
export const digestOfIds = (ids: readonly string[]): string => toHex(sha256(utf8([...ids].sort().join(''))));

export class Epoch {
  readonly secret: Secret<Uint8Array>;
  readonly keyId: string;
  readonly hashKey: Secret<Uint8Array>;

  constructor(secret: Secret<Uint8Array>) {
    this.secret = secret;
    this.keyId = toHex(this.#derive('key id', 8));
    this.hashKey = new Secret(this.#derive('hash', 32));
  }

  static of(backupKey: Secret<Uint8Array>): Epoch {
    return new Epoch(new Secret(extract(sha256, backupKey.reveal(), utf8('holdfast history 1'))));
  }

  /**
   * Derives the key of one object. It depends on the name, so that one object cannot be substituted for
   * another.
   */
  objectKey(name: string): Secret<Uint8Array> {
    return new Secret(this.#derive(`object ${name}`, 32));
  }

  /** @param firstByte replaces the first byte of the random part */
  newId(sequence: number, firstByte?: number): string {
    const random = systemRandom(12);
    if (firstByte !== undefined) random[0] = firstByte;
    return this.#signed(`${this.keyId}-${toHex(u32.write(sequence))}-${toHex(random)}`);
  }

  /**
   * Tells whether an id was made with this key. (Attack: the storage invents a snapshot with the highest
   * sequence number.)
   */
  hasMade(id: string): boolean {
    return id === this.#signed(id.slice(0, id.lastIndexOf('-')));
  }

  /**
   * Returns the name of the floor: the marker which says that a prune has removed the snapshots before this
   * one.
   */
  floorAt(id: string): string {
    return `${id}.${toHex(this.#derive(`floor ${id}`, 16))}`;
  }

  /** Returns the name of the tombstone: the marker which says that this snapshot was removed on purpose. */
  tombstoneOf(id: string): string {
    return `${id}.${toHex(this.#derive(`tombstone ${id}`, 16))}`;
  }

  /** Returns the tag that ends the name of an object in `keys/`. */
  accountTag(stem: string): string {
    return toHex(this.#derive(`account ${stem}`, 16));
  }

  /** The name of the marker that shows devices with an earlier key that this key exists. */
  get keyMarker(): string {
    return `${this.#zeroId}.key`;
  }

  /** The name of the marker that shows other devices that the person has turned this key's backups off. */
  get offMarker(): string {
    return `${this.#zeroId}.off`;
  }

  get #zeroId(): string {
    return this.#signed(`${this.keyId}-${'0'.repeat(8)}-${'0'.repeat(24)}`);
  }

  #signed(stem: string): string {
    return `${stem}-${toHex(this.#derive(`id ${stem}`, 8))}`;
  }

  #derive(info: string, length: number): Uint8Array {
    return expand(sha256, this.secret.reveal(), utf8(info), length);
  }
}

/** The epochs that a device can open, from the current one to the oldest. */
export class Keyring {
  readonly current: Epoch;
  readonly epochs: readonly Epoch[];

  constructor(current: Epoch, earlier: readonly Epoch[]) {
    this.current = current;
    this.epochs = [...new Map([current, ...earlier].map((epoch) => [epoch.keyId, epoch])).values()];
  }

  epochOf(id: string): Epoch | undefined {
    return this.epochs[this.#age(id)];
  }

  isCurrent(id: string): boolean {
    return id.startsWith(this.current.keyId);
  }

  isAuthentic(id: string): boolean {
    return this.epochOf(id)?.hasMade(id) === true;
  }

  /** Compares two ids in the total order of snapshots: by epoch, then sequence number, then random part. */
  isBefore(id: string, other: string): boolean {
    return keyIdOf(id) === keyIdOf(other) ? id < other : this.#age(id) > this.#age(other);
  }

  newestFirst(ids: Iterable<string>): string[] {
    return [...new Set(ids)].sort((epoch, other) => (this.isBefore(epoch, other) ? 1 : -1));
  }

  #age(id: string): number {
    return this.epochs.findIndex(({ keyId }) => id.startsWith(keyId));
  }
}
