/**
 * The ids of the slots that the token counts, in a file of the core's own. The token knows a slot only by a keyed
 * tag, so without this nobody could pass on the counters of a slot whose row is lost. The ids are hints: a wrong one
 * changes nothing, and the token's census notices a missing one. So no failure of the file stops a member.
 *
 * Each id is wrapped (RFC 3394) under a key from the token, because a disk must not tell who has an account.
 */
import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject } from 'node:crypto';
import { appendFileSync, readFileSync, statSync, truncateSync } from 'node:fs';
import type { Token } from '#hsm/token';
import { concatBytes, type Id, idFromBytes, idToBytes, utf8 } from '#protocol/base';

const KEY_LABEL = utf8('holdfast/v1/token/slot-index');
const CIPHER = 'id-aes256-wrap';
const DEFAULT_IV = new Uint8Array(8).fill(0xa6);
const ENTRY_BYTES = 40;

type OnError = (error: unknown) => void;

export class SlotIndex {
  readonly #file: string;
  readonly #key: KeyObject;
  readonly #onError: OnError;
  #hasFailed = false;

  /** @param onError called for the first failure only */
  static async open(file: string, tag: Token['tag'], onError: OnError): Promise<SlotIndex> {
    return new SlotIndex(file, createSecretKey(await tag(KEY_LABEL)), onError);
  }

  private constructor(file: string, key: KeyObject, onError: OnError) {
    this.#file = file;
    this.#key = key;
    this.#onError = onError;
  }

  /** The number of entries. An id may occur more than once. */
  get length(): number {
    return Math.floor(this.#size() / ENTRY_BYTES);
  }

  add(slots: readonly Id[]): void {
    const entries = slots.map((slot) =>
      createCipheriv(CIPHER, this.#key, DEFAULT_IV).update(idToBytes(slot)),
    );
    this.#attempt(() => {
      // Remove a partial entry that a full disk or a power cut left, because it would shift all later
      // entries.
      if (this.#size() % ENTRY_BYTES > 0) truncateSync(this.#file, this.length * ENTRY_BYTES);
      appendFileSync(this.#file, concatBytes(...entries), { mode: 0o600 });
    });
  }

  /**
   * Yields the slot ids, newest first, because a rolled-back store loses its newest rows. Skips entries that
   * are damaged or belong to another token.
   */
  *newestFirst(): Generator<Id> {
    const bytes = this.length > 0 ? this.#attempt(() => readFileSync(this.#file)) : undefined;
    if (bytes === undefined) return;
    for (let end = bytes.length - (bytes.length % ENTRY_BYTES); end > 0; end -= ENTRY_BYTES) {
      const entry = bytes.subarray(end - ENTRY_BYTES, end);
      const id = this.#attempt(() => createDecipheriv(CIPHER, this.#key, DEFAULT_IV).update(entry));
      if (id !== undefined) yield idFromBytes(id);
    }
  }

  #size(): number {
    return this.#attempt(() => statSync(this.#file, { throwIfNoEntry: false }))?.size ?? 0;
  }

  #attempt<T>(access: () => T): T | undefined {
    try {
      return access();
    } catch (error) {
      if (!this.#hasFailed) this.#onError(error);
      this.#hasFailed = true;
      return undefined;
    }
  }
}
