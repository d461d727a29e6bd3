/**
 * Votes for a registration: once in each generation, and only after the member's own share has opened in its
 * token (docs/spec/protocol.md, "Register and activate"). The active registration stays active until the new one
 * is activated.
 */

import { fail } from '../../base/errors.ts';
import type { Registration } from '../../registration/registration.ts';
import { slotId } from '../../registration/slot.ts';
import { mergeCopies } from '../copies.ts';
import { afterVote, GENERATION_STEP } from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { eraOf, inEra } from '../eras.ts';
import type { SlotRecord } from '../record.ts';
import { isRefusal, type Member, type MemberRequest, type Refusal, type Reply, refuse } from '../requests.ts';
import { votedUpTo } from '../resync/limits.ts';
import { verifyRequest } from '../verify-request.ts';
import { checkAdmission } from './admission.ts';
import { checkCoolingOff, coolingOff } from './announce.ts';
import {
  type Account,
  firstDepositorKey,
  handoverLeftMs,
  hasKey,
  isApproved,
  loadAccount,
  needsOwnerKey,
  ownersAfter,
  ownersOf,
  successorKeys,
} from './authority.ts';
import { startWaiting } from './cooling-off.ts';
import { refuseVote } from './not-voting.ts';
import { inCurrentEra } from './readmission.ts';
import { restoreLeftMs } from './restored.ts';
import { signStatement, storedStatement } from './sign.ts';
import { isResetByTenant } from './tenant-reset.ts';

/** @param peersSynced the number of other members from which this one has just fetched the account's proofs */
export function* voteForRegistration(
  member: Member,
  request: MemberRequest & { op: 'register-vote' },
  peersSynced: number,
): Machine<Reply> {
  const { registration, caller } = request;
  const { slot, generation, digest } = registration;
  const requested = verifyRequest(member, request, 'register');
  if (requested.slot !== slot || requested.generation !== generation || requested.digest !== digest) {
    fail('malformed', 'the request was signed for another registration');
  }
  const state = yield* perform('load', { slot });
  const { counters, record = { place: caller.place } } = state;
  const stored = storedStatement(member, 'node/register-vote', record.registerVote, {
    slot,
    generation,
    digest,
  });
  if (stored !== undefined) return stored;
  // After a rollback the token may have forgotten a vote. A second vote could certify two registrations.
  if (state.membership !== 'full') return refuseVote(state.membership);
  const voted = votedUpTo(member, counters);
  if (generation <= voted) {
    return refuse('stale-generation', 'this member voted under that generation already', { voted });
  }
  // Limit how far a generation may jump ahead. Otherwise one compromised node could make a client use up all
  // numbers at once (docs/spec/protocol.md, "Choosing numbers").
  const follows = (last: number): boolean => generation > last && generation <= last + GENERATION_STEP;
  // An announced registration keeps its generation, also if a further readmission comes while it waits.
  const inItsEra = Math.min(inEra(voted, eraOf(generation)), inCurrentEra(member, caller.place, voted));
  if (!(follows(voted) || follows(inItsEra))) {
    return refuse(
      'stale-generation',
      `expected a generation at most ${GENERATION_STEP} beyond the last vote`,
      { voted },
    );
  }
  if (counters.voted === 0 && !state.hasRoom)
    return refuse('token-full', 'the token has no room for a new slot');
  if (counters.voted === 0 && (yield* isTenantFull(member, registration))) {
    return refuse('tenant-full', 'this tenant has as many accounts as it may have', {
      accountsMax: member.accountsMax ?? 0,
    });
  }
  if (!isWithinTenantLimits(member, registration))
    return refuse('not-allowed', 'the waiting time is outside the limits of the tenant', {
      minSeconds: member.coolingOff.minSeconds,
      maxSeconds: member.coolingOff.maxSeconds,
    });
  const account = yield* loadAccount(member, caller.place, peersSynced);
  if (isRefusal(account)) return account;
  const refusal = yield* checkAuthority(member, request, state, record, account);
  if (refusal !== undefined) return refusal;
  // A successor needs the depositor's copy if the share is sealed to its predecessor.
  const copies = mergeCopies(member, registration, undefined, request.copies);
  if (!registration.core.tombstone && !(yield* perform('open', { registration, copies }))) {
    return refuse(
      'share-refused',
      'the share sealed for this member does not open, or does not match its public share',
    );
  }
  // Write to the token, then to the disk, and only then reply: so a vote that was given is never forgotten.
  const sequence = yield* perform('commit', { slot, counters: afterVote(counters, generation) });
  const vote = yield* signStatement(member, 'node/register-vote', { slot, generation, digest, sequence });
  const { votedOwner: _, heirs: __, ...before } = record;
  const { tombstone, ownerKey } = registration.core;
  const announcements = record.announcements?.filter((waiting) => waiting.digest !== digest);
  const pendingReset = request.resetOrder && record.pendingReset && { ...record.pendingReset, for: digest };
  const owners = successorKeys(member, account, registration, request.approval);
  const heirs = owners && { owners, waited: startWaiting(member.now) };
  const kept = {
    ...(!tombstone && { votedOwner: ownerKey }),
    ...(heirs && { heirs }),
    ...(announcements && { announcements }),
    ...(pendingReset && { pendingReset }),
  };
  yield* perform('save', { slot, record: { ...before, registerVote: vote, ...kept } });
  return vote;
}

