/**
 * Decides whether an account may be created in this fleet (docs/spec/protocol.md, "Who controls an account"). While
 * people move to a newer fleet, their accounts are still empty there. (Attack: a thief with a stolen login
 * registers first in the new fleet, and the owner finds the account taken.) So before an account is created,
 * members of the other fleets must sign that nobody owns it there, or that the owner is the one who approves.
 *
 * Their statements are valid for five minutes by the clocks of both fleets. A nonce would not prove that they
 * are fresh, because the requester chooses it. (Attack: a thief collects the statement that nobody owns
 * the account before the owner registers, and uses it years later.) Setting the wall clock of either fleet
 * does not help an attacker while the processes run.
 */

import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { slotId } from '../../registration/slot.ts';
import { incarnationOf } from '../../statements/chain.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed } from '../../statements/signed.ts';
import { maxFaulty, verifyNodeStatement } from '../certificate.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { haveSameOwners } from '../proofs.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, type Reply, refuse } from '../requests.ts';
import { verifyRequest } from '../verify-request.ts';
import { type Account, isApproved, loadAccount, ownersOf } from './authority.ts';
import { clockBoundsMs } from './cooling-off.ts';
import { refuseVote } from './not-voting.ts';
import { signStatement } from './sign.ts';

/** How long the `node/owners` statements of other fleets are valid. */
const OWNERS_LIFETIME_SECONDS = 300;

const NO_SIGN_UPS = 'the token keeps the rest of its room for the accounts that exist';

/** Signs which owner keys the account has at this member, for members of another fleet. */
export function* reportOwners(member: Member, request: MemberRequest & { op: 'owners' }): Machine<Reply> {
  const { slot } = verifyRequest(member, request, 'owners');
  // A token that was rolled back may have forgotten who registered.
  const { membership } = yield* perform('load', { slot });
  if (membership !== 'full') return refuseVote(membership);
  const account = yield* loadAccount(member, request.caller.place, 0);
  if (isRefusal(account)) return account;
  return yield* signStatement(member, 'node/owners', {
    slot,
    owners: ownersOf(account),
    time: BigInt(Math.floor(clockBoundsMs(member).earliest / 1000)),
  });
}

/**
 * Decides about a registration for an account in which nothing is active here. A deletion needs something
 * to delete. (Attack: with a stolen login, the thief gets votes for deletions of nothing. Each takes the
 * number that the owner's first deposit was about to use.)
 * @returns undefined if it may become active, otherwise the refusal
 */
export function checkAdmission(
  member: Member,
  { open }: Account,
  { counters, isInReserve }: SlotState,
  { caller, registration, approval, owners = [] }: MemberRequest & { op: 'register-vote' },
): Refusal | undefined {
  const { tombstone, place } = registration.core;
  if (tombstone) {
    const voted = open.find(({ method }) => slotId({ ...place, method }) === registration.slot);
    // Votes for deleting the passcode need not be deleted in turn, because a new passcode simply replaces a
    // registration that was never activated.
    const isNeeded = place.method.kind === 'passcode' ? voted?.owner !== undefined : voted !== undefined;
    return isNeeded
      ? undefined
      : refuse('not-found', `there is no ${place.method.kind} to delete in this account`);
  }
  if (place.method.kind !== 'passcode')
    return refuse('not-allowed', 'an account begins with a passcode: deposit under one first');
  // An account whose key was deleted still has its counters in the token, so it needs no new room.
  let exists = counters.voted > 0;
  const full = isInReserve && !exists ? refuse('token-full', NO_SIGN_UPS) : undefined;
  for (const fleet of member.elsewhere) {
    const ownersThere = ownersIn(fleet, member, slotId(place), owners);
    if (ownersThere === undefined) {
      return refuse(
        'held-elsewhere',
        'another fleet may hold a key of this account: too few of its nodes say whose it is',
        { fleet: fleet.id },
      );
    }
    if (ownersThere.length > 0 && !isApproved(member, ownersThere, registration, approval)) {
      // Report a full token first: a user who resets the account must learn of it before the old key is
      // deleted.
      return (
        full ??
        refuse(
          'held-elsewhere',
          'another fleet holds a key of this account, and its owner did not approve this one',
          { fleet: fleet.id },
        )
      );
    }
    exists ||= ownersThere.length > 0;
  }
  // Guest logins may not create accounts. (Attack: anybody can make any number of them, and so fill the
  // tokens.)
  if (caller.existingAccountOnly && !exists)
    return refuse('not-allowed', 'this anonymous login may not create an account', { anonymous: 1 });
  return exists ? undefined : full;
}

/**
 * Returns the owner keys of the account in another fleet. An active registration is known to a quorum there,
 * so of n-q+1 members that answer, at least one is honest and knows it.
 *
 * @returns undefined unless that many members recently reported the same
 * @throws the errors of `verifyNodeStatement`
 */
function ownersIn(
  fleet: Fleet,
  member: Member,
  slot: Id,
  signedOwners: readonly Signed[],
): readonly Uint8Array[] | undefined {
  const nowSeconds = Math.floor(clockBoundsMs(member).latest / 1000);
  const statements = signedOwners
    .filter(({ bytes }) => decodeMessage('node/owners', bytes).fleet === fleet.id)
    // Ignore statements of replaced tokens. (Attack: they come back, and sign that an account which was
    // created after their replacement has no owner.)
    .filter(
      (signed) =>
        incarnationOf(signed) >= fleet.successors.inForce(decodeMessage('node/owners', signed.bytes).signer),
    )
    .map((signed) => verifyNodeStatement('node/owners', signed, fleet, member.verify))
    .filter(
      (statement) =>
        statement.slot === slot && Math.abs(nowSeconds - Number(statement.time)) <= OWNERS_LIFETIME_SECONDS,
    );
  const [first] = statements;
  const signers = new Set(statements.map(({ signer }) => signer));
  if (first === undefined || signers.size <= maxFaulty(fleet)) return undefined;
  return statements.every((statement) => haveSameOwners(statement, first)) ? first.owners : undefined;
}
