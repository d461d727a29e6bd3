/**
 * The constants and structures of the TPM 2.0 Library, part 2, that both appliances and verifiers use. They have the
 * specification's names. All integers are big-endian.
 */
import { concatBytes } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';

export const TPM_GENERATED_VALUE = 0xff544347;
export const TPM_ST_ATTEST_QUOTE = 0x8018;
export const TPM_ALG_SHA256 = 0x000b;
export const SHA256_DIGEST_SIZE = 32;
/** The bytes of a bitmap for the 24 PCRs of a PC. */
const PCR_SELECT_MIN = 3;

export const uint16 = (value: number): Uint8Array => Uint8Array.of(value >>> 8, value);
export const uint32 = (value: number): Uint8Array => concatBytes(uint16(value >>> 16), uint16(value));

/** A sized buffer, such as TPM2B_DIGEST. */
export const tpm2b = (buffer: Uint8Array): Uint8Array => concatBytes(uint16(buffer.length), buffer);

/** TPML_PCR_SELECTION with one TPMS_PCR_SELECTION, for the SHA-256 bank. */
export function pcrSelection(pcrs: readonly number[]): Uint8Array {
  const count = 1;
  const bits = pcrs.reduce((all, pcr) => all | (1 << pcr), 0);
  const pcrSelect = Uint8Array.from({ length: PCR_SELECT_MIN }, (_, octet) => bits >> (8 * octet));
  return concatBytes(uint32(count), uint16(TPM_ALG_SHA256), Uint8Array.of(PCR_SELECT_MIN), pcrSelect);
}

/** Reads the fields of a structure in turn. Each method throws `malformed` at the end of the bytes. */
export class TpmReader {
  #rest: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#rest = bytes;
  }

  get rest(): Uint8Array {
    return this.#rest;
  }

  bytes(length: number): Uint8Array {
    if (length > this.#rest.length) fail('malformed', 'a structure of the TPM ends too early');
    const field = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return field;
  }

  uint8(): number {
    return this.bytes(1)[0] as number;
  }

  uint16(): number {
    return this.uint8() * 0x100 + this.uint8();
  }

  uint32(): number {
    return this.uint16() * 0x1_0000 + this.uint16();
  }

  uint64(): bigint {
    return (BigInt(this.uint32()) << 32n) + BigInt(this.uint32());
  }

  tpm2b(): Uint8Array {
    return this.bytes(this.uint16());
  }
}

export interface TpmsAttest {
  readonly magic: number;
  readonly type: number;
  readonly qualifiedSigner: Uint8Array;
  readonly extraData: Uint8Array;
  readonly clockInfo: { clock: bigint; resetCount: number; restartCount: number; safe: number };
  readonly firmwareVersion: bigint;
  /** TPMU_ATTEST, unparsed. */
  readonly attested: Uint8Array;
}

/** Parses TPMS_ATTEST. @throws `malformed` */
export function parseAttest(bytes: Uint8Array): TpmsAttest {
  const read = new TpmReader(bytes);
  return {
    magic: read.uint32(),
    type: read.uint16(),
    qualifiedSigner: read.tpm2b(),
    extraData: read.tpm2b(),
    clockInfo: {
      clock: read.uint64(),
      resetCount: read.uint32(),
      restartCount: read.uint32(),
      safe: read.uint8(),
    },
    firmwareVersion: read.uint64(),
    attested: read.rest,
  };
}

/** TPMS_QUOTE_INFO. */
export const quoteInfo = (pcrs: readonly number[], pcrDigest: Uint8Array): Uint8Array =>
  concatBytes(pcrSelection(pcrs), tpm2b(pcrDigest));