/**
 * Tells whether the tenant has reached its limit of accounts. Entries in the tokens are never freed. So without a
 * limit, one tenant's account service could invent users until no room is left for other tenants.
 */
function* isTenantFull({ accountsMax }: Member, { core: { place } }: Registration): Machine<boolean> {
  if (accountsMax === undefined || place.method.kind !== 'passcode') return false;
  return (yield* perform('accounts', { tenant: place.tenant })) >= accountsMax;
}

/**
 * @returns undefined if the registration may become active now. Otherwise a refusal, after announcing the
 *   registration if that is needed
 */
function* checkAuthority(
  member: Member,
  request: MemberRequest & { op: 'register-vote' },
  state: SlotState,
  record: SlotRecord,
  account: Account,
): Machine<Refusal | undefined> {
  const { registration, approval } = request;
  const owners = ownersOf(account);
  const hasOwner = owners.length > 0 || account.isLost;
  const firstDepositor = firstDepositorKey(account);
  const isEmpty = !hasOwner && firstDepositor === undefined;
  const isReset = yield* isResetByTenant(member, request, isEmpty);
  if (typeof isReset === 'object') return isReset;
  const approved = isApproved(member, firstDepositor ? [firstDepositor] : owners, registration, approval);
  // With the tenant's signed order, a passkey can only be deleted, even one that was never activated.
  if (!approved && needsOwnerKey(registration, account) && !(isReset && registration.core.tombstone))
    return refuse(
      'not-allowed',
      'only the owner key of the account adds a passkey, contacts or secrets: open another recovery method first',
    );
  const refusal = hasOwner ? undefined : checkAdmission(member, account, state, request);
  if (refusal !== undefined || isReset) return refusal;
  const open = checkOpenVotes(account, registration);
  if (isEmpty) return open;
  if (approved) return open ?? (yield* checkApprover(member, request, account));
  const { slot, generation, digest, core } = registration;
  // Votes for a registration that was never activated block the vote for a deletion, but not its announcement. A
  // reset announces all deletions together, and an earlier deletion supersedes those votes.
  if (open !== undefined && !core.tombstone) return open;
  const change = core.tombstone ? 'deletion' : 'replacement';
  const requested = { slot, generation, digest, change, requester: request.caller.clientKeyId } as const;
  const waiting = yield* checkCoolingOff(member, state, record, account, requested);
  return waiting ?? (keepsPasscode(account, registration) ? open : undefined);
}

/**
 * Tells whether the account may have a passcode in another slot than the requested one. If not, open votes do not
 * block a deletion that has waited. Otherwise an interrupted change could make an account with two keys impossible to
 * delete: each key's last slot would have to go after the other's.
 */
function keepsPasscode({ others, isLost }: Account, { core: { place } }: Registration): boolean {
  if (place.method.kind === 'passcode') return false;
  return isLost || others.some(({ core }) => core.place.method.kind === 'passcode');
}

/** @returns a refusal while approvals by this owner key are on hold, after a restore or a key replacement */
function* checkApprover(
  member: Member,
  { registration, approval }: MemberRequest & { op: 'register-vote' },
  account: Account,
): Machine<Refusal | undefined> {
  const heldMs = yield* restoreLeftMs(member, account);
  if (heldMs > 0) return coolingOff(heldMs, 'the service was restored from a snapshot, so changes wait');
  const leftMs = handoverLeftMs(member, account, registration, approval);
  if (leftMs <= 0) return undefined;
  return coolingOff(
    leftMs,
    'this backup key is being replaced, and for now only the new key can approve changes',
  );
}

/**
 * Refuses a registration that begins an account, or removes the last recovery method of an owner key, while somebody
 * may hold votes for another recovery method. Votes do not expire. (Attack: a thief who once owned the account, or had
 * the backup key, holds back votes. After the account has another owner key, the thief activates them and
 * regains control.)
 */
function checkOpenVotes(account: Account, next: Registration): Refusal | undefined {
  const before = ownersOf(account);
  const after = ownersAfter(account, next);
  const allStay = before.length > 0 && before.every((owner) => hasKey(after, owner));
  // If no recovery method remains, the account is empty again.
  if (allStay || after.length === 0) return undefined;
  const open = account.open.find(({ method }) => slotId({ ...next.core.place, method }) !== next.slot);
  if (open === undefined) return undefined;
  return refuse(
    'not-allowed',
    `somebody may hold the votes for a ${open.method.kind}: replace or delete it first`,
  );
}

/**
 * Checks that the registration's waiting time is within the tenant's bounds. Otherwise whoever registers
 * first could choose a year, and lock the owner out for that long.
 */
function isWithinTenantLimits(
  { coolingOff: { minSeconds, maxSeconds } }: Member,
  { core: { tombstone, policy } }: Registration,
): boolean {
  return tombstone || (policy.coolingOffSeconds >= minSeconds && policy.coolingOffSeconds <= maxSeconds);
}
