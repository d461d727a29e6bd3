/** Reads the fields of a firmware's structure in turn. Unlike the TPM's, its integers are little-endian. */
import { fail } from '#protocol/base';

/** Each method throws `malformed` if it would read past the end. */
export class UefiReader {
  #rest: Buffer;

  constructor(bytes: Buffer) {
    this.#rest = bytes;
  }

  get rest(): Buffer {
    return this.#rest;
  }

  bytes(length: number): Buffer {
    if (length < 0 || length > this.#rest.length) fail('malformed', 'the event log is truncated or damaged');
    const field = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return field;
  }

  uint8(): number {
    return this.bytes(1).readUInt8();
  }

  uint16(): number {
    return this.bytes(2).readUInt16LE();
  }

  uint32(): number {
    return this.bytes(4).readUInt32LE();
  }

  /** Reads a length. Values that would lose precision as a number are far too large, so they are refused anyway. */
  uint64(): number {
    return Number(this.bytes(8).readBigUInt64LE());
  }
}
