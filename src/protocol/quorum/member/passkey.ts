/**
 * Answers the holder of a passkey (docs/spec/protocol.md, "Passkeys"). Each member verifies the assertion itself,
 * with the passkey that the registration names, and trusts no coordinator. A passkey cannot be guessed, so no
 * guesses are counted.
 *
 * The challenge contains a nonce of this member, which is valid once and for one element. (Attack: somebody
 * keeps assertions that they saw, or had some signed in advance, and uses them later.) Nonces are lost with
 * the process, so a member that restarted or was rolled back accepts no old one.
 */

import type { Id } from '../../base/bytes.ts';
import { decodeCredential } from '../../registration/passkey-credential.ts';
import type { Registration } from '../../registration/registration.ts';
import { challengeOf } from '../assertion.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import type { SlotRecord } from '../record.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, type Reply, refuse } from '../requests.ts';
import { requireProven, signedElementHash, verifyRequest } from '../verify-request.ts';
import { activeRegistrationFor, lacksShare } from './active-registration.ts';
import { refuseVote } from './not-voting.ts';
import { mayVoteOn } from './rollback.ts';
import { signStatement } from './sign.ts';

export function* issueNonce(member: Member, request: MemberRequest & { op: 'nonce' }): Machine<Reply> {
  const { nonce } = verifyRequest(member, request, 'nonce');
  const { account } = request.caller.place;
  const ownNonce = yield* perform('nonce', { account, device: request.caller.clientKeyId });
  return yield* signStatement(member, 'node/nonce', { account, nonce, own: ownNonce });
}

export function* answerAssertion(member: Member, request: MemberRequest & { op: 'assert' }): Machine<Reply> {
  const requested = verifyRequest(member, request, 'assert');
  const { slot, generation, digest, nonce } = requested;
  const element = signedElementHash(requested, request.element);
  const state = yield* perform('load', { slot });
  const registration = activeRegistrationFor(member, state, { generation, digest });
  if (isRefusal(registration)) return registration;
  const refusal = checkRegistration(member, state, registration);
  if (refusal !== undefined) return refusal;
  requireProven(member, request.element);
  const leftMs = yield* perform('rateLimit', { slot, device: request.caller.clientKeyId });
  if (leftMs > 0)
    return refuse('rate-limited', 'this device asks too often', { secondsLeft: Math.ceil(leftMs / 1000) });
  const signCount = yield* verifyAssertion(member, request, registration);
  if (typeof signCount === 'object') return signCount;
  const { clientKeyId: device, place } = request.caller;
  const ownNonce =
    request.assertion.nonces.find(({ node }) => node === member.self)?.nonce ?? new Uint8Array();
  const spent = yield* perform('spend', { account: place.account, device, nonce: ownNonce, element });
  if (spent === 'refused')
    return refuse('passkey-refused', 'the nonce of this member in the challenge is old, or was used');
  // Record the use before answering, so that the owner sees it. If it could not be recorded, a repeated
  // request gets no answer either.
  if (spent === 'first') yield* recordUse(state, registration, signCount, element);
  else if (state.record?.passkey?.element !== element)
    return refuse('passkey-refused', 'this passkey has been used for a later request');
  const evaluated = yield* perform('evaluate', { registration, element: request.element });
  return yield* signStatement(member, 'node/answer', {
    slot,
    generation,
    digest,
    attempt: 0,
    element,
    nonce,
    evaluated,
    sequence: state.sequence,
  });
}

function checkRegistration(
  member: Member,
  state: SlotState,
  registration: Registration,
): Refusal | undefined {
  const { tombstone, place } = registration.core;
  if (tombstone) return refuse('not-found', 'what was registered here is deleted');
  if (place.method.kind !== 'passkey')
    return refuse('not-allowed', 'an assertion opens what was registered for a passkey, and nothing else');
  // A token that was rolled back may have forgotten that the owner removed this passkey.
  if (!mayVoteOn(member, state, registration)) return refuseVote(state.membership);
  return lacksShare(member, registration)
    ? refuse('share-refused', 'this member has no share of that registration: send it with its shares')
    : undefined;
}

/** @returns the authenticator's signature counter, or a refusal */
function* verifyAssertion(
  member: Member,
  { assertion, caller }: MemberRequest & { op: 'assert' },
  { core, digest }: Registration,
): Machine<number | Refusal> {
  const { offered, nonces } = assertion;
  if (!offered.includes(digest))
    return refuse('passkey-refused', 'the challenge does not name this registration');
  const challenge = challengeOf({ fleet: member.fleet.id, clientKey: caller.clientKeyId, offered, nonces });
  const result = yield* perform('verify', {
    credential: decodeCredential(core.credential),
    assertion,
    challenge,
  });
  return 'why' in result
    ? refuse('passkey-refused', `the assertion does not verify: ${result.why}`)
    : result.signCount;
}

/**
 * Records a use. A signature counter that does not rise may mean a copied authenticator (WebAuthn, section
 * 6.1.1). That is recorded for the owner but not refused: many authenticators count incorrectly, and synced
 * ones do not count.
 */
function* recordUse(
  { record }: SlotState,
  { slot, generation, digest, core }: Registration,
  signCount: number,
  element: Id,
): Machine<void> {
  const { signCount: highest, used, copied } = record?.passkey ?? { signCount: 0, used: 0, copied: 0 };
  const isCopy = highest > 0 && signCount <= highest;
  const passkey = {
    element,
    signCount: Math.max(signCount, highest),
    used: used + 1,
    copied: copied + (isCopy ? 1 : 0),
  };
  const saved: SlotRecord = { place: core.place, ...record, passkey };
  const about = { generation, digest, attempt: 0 };
  yield* perform('save', { slot, record: saved, event: { kind: 'success', ...about, count: passkey.used } });
  if (isCopy)
    yield* perform('save', {
      slot,
      record: saved,
      event: { kind: 'copied', ...about, count: passkey.copied },
    });
}
