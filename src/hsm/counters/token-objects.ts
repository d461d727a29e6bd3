/**
 * The storage of a counter store: objects with one label, in one session. A store needs nothing else from a token,
 * except the MAC. The PKCS#11 module is not trusted: search results are only candidates, only an object's
 * authenticated value identifies it, and a write counts only after it is read back.
 *
 * - A search may ignore attributes, repeat objects or miss one. So the store searches twice.
 * - A read that fails is tried three times. Then the store refuses to count, and destroys nothing, because the
 *   object may hold the last guess.
 * - If a destroyed object returns, the proof shows that it is superseded, and the store destroys it again.
 * - After an invalid handle or an unknown return code, the node opens new sessions and proves the counters.
 *   Only the owner object of another process shows that the token was taken.
 */
import { equalBytes, fail } from '#protocol/base';
import { type Handle, HsmError, P11, type Session, type Template } from '../pkcs11/binding/pkcs11.ts';
import { findKey } from '../pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../pkcs11/keys/roles.ts';
import type { SoftHsmFolder } from '../pkcs11/softhsm/softhsm-folder.ts';
import { formatOf, isOurLabel, type ObjectFormat } from './object-format.ts';
import { decodeObject, encodeObject, type Fields, type Kind, type VerifiedObject } from './objects.ts';

/**
 * How often an object is read before it counts as torn or unreadable. Devices fail single calls at random.
 */
const READS = 3;

export interface Stored {
  readonly handle: Handle;
  readonly value: Uint8Array;
}

export interface Found extends Stored {
  /** Undefined if a crash tore the object, or if it could not be read. */
  readonly verified: VerifiedObject | undefined;
  /** Why it could not be read. Then `value` is empty, and the object may hold anything. */
  readonly unreadable?: HsmError;
}

export interface Created extends Stored {
  readonly seal: Uint8Array;
}

/** The token operations that a counter store needs. */
export abstract class TokenStorage {
  /** HMAC-SHA256 under the tag secret, 32 bytes. */
  abstract mac(message: Uint8Array): Uint8Array;
  /** @param kind a filter that saves reads. Some modules ignore it, so the result may include other kinds. */
  abstract findAll(kind?: Kind): Found[];
  /** Returns once the token has this sealed value. */
  abstract store(kind: Kind, value: Uint8Array): Handle;
  abstract destroy(handle: Handle): void;
  /**
   * Whether the token still has this object. A token may give the handle of a destroyed object to a new one,
   * so the handle alone says nothing.
   */
  abstract holds(object: Stored): boolean;

  seal<K extends Kind>(storeId: Uint8Array, kind: K, body: Fields<K>): Omit<Created, 'handle'> {
    return encodeObject((message) => this.mac(message), storeId, kind, body);
  }

  create<K extends Kind>(storeId: Uint8Array, kind: K, body: Fields<K>): Created {
    const sealed = this.seal(storeId, kind, body);
    return { ...sealed, handle: this.store(kind, sealed.value) };
  }

  /**
   * Destroys an object that is proven to be superseded, if its handle still leads to it. A failure costs only
   * space: the next start tries again.
   */
  discard(object: Stored): void {
    try {
      if (this.holds(object)) this.destroy(object.handle);
    } catch (error) {
      if (!(error instanceof HsmError)) throw error;
    }
  }
}

export const verifiedIn = (found: readonly Found[]): VerifiedObject[] =>
  found.flatMap(({ verified }) => verified ?? []);

export interface StorageOptions {
  /** The format of the counter objects. By default, the format of those that the token already has. */
  readonly format?: ObjectFormat;
  /** For SoftHSM: checks that each write has reached the token's files. */
  readonly folder?: SoftHsmFolder | undefined;
}

export class Pkcs11Storage extends TokenStorage {
  readonly format: ObjectFormat;
  readonly #session: Session;
  readonly #tags: Handle;
  readonly #folder: SoftHsmFolder | undefined;

