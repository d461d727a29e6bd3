/** A wrapper for secrets, so that nobody prints, logs or serialises one by accident. */
import { fail } from './errors.ts';

const REDACTED = '[secret]';

/**
 * Holds a secret. Printing, logging or serialising it gives `[secret]`; only `reveal` gives the value.
 */
export class Secret<T extends string | Uint8Array> {
  readonly #value: T;

  /**
   * Wraps a secret.
   * @param value the text or the bytes; bytes are not copied
   */
  constructor(value: T) {
    this.#value = value;
  }

  /**
   * Unwraps the secret.
   * @returns the secret itself
   */
  reveal(): T {
    return this.#value;
  }

  /**
   * Hides the secret in a string.
   * @returns the text `[secret]`
   */
  toString(): string {
    return REDACTED;
  }

  /**
   * Hides the secret in JSON.
   * @returns the text `[secret]`
   */
  toJSON(): string {
    return REDACTED;
  }

  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return REDACTED;
  }

  /**
   * @throws `alarm`, because a secret must not become part of a string
   */
  [Symbol.toPrimitive](): never {
    return fail('alarm', 'a secret was used as text');
  }
}
