/** TPM quotes of appliances, and the changes that hosts in TPM custody accept only after a waiting time. */

export {
  BOOT_EVENTS_MAX,
  firmwareChange,
  firmwareDigests,
  host,
  proposedChange,
  type Restored,
  spareChange,
  tokenKind,
} from '../fleet/entry-fields.ts';
export type { Quote } from '../fleet/quote-format.ts';
export {
  type Change,
  type CustodyPolicy,
  changeId,
  changeIdsIn,
  changesOf,
  type FirmwareChange,
  headPrefix,
  IMAGE_SOURCES,
  imageEvidence,
  isNextPolicy,
  type Proposal,
  policyDigest,
  proposalsSchema,
  type SpareChange,
  withSuccessor,
} from '../trust/changes.ts';
export {
  extended,
  type Firmware,
  firmwareId,
  isStandardBoot,
  programsIn,
  standardBoot,
} from '../trust/firmware.ts';
export {
  type Attested,
  BOOT_PCR,
  type Booted,
  FIRMWARE_PCRS,
  type HeldToken,
  heldToken,
  IMAGE_PCRS,
  IMAGE_PROGRAMS,
  isSignedByHost,
  type LoginSettings,
  NONCES_MAX,
  parseQuote,
  readPcrs,
  STATEMENT_TYPE,
  type Statement,
  verifyHost,
  verifyQuote,
} from '../trust/quote.ts';
export {
  pcrSelection,
  SHA256_DIGEST_SIZE,
  TPM_ALG_SHA256,
  TpmReader,
  tpm2b,
  uint16,
  uint32,
} from '../trust/tpm-structures.ts';