  constructor(session: Session, { format, folder }: StorageOptions = {}) {
    super();
    this.#session = session;
    this.#tags = findKey(session, NODE_KEYS.tags);
    this.format = format ?? formatOf(session);
    this.#folder = folder;
  }

  mac(message: Uint8Array): Uint8Array {
    return this.#session.sign({ mechanism: P11.CKM_SHA256_HMAC }, this.#tags, message, 32);
  }

  /** Finds the counter objects. Without `kind` it also finds those that were created only in part. */
  findAll(kind?: Kind): Found[] {
    const ours = this.#search(this.format.search(kind)).flatMap((handle) => this.#examine(handle) ?? []);
    return kind === undefined && this.format.name === 'data' ? [...ours, ...this.#incomplete()] : ours;
  }

  store(kind: Kind, value: Uint8Array): Handle {
    const create = () => this.format.create(this.#session, kind, value, true);
    const handle =
      this.#folder?.write(value.length, create, (made) => this.discard({ handle: made, value })) ?? create();
    if (!this.holds({ handle, value }))
      fail('token-unavailable', 'the token reported a write as done, and does not have it', { kind });
    return handle;
  }

  destroy(handle: Handle): void {
    this.#session.destroy(handle);
  }

  holds({ handle, value, unreadable }: Stored & Partial<Found>): boolean {
    try {
      // Only a node that heals discards an unreadable object, and only one that is certainly a counter
      // object.
      if (unreadable !== undefined) return isOurLabel(this.#session.read(handle, P11.CKA_LABEL));
      return equalBytes(this.#session.read(handle, this.format.attribute, value.length), value);
    } catch (error) {
      if (error instanceof HsmError && error.returned === P11.CKR_OBJECT_HANDLE_INVALID) return false;
      throw error;
    }
  }

  /**
   * Searches twice. SoftHSM leaves out a file that it fails to open, and an HSM cluster answers from only one
   * member. The completeness check (pages/proof.ts) cannot detect that the newest object is missing.
   */
  #search(template: Template): Handle[] {
    const handles = [...this.#session.find(template), ...this.#session.find(template)];
    return [...new Map(handles.map((handle) => [handle.toHex(), handle])).values()];
  }

  /** @returns undefined if the object is not one of Holdfast's counter objects */
  #examine(handle: Handle): Found | undefined {
    let found = this.#load(handle);
    for (let reads = 1; reads < READS && found.verified === undefined; reads += 1)
      found = this.#load(handle, found);
    if (found.verified !== undefined) return found;
    const label = this.#read(handle, P11.CKA_LABEL);
    if (label instanceof HsmError) return { ...found, unreadable: label };
    return isOurLabel(label) ? found : undefined;
  }

  /**
   * Reads and verifies an object.
   * @param before the result of the previous read. An object counts as torn only if no read of it fails
   */
  #load(handle: Handle, before?: Found): Found {
    const value = this.#read(handle, this.format.attribute);
    if (value instanceof HsmError)
      return { handle, value: new Uint8Array(), verified: undefined, unreadable: value };
    const verified = decodeObject((message) => this.mac(message), value);
    return verified === undefined && before?.unreadable !== undefined ? before : { handle, value, verified };
  }

  /**
   * Finds the objects that have a class and nothing else. They remain if a process is killed while SoftHSM
   * creates an object.
   */
  #incomplete(): Found[] {
    const isEmpty = (handle: Handle, type: number) => {
      const value = this.#read(handle, type);
      return !(value instanceof HsmError) && value.length === 0;
    };
    return this.#session
      .find({ [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_LABEL]: '' })
      .filter((handle) => isEmpty(handle, P11.CKA_LABEL) && isEmpty(handle, P11.CKA_VALUE))
      .map((handle) => ({ handle, value: new Uint8Array(), verified: undefined }));
  }

  #read(handle: Handle, type: number): Uint8Array | HsmError {
    try {
      return this.#session.read(handle, type);
    } catch (error) {
      if (error instanceof HsmError) return error;
      throw error;
    }
  }
}
