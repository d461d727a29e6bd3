/**
 * The names and policy digests of an appliance's objects in the TPM, computed as the TPM does. Constants and
 * structures have their names from the TPM 2.0 Library, part 2, and commands from part 3. Pure.
 */
import { createHash } from 'node:crypto';
import {
  pcrSelection,
  SHA256_DIGEST_SIZE,
  TPM_ALG_SHA256,
  TpmReader,
  tpm2b,
  uint16,
  uint32,
} from '#protocol/attestation';
import { equalBytes, fail } from '#protocol/base';

const TPM_ALG_NULL = 0x0010;
const TPM_ALG_ECDSA = 0x0018;
const TPM_ALG_ECC = 0x0023;
const TPM_ECC_NIST_P256 = 0x0003;
const TPM_CC_POLICY_NV = 0x0149;
const TPM_CC_POLICY_PCR = 0x017f;
const TPM_EO_UNSIGNED_LE = 0x0009;

const TPMA_OBJECT = {
  fixedTpm: 1 << 1,
  fixedParent: 1 << 4,
  sensitiveDataOrigin: 1 << 5,
  userWithAuth: 1 << 6,
  noDa: 1 << 10,
  restricted: 1 << 16,
  sign: 1 << 18,
} as const;

const TPMA_NV = {
  authWrite: 1 << 2,
  /** TPM_NT_COUNTER, in the field TPM_NT. */
  counter: 1 << 4,
  authRead: 1 << 18,
  noDa: 1 << 25,
  written: 1 << 29,
} as const;

const P256_BYTES = 32;
const NO_AUTH_POLICY = tpm2b(new Uint8Array());

/** A PCR after a reset, and the digest of a new policy session. */
export const ZERO_DIGEST = Buffer.alloc(SHA256_DIGEST_SIZE);

export const sha256 = (...parts: readonly Uint8Array[]): Buffer =>
  createHash('sha256').update(Buffer.concat(parts)).digest();

export function uint64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(value);
  return bytes;
}

/** Computes an object's Name: the hash algorithm and the digest of the public area. So it covers all attributes. */
const nameOf = (...publicArea: readonly Uint8Array[]): Buffer =>
  Buffer.concat([uint16(TPM_ALG_SHA256), sha256(...publicArea)]);

/** The NV index of each seal's counter. */
export const COUNTERS = { secrets: 0x01484600, anchor: 0x01484601 } as const;
export type Counter = keyof typeof COUNTERS;
export const COUNTER_BYTES = 8;

/** Computes a counter's Name from its TPMS_NV_PUBLIC. */
export const counterName = (counter: Counter): Buffer =>
  nameOf(
    uint32(COUNTERS[counter]),
    uint16(TPM_ALG_SHA256), // nameAlg
    uint32(TPMA_NV.counter | TPMA_NV.authRead | TPMA_NV.authWrite | TPMA_NV.noDa | TPMA_NV.written),
    NO_AUTH_POLICY,
    uint16(COUNTER_BYTES), // dataSize
  );

/** TPMT_PUBLIC without `unique`. Such a key cannot leave its TPM, and signs no quote that the TPM did not make. */
const ATTESTATION_KEY_TEMPLATE = Buffer.concat([
  uint16(TPM_ALG_ECC), // type
  uint16(TPM_ALG_SHA256), // nameAlg
  uint32(
    TPMA_OBJECT.fixedTpm |
      TPMA_OBJECT.fixedParent |
      TPMA_OBJECT.sensitiveDataOrigin |
      TPMA_OBJECT.userWithAuth |
      TPMA_OBJECT.noDa |
      TPMA_OBJECT.restricted |
      TPMA_OBJECT.sign,
  ),
  NO_AUTH_POLICY,
  uint16(TPM_ALG_NULL), // symmetric
  uint16(TPM_ALG_ECDSA), // scheme
  uint16(TPM_ALG_SHA256), // its hashAlg
  uint16(TPM_ECC_NIST_P256), // curveID
  uint16(TPM_ALG_NULL), // kdf
]);

/**
 * Computes an attestation key's Name. A TPM activates a credential for it only if its key has the template's
 * attributes.
 * @param point x || y
 */
export function attestationKeyName(point: Uint8Array): Buffer {
  const x = point.subarray(0, P256_BYTES);
  const y = point.subarray(P256_BYTES);
  return nameOf(ATTESTATION_KEY_TEMPLATE, tpm2b(x), tpm2b(y));
}

/** Parses the TPM2B_PUBLIC of an attestation key. @returns x || y */
export function parseAttestationKey(bytes: Uint8Array): Buffer {
  const publicArea = new TpmReader(bytes).tpm2b();
  return eccParametersAfter(ATTESTATION_KEY_TEMPLATE, publicArea);
}

/** Parses TPMT_SIGNATURE. @returns r || s */
export function parseSignature(bytes: Uint8Array): Buffer {
  return eccParametersAfter(Buffer.concat([uint16(TPM_ALG_ECDSA), uint16(TPM_ALG_SHA256)]), bytes);
}

/** Reads two TPM2B_ECC_PARAMETER. It pads them, because a TPM may leave out leading zeros. */
function eccParametersAfter(head: Uint8Array, bytes: Uint8Array): Buffer {
  const read = new TpmReader(bytes);
  if (!equalBytes(read.bytes(head.length), head))
    fail('malformed', 'the TPM answered with another kind of key');
  const parameters = [read.tpm2b(), read.tpm2b()];
  return Buffer.concat(
    parameters.flatMap((parameter) => [Buffer.alloc(P256_BYTES - parameter.length), parameter]),
  );
}

/** The policy digest after TPM2_PolicyPCR in a new session. */
export function policyPcr(pcrs: readonly number[], values: Uint8Array): Buffer {
  return sha256(ZERO_DIGEST, uint32(TPM_CC_POLICY_PCR), pcrSelection(pcrs), sha256(values));
}

/** The policy digest after a TPM2_PolicyNV that holds while the counter is at most `limit`. */
export function policyCounter(policyDigest: Uint8Array, limit: bigint): Buffer {
  const offset = 0;
  const args = sha256(uint64(limit), uint16(offset), uint16(TPM_EO_UNSIGNED_LE));
  return sha256(policyDigest, uint32(TPM_CC_POLICY_NV), args, counterName('secrets'));
}

const RSA_2048_BYTES = 256;

/** Tells which kind of endorsement key an output file of tpm2_makecredential is for. */
export function algorithmOfCredential(file: Uint8Array): 'rsa' | 'ecc' {
  const read = new TpmReader(file);
  read.uint32(); // the file's magic
  read.uint32(); // its version
  read.tpm2b(); // TPM2B_ID_OBJECT
  const encryptedSecret = read.tpm2b();
  return encryptedSecret.length === RSA_2048_BYTES ? 'rsa' : 'ecc';
}
