/**
 * A device's side of the protocol: the state machines that deposit and recover, and the cryptography that
 * they need.
 */

export { pendingSchema, unversionedPendingSchema } from '../codec/pending-operations.ts';
export { dealAgain, dealRegistration, dealTombstone } from '../device/make-registration.ts';
export {
  blindInput,
  type ClientCrypto,
  type Input,
  isInputOf,
  openRegistration,
  ownerFrom,
  ownerOf,
  tryElement,
} from '../device/open-secret.ts';
export { homeOf } from '../fleet/home.ts';
export { type Announced, cancel, type Objected, type Objector } from '../quorum/client/cancel.ts';
export {
  failAsReported,
  failInDoubt,
  InDoubt,
  RefusedInput,
  refuseInput,
  TooEarly,
} from '../quorum/client/change-errors.ts';
export {
  type Authority,
  type Deposited,
  deposit,
  fetchNextGeneration,
  type Permission,
  signActivation,
} from '../quorum/client/deposit.ts';
export type {
  Call,
  CallResult,
  Client,
  ClientEffect,
  ClientMachine,
  Conflict,
  Feed,
  NewRegistration,
  Owner,
  PendingDeposit,
  PendingOperations,
  Reconciled,
  SlotVersion,
  UnreportedOwner,
} from '../quorum/client/effects.ts';
export { type AccountEvents, fetchEvents, type SeenEvent } from '../quorum/client/events.ts';
export { fetchGuessDelay } from '../quorum/client/guess-delay.ts';
export {
  type Comparison,
  compareWithKept,
  completeKept,
  hasFurtherCopies,
  type KeptRecord,
} from '../quorum/client/kept-record.ts';
export { medianTimeMs } from '../quorum/client/median-time.ts';
export { type MissingNodes, missingForLock } from '../quorum/client/missing-nodes.ts';
export { fetchHasOwner, fetchOwners } from '../quorum/client/owners.ts';
export { fetchNonces, type RecoveredByPasskey, recoverWithAssertion } from '../quorum/client/passkey.ts';
export { fetchPoll, type PollReport } from '../quorum/client/poll.ts';
export { guessesLeft, type Recovered, recover } from '../quorum/client/recover.ts';
export {
  failWithCause,
  mostCommonCause,
  REQUEST_LIFETIME_SECONDS,
  type Refusals,
} from '../quorum/client/refusals.ts';
export { pushActivation, pushConfirmation, sendActivation } from '../quorum/client/resend.ts';
export { confirmRestore, isSameRestore, type Restore, readRestored } from '../quorum/client/restored.ts';
export { hasOpenVote, isSettled } from '../quorum/client/settled.ts';
export { versionOf } from '../quorum/client/slot-version.ts';
export {
  credibleMax,
  type FromSnapshot,
  fetchQuorumStatus,
  fetchStatus,
  isAtMost,
  isHidden,
  requireShown,
  type SlotStatus,
  type Status,
} from '../quorum/client/status.ts';
export type { ChangeKind } from '../quorum/record.ts';
export { openAttachment, sealAttachment } from '../registration/attachment.ts';
export {
  type ContactList,
  checkContacts,
  combineContacts,
  contactKeyOf,
  dealToContacts,
  openContactList,
} from '../registration/contacts.ts';
export { type Argon2id, HARDENED_BYTES, harden, portableArgon2id } from '../registration/hardening.ts';
export { openKept } from '../registration/kept-keys.ts';
export { ownerScalar } from '../registration/owner-key.ts';
export { isSignedByPasskey, readPasskeyKey } from '../registration/passkey-signature.ts';
export { decodePrintedKey, encodePrintedKey, PRINTED_KEY_SYMBOLS } from '../registration/printed-key.ts';
export {
  canonicalCode,
  findCodes,
  generateRecoveryCode,
  readRecoveryCode,
} from '../registration/recovery-code.ts';
export { openSecret, sealSecret } from '../registration/secretbox.ts';
export { SALT_BYTES } from '../registration/sizes.ts';
export { answerWithShare, unsealShare } from '../registration/software-token.ts';
export { isVersion1 } from '../v1/format.ts';
