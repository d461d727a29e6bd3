/** Quotes of appliances. */

export { host, tokenKind } from '../fleet/entry-fields.ts';
export type { Quote } from '../fleet/quote-format.ts';
export * from '../trust/quote.ts';
export {
  pcrSelection,
  SHA256_DIGEST_SIZE,
  TPM_ALG_SHA256,
  TpmReader,
  tpm2b,
  uint16,
  uint32,
} from '../trust/tpm-structures.ts';
