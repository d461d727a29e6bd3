/** The entry point of a member: dispatches a request to the machine that handles it. */

import type { Machine, SlotState } from '../effects.ts';
import type { Member, MemberRequest, Reply } from '../requests.ts';
import { activate } from './activate.ts';
import { reportOwners } from './admission.ts';
import { answerAttempt, voteForAttempt } from './attempt.ts';
import { confirm } from './confirm.ts';
import { reportWait } from './guess-delay.ts';
import { voteForLock } from './lock.ts';
import { answerAssertion, issueNonce } from './passkey.ts';
import { voteForRegistration } from './register.ts';
import { answerHello } from './rollback.ts';
import { reportPoll, reportStatus } from './status.ts';

export type StatementRequest = Exclude<MemberRequest, { op: 'cancel' }>;

/** The member's local state, which its driver supplies independently of the request. */
export interface MemberState extends Pick<SlotState, 'sequence' | 'membership'> {
  /**
   * Number of other members whose proofs of the slot were just learned. It matters for a lock statement
   * (coordinator/lock.ts), and for a registration if a record is missing here (authority.ts).
   */
  readonly peersSynced: number;
  /** True once enough other members have sent their rollback evidence since this member started. */
  readonly merged: boolean;
}

export function handleRequest(member: Member, request: StatementRequest, self: MemberState): Machine<Reply> {
  switch (request.op) {
    case 'status':
      return reportStatus(member, request);
    case 'poll':
      return reportPoll(member, request);
    case 'wait':
      return reportWait(member, request);
    case 'owners':
      return reportOwners(member, request);
    case 'register-vote':
      return voteForRegistration(member, request, self.peersSynced);
    case 'nonce':
      return issueNonce(member, request);
    case 'assert':
      return answerAssertion(member, request);
    case 'activate':
      return activate(member, request.activeRegistration, false, request.copies);
    case 'attempt-vote':
      return voteForAttempt(member, request);
    case 'answer':
      return answerAttempt(member, request);
    case 'confirm':
      return confirm(member, request.confirmed);
    case 'lock':
      return voteForLock(member, request.place, self.peersSynced);
    case 'hello':
      return answerHello(member, request, self);
  }
}
