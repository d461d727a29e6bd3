/** A node's side of the protocol: its records, and the rules by which it votes. */

export {
  type Arrival,
  type CoordinatorEffect,
  type CoordinatorMachine,
  gather,
  type Replies,
  type Timeouts,
} from '../quorum/coordinator/gather.ts';
export type { RejoinVerdict } from '../quorum/coordinator/rejoin.ts';
export { answersToRejoin, rejoin } from '../quorum/coordinator/rejoin.ts';
export {
  type Effect,
  type EffectKind,
  type Machine,
  type Membership,
  perform,
  type ResultOf,
  type SlotState,
} from '../quorum/effects.ts';
export { accountSlots } from '../quorum/member/authority.ts';
export { cancel } from '../quorum/member/cancel.ts';
export { isLocked, learn } from '../quorum/member/catch-up.ts';
export { passedMs, SAVE_PROGRESS_MS, startWaiting, withProgress } from '../quorum/member/cooling-off.ts';
export { keepOwnCopy } from '../quorum/member/copy.ts';
export { DeviceRateLimit } from '../quorum/member/device-rate-limit.ts';
export { unfinishedDelay, withGuessDelay } from '../quorum/member/guess-delay.ts';
export { handleRequest, type StatementRequest } from '../quorum/member/handler.ts';
export {
  hasAnnouncedOpenVote,
  historyWithCancellations,
  withoutUnlistedAnnouncements,
} from '../quorum/member/listed-requests.ts';
export { erase, learnLock } from '../quorum/member/lock.ts';
export { isBehindToken } from '../quorum/member/lost-record.ts';
export { raiseForReadmission, skippedIn } from '../quorum/member/readmission.ts';
export { restoreCounters } from '../quorum/member/restore-counters.ts';
export { importLostSlot, importProof, isOnHold, voidsGuesses } from '../quorum/member/restored.ts';
export { mergeEvidence } from '../quorum/member/rollback.ts';
export { shareHolders } from '../quorum/member/share-holders.ts';
export { signStatement } from '../quorum/member/sign.ts';
export { appendEvent, countedEvents, type NewEvent } from '../quorum/member/slot-events.ts';
export { reportEvents } from '../quorum/member/status.ts';
export { acceptWithdrawal, recallWithdrawal, requireNoTakeover } from '../quorum/member/withdrawal.ts';
export type {
  Announcement,
  Cancelled,
  Certified,
  Change,
  ChangePage,
  Confirmed,
  EventKind,
  Evidence,
  Moment,
  Proof,
  ProvenRegistration,
  SlotRecord,
  Summary,
  WaitProgress,
} from '../quorum/record.ts';
export {
  type Caller,
  type EventsReply,
  FROM_QUORUM,
  isRefusal,
  type Limits,
  type Member,
  type MemberRequest,
  type Refusal,
  type Reply,
  refuse,
  type SignedRequest,
  type TenantRules,
} from '../quorum/requests.ts';
export {
  decodeEvidence,
  epochOf,
  startsId,
  verifyEvidence,
} from '../quorum/rollback-evidence.ts';
