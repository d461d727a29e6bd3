/**
 * Checks which statement answers which request. A coordinator counts only answers that their member signed,
 * and that are about exactly this request.
 */
import { type Id, utf8 } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { slotId } from '../../registration/slot.ts';
import { decodeMessage, type Message, type MessageType } from '../../statements/message.ts';
import { hash, matches, type Signed, type Verify } from '../../statements/signed.ts';
import { tryVerifyFrom } from '../certificate.ts';
import { registrationOf } from '../proofs.ts';
import type { EventsReply, MemberRequest, SignedRequest } from '../requests.ts';

/** Requests that a member answers with one signed statement. */
export type QuorumRequest = Exclude<MemberRequest, { op: 'cancel' | 'hello' | 'lock' }>;

/** @returns a function that tells whether a statement from a member is its answer to this request */
export function replyMatcher(
  request: QuorumRequest,
  fleet: Fleet,
  verify: Verify,
): (signed: Signed, from: Id) => boolean {
  switch (request.op) {
    case 'status':
    case 'wait': {
      const { slot, nonce } = requestIn(request);
      return statementMatcher(`node/${request.op}`, { slot, nonce }, fleet, verify);
    }
    case 'poll':
      return statementMatcher(
        'node/poll',
        { slot: slotId(request.place), nonce: request.nonce },
        fleet,
        verify,
      );
    case 'nonce':
      return statementMatcher(
        'node/nonce',
        { account: request.caller.place.account, nonce: requestIn(request).nonce },
        fleet,
        verify,
      );
    case 'assert': {
      const { slot, generation, digest, nonce } = requestIn(request);
      return statementMatcher(
        'node/answer',
        { slot, generation, digest, attempt: 0, element: hash(request.element), nonce },
        fleet,
        verify,
      );
    }
    case 'owners':
      return statementMatcher('node/owners', { slot: requestIn(request).slot }, fleet, verify);
    case 'register-vote': {
      const { slot, generation, digest } = request.registration;
      return statementMatcher('node/register-vote', { slot, generation, digest }, fleet, verify);
    }
    case 'attempt-vote':
    case 'answer': {
      const { slot, generation, digest, attempt } = requestIn(request);
      const expected = { slot, generation, digest, attempt, element: hash(request.element) };
      return statementMatcher(
        request.op === 'answer' ? 'node/answer' : 'node/attempt-vote',
        expected,
        fleet,
        verify,
      );
    }
    case 'activate': {
      const { slot, generation, digest } = registrationOf(request.activeRegistration, fleet);
      return statementMatcher('node/activation-ack', { slot, generation, digest }, fleet, verify);
    }
    case 'confirm': {
      const { slot, generation, digest, attempt } = decodeMessage(
        'unlock/confirm',
        request.confirmed.confirm.bytes,
      );
      return statementMatcher('node/confirmation-ack', { slot, generation, digest, attempt }, fleet, verify);
    }
  }
}

/** Does the same as `replyMatcher` for an account's events. */
export function eventsMatcher(
  request: SignedRequest,
  fleet: Fleet,
  verify: Verify,
): (reply: EventsReply, from: Id) => boolean {
  const about = { account: request.caller.place.account, nonce: requestIn(request).nonce };
  return ({ events, signed }, from) =>
    statementMatcher('node/events', { ...about, events: hash(utf8(events)) }, fleet, verify)(signed, from);
}

const requestIn = ({ request }: SignedRequest): Message<'client/request'> =>
  decodeMessage('client/request', request.bytes);

function statementMatcher<T extends MessageType>(
  type: T,
  expected: Partial<Message<T>>,
  fleet: Fleet,
  verify: Verify,
) {
  return (signed: Signed, from: Id): boolean => {
    const statement = tryVerifyFrom(type, signed, from, fleet, verify);
    return statement !== undefined && matches(statement, expected);
  };
}
