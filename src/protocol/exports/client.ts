/** A device's side of the protocol: secrets, dealing shares, and the machines that deposit and recover. */

export { homeOf } from '../fleet/home.ts';
export { blind, evaluate, finalize, reblind } from '../oprf/oprf.ts';
export { combineElements, type PartialEvaluation } from '../oprf/sharing.ts';
export { verifiedStatements } from '../quorum/client/calls.ts';
export { type Announced, cancel, type Objected, type Objector } from '../quorum/client/cancel.ts';
export { type Authority, type Deposited, deposit, type Permission } from '../quorum/client/deposit.ts';
export {
  type Answer,
  type Call,
  type CallResult,
  type Client,
  type ClientEffect,
  type ClientMachine,
  type Feed,
  type Memo,
  type NewRegistration,
  type Opened,
  type OpenResult,
  type Owner,
  type PendingDeposit,
  perform,
  type UnreportedOwner,
} from '../quorum/client/effects.ts';
export { type AccountEvents, fetchEvents, medianTimeMs, type SeenEvent } from '../quorum/client/events.ts';
export { fetchGuessDelay } from '../quorum/client/guess-delay.ts';
export { type MissingNodes, missingForLock } from '../quorum/client/missing-nodes.ts';
export { fetchHasOwner, fetchOwners } from '../quorum/client/owners.ts';
export { fetchNonces, type RecoveredByPasskey, recoverWithAssertion } from '../quorum/client/passkey.ts';
export { guessesLeft, type Recovered, recover } from '../quorum/client/recover.ts';
export {
  explainRefusals,
  failWithCause,
  mostCommonCause,
  REQUEST_LIFETIME_SECONDS,
  type Refusals,
} from '../quorum/client/refusals.ts';
export { pushActivation, pushConfirmation, sendActivation } from '../quorum/client/resend.ts';
export { hasOpenVote, isSettled } from '../quorum/client/settled.ts';
export {
  credibleMax,
  fetchStatus,
  isAtMost,
  isHidden,
  nextNumber,
  requireShown,
  type SlotStatus,
  type Status,
} from '../quorum/client/status.ts';
export {
  type AppSecrets,
  mergeAppSecrets,
  openAppSecrets,
  sealAppSecrets,
} from '../registration/app-secrets.ts';
export { canonicalPasscode } from '../registration/canonical-passcode.ts';
export {
  type ContactList,
  checkContacts,
  combineContacts,
  contactKeyOf,
  dealToContacts,
  openContactList,
} from '../registration/contacts.ts';
export { type DealtKey, deal, sealAll } from '../registration/deal.ts';
export { copyForSpares } from '../registration/depositor-copies.ts';
export {
  type Argon2id,
  HARDENED_BYTES,
  harden,
  portableArgon2id,
  type WayInKeys,
} from '../registration/hardening.ts';
export { openKept, sealKept } from '../registration/kept-keys.ts';
export {
  distinctKeys,
  EARLIER_KEYS_MAX,
  isSuccessorOf,
  sealKeyHistory,
  sealLatestKeys,
  withEarlierKeys,
} from '../registration/key-history.ts';
export { ownerScalar } from '../registration/owner-key.ts';
export {
  choosePasscode,
  isShort,
  normalisePasscode,
  PIN_DIGITS_MIN,
  refuseShort,
} from '../registration/passcode.ts';
export {
  hasCode,
  passcodeInputs,
  passcodeSalt,
  refuseCode,
  shortestPinOf,
} from '../registration/passcode-encoding.ts';
export { spellingsOf } from '../registration/passcode-spelling.ts';
export { guessesNeeded } from '../registration/passcode-strength.ts';
export { isSignedByPasskey, readPasskeyKey } from '../registration/passkey-signature.ts';
export { canonicalCode, generateRecoveryCode, readRecoveryCode } from '../registration/recovery-code.ts';
export { openSecret, sealSecret } from '../registration/secretbox.ts';
export { answerWithShare, unsealShare } from '../registration/software-token.ts';
