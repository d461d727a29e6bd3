/** The checks that clients and nodes share, for the votes of a quorum, guess counters, and passkey assertions. */

export { type Assertion, challengeOf } from '../quorum/assertion.ts';
export { checkAssertion, isUserUnverified } from '../quorum/assertion-checks.ts';
export { maxFaulty, verifyNodeStatement, weakQuorum } from '../quorum/certificate.ts';
export { copiesIn, mergeCopies, selectCopies } from '../quorum/copies.ts';
export {
  ALL_SKIPPED,
  afterActivation,
  afterVote,
  type Counters,
  GUESSES_LEFT,
  isExhausted,
  NEW_COUNTERS,
  withVote,
} from '../quorum/counters.ts';
export { REPORTED_ERA_MAX, serialOf } from '../quorum/eras.ts';
export {
  countedVersion,
  type Precedence,
  precedenceOf,
  type RecordVersion,
  storedVersion,
  versionOf,
} from '../quorum/precedence.ts';
export { registrationOf, verifyProvenRegistration } from '../quorum/proofs.ts';
export { isByLaterTokens, type SiteToken, sideOfRestore, votersOf } from '../quorum/restore-order.ts';
export { isAfterSnapshot, type SnapshotVotes, withVotes } from '../quorum/snapshot-votes.ts';
export { mergeSpares } from '../quorum/spares.ts';
export {
  mergeWithdrawals,
  readWithdrawal,
  verifyWithdrawal,
  type WithdrawalVotes,
} from '../quorum/withdrawal.ts';
