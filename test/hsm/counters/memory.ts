/**
 * Objects in memory. The power can fail before any write, and leaves nothing, a torn object or the whole one.
 * A new object gets the handle of a destroyed one, as PKCS#11 allows.
 */
import { createHmac } from 'node:crypto';
import { decodeObject, type Kind } from '../../../src/hsm/counters/objects.ts';
import { type Found, type Stored, TokenStorage } from '../../../src/hsm/counters/token-objects.ts';
import { type Handle, HsmError, P11 } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { equalBytes } from '../../../src/protocol/base/bytes.ts';

export class Interrupted extends Error {}

export class MemoryStorage extends TokenStorage {
  readonly objects = new Map<string, { kind: Kind; value: Uint8Array }>();
  /** How many more writes there are before the power fails. */
  fuse = Number.POSITIVE_INFINITY;
  /** How much of an object exists if the power fails while it is made, from 0 to 1. */
  torn = 0;
  #free: string[] = [];
  #next = 0;

  mac(message: Uint8Array): Uint8Array {
    return new Uint8Array(createHmac('sha256', 'tag secret').update(message).digest());
  }

  findAll(kind?: Kind): Found[] {
    return [...this.objects]
      .filter(([, object]) => kind === undefined || object.kind === kind)
      .map(([name, { value }]) => ({
        handle: Buffer.from(name),
        value,
        verified: decodeObject((message) => this.mac(message), value),
      }));
  }

  store(kind: Kind, value: Uint8Array): Handle {
    const name = this.#free.pop() ?? `${this.#next++}`;
    if (this.#cut()) {
      if (this.torn > 0)
        this.objects.set(name, { kind, value: value.slice(0, Math.round(this.torn * value.length)) });
      throw new Interrupted();
    }
    this.objects.set(name, { kind, value });
    return Buffer.from(name);
  }

  destroy(handle: Handle): void {
    if (this.#cut()) throw new Interrupted();
    if (!this.objects.delete(handle.toString()))
      throw new HsmError('C_DestroyObject', { code: P11.CKR_OBJECT_HANDLE_INVALID });
    this.#free.push(handle.toString());
  }

  holds({ handle, value }: Stored): boolean {
    const held = this.objects.get(handle.toString());
    return held !== undefined && equalBytes(held.value, value);
  }

  copy(): MemoryStorage {
    const copy = new MemoryStorage();
    for (const [name, object] of this.objects) copy.objects.set(name, object);
    [copy.#free, copy.#next] = [[...this.#free], this.#next];
    return copy;
  }

  #cut(): boolean {
    this.fuse -= 1;
    return this.fuse < 0;
  }
}
