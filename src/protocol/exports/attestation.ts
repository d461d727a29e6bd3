/** Quotes of appliances, and the changes that wait for hosts in TPM custody. */

export { host, proposedChange, spareChange, tokenKind } from '../fleet/entry-fields.ts';
export type { Quote } from '../fleet/quote-format.ts';
export {
  type Change,
  type CustodyPolicy,
  changeId,
  changeIdsIn,
  changesOf,
  checkChanges,
  checkPolicies,
  describeChange,
  headPrefix,
  IMAGE_SOURCES,
  imageEvidence,
  isNextPolicy,
  isPolicyOf,
  type Proposal,
  policyDigest,
  proposalsSchema,
  type SpareChange,
} from '../trust/changes.ts';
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
