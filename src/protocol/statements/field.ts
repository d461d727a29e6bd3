/**
 * The field types of signed messages and registrations. Every value has exactly one encoding. So two
 * different byte strings never mean the same, and a parsed value encodes to the bytes that were signed.
 *
 *   u8, u16, u32, u64   unsigned, big-endian, fixed width
 *   flag                one byte, 0 or 1
 *   id                  32 bytes
 *   point               33 bytes, compressed SEC 1 (callers check that it is on the curve)
 *   bytes(max)          u16 length, then that many bytes, at most max
 *   text(max)           as bytes(max), UTF-8
 *   list(f)             u8 count, then each
 */
import { concatBytes, fromUtf8, type Id, idAt, idToBytes, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';

export interface Field<T> {
  /** The layout in words, for docs/spec/formats.md. */
  readonly form: string;
  /** @throws `malformed` if the value does not fit */
  write(value: T): Uint8Array;
  read(from: Reader): T;
}

/** Reads bytes from the front. `take` throws `malformed` if too few are left. */
export class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    // View a Buffer as a plain Uint8Array. A Buffer's `slice` does not copy, so values would change with the
    // memory that they were read from.
    this.#bytes =
      bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  take(length: number): Uint8Array {
    return this.#bytes.slice(this.#skip(length), this.#at);
  }

  id(): Id {
    return idAt(this.#bytes, this.#skip(32));
  }

  /** Reads an unsigned big-endian integer of at most six bytes. */
  integer(width: number): number {
    let sum = 0;
    for (let at = this.#skip(width); at < this.#at; at += 1) sum = sum * 256 + (this.#bytes[at] as number);
    return sum;
  }

  /** @returns where these bytes begin */
  #skip(length: number): number {
    const at = this.#at;
    if (at + length > this.#bytes.length)
      fail('malformed', `the message ends early: ${length} more bytes expected`, { at });
    this.#at += length;
    return at;
  }

  get done(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Refuses bytes after the last field, because a less strict parser could give them a meaning. */
  end(): void {
    if (!this.done)
      fail('malformed', 'bytes after the end of the message', { extra: this.#bytes.length - this.#at });
  }
}

function unsigned(width: number): Field<number> {
  const limit = 256 ** width;
  return {
    form: `u${width * 8}`,
    write(value) {
      if (!Number.isSafeInteger(value) || value < 0 || value >= limit)
        fail('malformed', `expected an integer below ${limit}`);
      const out = new Uint8Array(width);
      for (let at = width - 1, rest = value; at >= 0; at -= 1, rest = Math.floor(rest / 256))
        out[at] = rest % 256;
      return out;
    },
    read: (from) => from.integer(width),
  };
}

export const u8 = unsigned(1);
export const u16 = unsigned(2);
export const u32 = unsigned(4);

export const u64: Field<bigint> = {
  form: 'u64',
  write(value) {
    if (value < 0n || value >= 1n << 64n) fail('malformed', 'expected an integer below 2^64');
    return concatBytes(u32.write(Number(value >> 32n)), u32.write(Number(value & 0xffff_ffffn)));
  },
  read: (from) => (BigInt(u32.read(from)) << 32n) | BigInt(u32.read(from)),
};

export const flag: Field<boolean> = {
  form: 'flag',
  write: (value) => u8.write(value ? 1 : 0),
  read(from) {
    const byte = u8.read(from);
    return byte > 1 ? fail('malformed', 'expected 0 or 1', { got: byte }) : byte === 1;
  },
};

export const id: Field<Id> = { form: '32', write: idToBytes, read: (from) => from.id() };

function fixed(length: number): Field<Uint8Array> {
  return {
    form: `${length}`,
    write: (value) =>
      value.length === length ? value : fail('malformed', `expected ${length} bytes`, { got: value.length }),
    read: (from) => from.take(length),
  };
}

export const point = fixed(33);
export const nonce = fixed(32);
/** An AES key of 32 bytes, wrapped with AES-KWP. */
export const wrappedKey = fixed(40);

export function bytes(maxLength: number): Field<Uint8Array> {
  const check = (length: number) => {
    if (length > maxLength) fail('too-large', `expected at most ${maxLength} bytes`, { got: length });
  };
  return {
    form: `bytes(${maxLength})`,
    write(value) {
      check(value.length);
      return concatBytes(u16.write(value.length), value);
    },
    read(from) {
      const length = u16.read(from);
      check(length);
      return from.take(length);
    },
  };
}

export function text(maxLength: number): Field<string> {
  const inner = bytes(maxLength);
  return {
    form: `text(${maxLength})`,
    write: (value) => inner.write(utf8(value)),
    read: (from) => fromUtf8(inner.read(from)),
  };
}

export function list<T>(item: Field<T>): Field<readonly T[]> {
  return {
    form: `list of ${item.form.includes(' | ') ? `(${item.form.replaceAll(' | ', ', ')})` : item.form}`,
    write: (values) => concatBytes(u8.write(values.length), ...values.map((value) => item.write(value))),
    read: (from) => Array.from({ length: u8.read(from) }, () => item.read(from)),
  };
}

/** One of the given words, encoded as its index (u8, from 0). Never reorder a list that is in use. */
export function choice<const W extends string>(...words: readonly W[]): Field<W> {
  return {
    form: `one of ${words.join(', ')}`,
    write: (word) => u8.write(words.indexOf(word)),
    read(from) {
      const at = u8.read(from);
      return words[at] ?? fail('malformed', `expected one of ${words.length} values`, { got: at });
    },
  };
}

type Shape = Readonly<Record<string, Field<never> | Field<unknown>>>;
export type ValuesOf<S> = { readonly [K in keyof S]: S[K] extends Field<infer T> ? T : never };

/** A sequence of fields, in the order of the shape's properties. */
export function struct<S extends Shape>(shape: S): Field<ValuesOf<S>> {
  const entries = Object.entries(shape) as [keyof S & string, Field<unknown>][];
  return {
    form: entries.map(([name, { form }]) => `${form} ${name}`).join(' | '),
    write: (value) => concatBytes(...entries.map(([name, field]) => field.write(value[name]))),
    read(from) {
      const value: Record<string, unknown> = {};
      for (const [name, field] of entries) value[name] = field.read(from);
      return value as ValuesOf<S>;
    },
  };
}

/**
 * Returns the prefix that keeps the hashes and signatures of one purpose apart from all others: u8 length |
 * name.
 */
export function domainTag(name: string): Uint8Array {
  return concatBytes(u8.write(name.length), utf8(name));
}

/** @throws `malformed` unless `bytes` is exactly one encoding of the field */
export function decode<T>(field: Field<T>, bytes: Uint8Array): T {
  const from = new Reader(bytes);
  const value = field.read(from);
  from.end();
  return value;
}
