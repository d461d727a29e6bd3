/**
 * The storage of a counter bank: data objects with one label, in one session. A bank needs nothing else from a token,
 * except the MAC.
 */
import { concatBytes, equalBytes, type Id, idToBytes, utf8 } from '../../../protocol/base/bytes.ts';
import { findKey } from '../keys.ts';
import { type Handle, HsmError, P11, type Session } from '../pkcs11.ts';
import { NODE_KEYS } from '../roles.ts';
import { KEY_BYTES } from './entry.ts';
import { decodeObject, encodeObject, type Fields, type Kind, type Whole } from './objects.ts';

const LABEL = 'holdfast-counters';
const SLOT = utf8('holdfast/v1/token/slot');

export interface Found {
  readonly handle: Handle;
  /** Undefined if a crash tore the object, or if it is not ours. */
  readonly whole: Whole | undefined;
}

export interface Created {
  readonly handle: Handle;
  readonly seal: Uint8Array;
  readonly value: Uint8Array;
}

/** What a counter bank needs from a token. */
export interface Shelf {
  /** HMAC-SHA256 under the tag secret, 32 bytes. */
  mac(message: Uint8Array): Uint8Array;
  findAll(kind?: Kind): Found[];
  create<K extends Kind>(bank: Uint8Array, kind: K, body: Fields<K>): Created;
  destroy(handle: Handle): void;
  /**
   * Whether the token still has this object. A token may give the handle of a destroyed object to a new one, so the
   * handle alone says nothing.
   */
  holds(object: Created): boolean;
}

/** The key of a slot in a bank: 16 bytes (src/host/token/bank/entry.ts). */
export function slotKey(shelf: Shelf, bank: Uint8Array, slot: Id): Uint8Array {
  return shelf.mac(concatBytes(SLOT, bank, idToBytes(slot))).subarray(0, KEY_BYTES);
}

export class TokenShelf implements Shelf {
  readonly #session: Session;
  readonly #tags: Handle;

  constructor(session: Session) {
    this.#session = session;
    this.#tags = findKey(session, NODE_KEYS.tags);
  }

  mac(message: Uint8Array): Uint8Array {
    return this.#session.sign({ mechanism: P11.CKM_SHA256_HMAC }, this.#tags, message, 32);
  }

  /**
   * Finds the bank's objects of one kind. Without `kind` it finds all, including those that were created only in part.
   */
  findAll(kind?: Kind): Found[] {
    const made = { [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_LABEL]: LABEL };
    const ours = this.#session.find(kind === undefined ? made : { ...made, [P11.CKA_APPLICATION]: applicationOf(kind) });
    const half = kind === undefined ? this.#session.find({ [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_LABEL]: '' }) : [];
    return [
      ...ours.map((handle) => ({ handle, whole: this.#decode(handle) })),
      // If a process is killed while SoftHSM creates an object, an object with a class and nothing else remains.
      ...half.filter((handle) => this.#value(handle).length === 0).map((handle) => ({ handle, whole: undefined })),
    ];
  }

  create<K extends Kind>(bank: Uint8Array, kind: K, body: Fields<K>): Created {
    const { value, seal } = encodeObject((message) => this.mac(message), bank, kind, body);
    const handle = this.#session.create({
      [P11.CKA_CLASS]: P11.CKO_DATA,
      [P11.CKA_TOKEN]: true,
      [P11.CKA_PRIVATE]: true,
      [P11.CKA_LABEL]: LABEL,
      [P11.CKA_APPLICATION]: applicationOf(kind),
      [P11.CKA_VALUE]: value,
    });
    return { handle, seal, value };
  }

  destroy(handle: Handle): void {
    this.#session.destroy(handle);
  }

  holds({ handle, value }: Created): boolean {
    try {
      return equalBytes(this.#session.read(handle, P11.CKA_VALUE), value);
    } catch (error) {
      if (error instanceof HsmError && error.returned === P11.CKR_OBJECT_HANDLE_INVALID) return false;
      throw error;
    }
  }

  #decode(handle: Handle): Whole | undefined {
    return decodeObject((message) => this.mac(message), this.#value(handle));
  }

  #value(handle: Handle): Uint8Array {
    try {
      return this.#session.read(handle, P11.CKA_VALUE);
    } catch (error) {
      // A torn file gives these errors for one attribute although the token works. If the token is broken, the next
      // call fails too.
      const torn = [P11.CKR_OBJECT_HANDLE_INVALID, P11.CKR_ATTRIBUTE_TYPE_INVALID, P11.CKR_ATTRIBUTE_VALUE_INVALID, P11.CKR_GENERAL_ERROR];
      if (error instanceof HsmError && torn.includes(error.returned)) return new Uint8Array();
      throw error;
    }
  }
}

const applicationOf = (kind: Kind): string => `holdfast ${kind}`;
