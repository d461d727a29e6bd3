/**
 * Deposits a secret: registers it, checks the votes, and activates it. The client saves each registration
 * before it sends it. After an interruption it finishes the same one. Once it may have sent an activation, it
 * never makes another generation in its place. (Attack: a coordinator drops replies so that the client
 * deposits again, and each deposit refills the guesses.)
 */

import { equalBytes } from '../../base/bytes.ts';
import { assert, fail } from '../../base/errors.ts';
import type { Spares } from '../../fleet/spares.ts';
import { parseRegistration, type Registration } from '../../registration/registration.ts';
import { incarnationOf } from '../../statements/chain.ts';
import { keyId, type Sign, type Signed, signMessage } from '../../statements/signed.ts';
import { maxFaulty, weakQuorum } from '../certificate.ts';
import { GENERATION_STEP } from '../counters.ts';
import { FOR_DEPOSIT } from '../eras.ts';
import type { Refusal } from '../requests.ts';
import { mergeSpares } from '../spares.ts';
import {
  activateIfUnchanged,
  type Conditions,
  type Deposited,
  finishActivation,
  giveUp,
  savePending,
} from './activation.ts';
import { verifiedStatements } from './calls.ts';
import {
  type CallResult,
  type Client,
  type ClientMachine,
  loadPending,
  type Opened,
  type Owner,
  type PendingDeposit,
  perform,
  type SlotVersion,
  switchCoordinator,
} from './effects.ts';
import { explainRefusals } from './refusals.ts';
import { versionOf } from './slot-version.ts';
import { fetchStatus, nextWithin, type SlotStatus } from './status.ts';

export type { Deposited };

/** The result of opening a recovery method. Its owner key can approve changes to the whole account. */
export interface Authority {
  readonly registration: Registration;
  readonly opened: Pick<Opened, 'owner'>;
}

const ROUNDS_MAX = 24;

/** The credentials that let a registration become active without waiting. */
export interface Permission extends Conditions {
  readonly authority?: Authority | undefined;
  /**
   * The owner key, if the device keeps it. Default: the one of `authority`, or of the secret that is
   * deposited.
   */
  readonly owner?: Owner | undefined;
  /**
   * tenant/free statements by two people: the account's present registrations need not approve
   * (member/tenant-reset.ts).
   */
  readonly resetOrder?: readonly Signed[] | undefined;
  /**
   * Omits the owner key's approval, so that the registration is announced and waits even if a key could approve it.
   */
  readonly withoutApproval?: boolean;
}

/**
 * Runs a deposit: makes or resumes a registration, collects votes, and activates it.
 * @param mayDeal false if the call only finishes this device's pending deposit, and makes no new registration
 */
export function* deposit(
  client: Client,
  permission: Permission = {},
  mayDeal = true,
): ClientMachine<Deposited> {
  const { authority, resetOrder, owner, replaces } = permission;
  let { deposit: pending } = yield* loadPending();
  // An earlier call has reported the pending deposit as active, so this call is a new deposit. (The old one
  // may wait for ever for a node that is permanently lost.)
  if (pending?.told) pending = undefined;
  // If the pending registration has no quorum of votes yet, start again with the tenant's new reset order.
  const hasNewOrder = resetOrder !== undefined && pending?.votes === undefined;
  if (
    pending !== undefined &&
    (hasNewOrder || (authority !== undefined && isOverruled(client, pending, authority)))
  ) {
    yield* savePending(undefined);
    pending = undefined;
  }
  if (pending?.votes !== undefined) {
    const finished = yield* finishActivation(client, pending);
    // If the saved deposit was superseded and the caller passed `replaces`, continue with the caller's new deposit.
    if (finished.kind !== 'superseded' || finished.mayBeInForce || replaces === undefined || !mayDeal)
      return finished;
    pending = undefined;
  }
  const earlier = mayDeal ? pending : undefined;
  let overtaken: CallResult['refused'] | undefined;
  let owners: readonly Signed[] | undefined;
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const status = yield* fetchStatus(client, FOR_DEPOSIT);
    const { reports, registration: active } = status;
    const version = versionOf(client, status);
    const isOutdated = (seen: SlotVersion | undefined): boolean =>
      seen !== undefined && version !== undefined && seen !== version;
    if (isOutdated(replaces)) return yield* giveUp(status);
    if (isOutdated(pending?.replaces)) {
      const superseded = yield* giveUp(status);
      if (!mayDeal) return superseded;
      pending = undefined;
    }
    if (client.place.method.kind === 'passcode' && active?.core.tombstone !== false)
      owners ??= yield* perform('owners', {});
    const next = generationAfter(client, status);
    const hasOwnerKey =
      owner !== undefined && active !== undefined && equalBytes(owner.publicKey, active.core.ownerKey);
    if (pending !== undefined && pending === earlier && hasOwnerKey) {
      // Drop the earlier deposit. It was announced before this device had the owner key, and with that key
      // the owner need not wait.
      yield* savePending(undefined);
      pending = undefined;
    }
    if (pending !== undefined && overtaken !== undefined) {
      // Take a new generation only if the counters confirm the refusals, because only counters are signed.
      // (Attack: a coordinator calls every number stale. The client makes and forgets one registration after
      // the other, until the slot has no numbers left.)
      if (next <= parseRegistration(pending.registration, client.fleet).generation)
        return { kind: 'unfinished', refusals: overtaken };
      // Other registrations got the votes for this generation, so the pending one can never be activated.
      // Drop it.
      yield* savePending(undefined);
      pending = undefined;
    }
    pending ??= yield* deal(client, next, yield* fetchSpares(client, status), permission);
    const { votes, refused } = yield* requestVotes(client, pending, owners);
    if (votes.length >= client.fleet.quorum) {
      const voted = { ...(replaces && { replaces }), ...pending, votes };
      return yield* activateIfUnchanged(client, voted, reports, permission);
    }
    const verdict = classifyRefusals(client, refused);
    if (verdict === 'renumber') {
      overtaken = refused;
      continue;
    }
    if (verdict.kind === 'waiting') {
      yield* savePending({ ...pending, announced: true });
      return verdict;
    }
    // No node will accept this registration any more, and it was never activated.
    const isRejected = isFinal(client, refused);
    // Replace a deposit left by an earlier command if nodes refuse it. It may ask for something that they
    // never accept, such as too long a waiting time. It must not block this command, even if one node voted
    // for it and too few others are up to refuse it. An announced deposit is kept, because its waiting time
    // is running.
    const isReplaceable = pending === earlier && !isRejected && !pending.announced && refused.length > 0;
    if (isRejected || isReplaceable) yield* savePending(undefined);
    if (!isReplaceable) return verdict;
    pending = undefined;
  }
  return fail(
    'no-quorum',
    'the nodes voted for other registrations each time: is another device registering?',
  );
}

/** Returns the generation that a deposit would take now. */
export function* fetchNextGeneration(client: Client): ClientMachine<number> {
  return generationAfter(client, yield* fetchStatus(client, FOR_DEPOSIT));
}

function generationAfter({ fleet }: Client, { reports }: SlotStatus): number {
  const used = reports.map((report) => Math.max(report.voted, report.generation));
  return nextWithin(GENERATION_STEP, used, fleet);
}

/** Sends the registration. Returns the votes for it that verify, and the refusals. */
function* requestVotes(
  client: Client,
  { registration, approval, freed: resetOrder, copies }: PendingDeposit,
  owners: readonly Signed[] | undefined,
): ClientMachine<{ readonly votes: readonly Signed[]; readonly refused: CallResult['refused'] }> {
  const { slot, generation, digest } = parseRegistration(registration, client.fleet);
  const subject = { slot, generation, digest };
  const { request } = yield* perform('request', {
    operation: 'register',
    ...subject,
    attempt: 0,
    body: digest,
  });
  const proofs = {
    ...(approval && { approval }),
    ...(owners?.length && { owners }),
    ...(resetOrder && { resetOrder }),
    ...(copies && { copies }),
  };
  const { said, refused } = yield* perform('call', {
    call: { op: 'register', request, registration, ...proofs },
  });
  const votes = verifiedStatements(client, 'node/register-vote', said, subject);
  return { votes: votes.map((vote) => vote.as), refused };
}

/**
 * Tells whether to drop a pending deposit, because the caller has since opened an active registration. The deposit
 * is dropped only if it was never activated, or is not newer than that registration. This refills no guesses that
 * the successful recovery did not refill already.
 */
function isOverruled(
  client: Client,
  pending: PendingDeposit,
  { registration: { slot, generation } }: Authority,
): boolean {
  if (pending.votes === undefined) return true;
  const begun = parseRegistration(pending.registration, client.fleet);
  // Another recovery method may have been opened, and each counts its own generations.
  return begun.slot === slot && begun.generation <= generation;
}

function* deal(
  client: Client,
  generation: number,
  spares: Spares,
  { authority, owner, resetOrder, replaces, withoutApproval }: Permission,
): ClientMachine<PendingDeposit> {
  const {
    registration: encoded,
    sign,
    note,
    copies,
    owner: own,
  } = yield* perform('deal', { generation, spares });
  const registration = parseRegistration(encoded, client.fleet);
  assert(registration.generation === generation, 'the dealt registration has another generation');
  const { slot, digest } = registration;
  const fields = { fleet: client.fleet.id, slot, generation, digest };
  const activation = signActivation(client.fleet, registration, sign);
  const approver = withoutApproval ? undefined : (owner ?? authority?.opened.owner ?? own);
  const approval =
    approver && signMessage('owner/approve', { ...fields, signer: keyId(approver.publicKey) }, approver.sign);
  const proofs = {
    ...(approval && { approval }),
    ...(resetOrder && { freed: resetOrder }),
    ...(copies && { copies }),
    ...(replaces && { replaces }),
  };
  const pending = { registration: encoded, activation, ...proofs, ...(note !== undefined && { note }) };
  yield* savePending(pending);
  return pending;
}

/** @param sign with the registration's unlock key */
export function signActivation(fleet: Client['fleet'], registration: Registration, sign: Sign): Signed {
  const { slot, generation, digest, core } = registration;
  const fields = { fleet: fleet.id, slot, generation, digest, signer: keyId(core.unlockKey) };
  return signMessage('unlock/activate', fields, sign);
}

function classifyRefusals(client: Client, refused: CallResult['refused']): 'renumber' | Deposited {
  const refusedWith = (code: Refusal['refused']) => refused.filter(({ refusal }) => refusal.refused === code);

  if (refusedWith('stale-generation').length > 0 && refusedWith('cooling-off').length === 0)
    return 'renumber';
  if (isFinal(client, refused)) return { kind: 'refused', ...explainRefusals(client, refused) };
  const waiting = refusedWith('cooling-off').map(({ refusal }) =>
    Number(refusal.evidence?.['secondsLeft'] ?? 0),
  );
  if (waiting.length > 0) return { kind: 'waiting', secondsLeft: Math.max(...waiting) };
  const isBlocked = refused.length >= weakQuorum(client.fleet);
  return { kind: isBlocked ? 'refused' : 'unfinished', ...explainRefusals(client, refused) };
}

/**
 * Tells whether more than `maxFaulty` nodes say that the owner cancelled the registration, or that the account
 * belongs to somebody in another fleet. Then the registration must be dropped: it would block a deposit with the
 * owner's own key.
 */
function isFinal({ fleet }: Client, refused: CallResult['refused']): boolean {
  const refusalsWith = (code: Refusal['refused']) =>
    refused.filter(({ refusal }) => refusal.refused === code).length;
  return Math.max(refusalsWith('cancelled'), refusalsWith('held-elsewhere')) > maxFaulty(fleet);
}

// Finds out to which keys a deposit seals its shares, once tokens have spares or were replaced.

/**
 * Returns the spares that came with a status. If a status is from a replacement token whose sealing key is unknown,
 * tries other coordinators: the current one has just lost its files, or withholds the key's statement.
 */
export function* fetchSpares(client: Client, status: SlotStatus): ClientMachine<Spares> {
  const { fleet, verify } = client;
  let spares = mergeSpares(fleet, verify, status.spares ?? []);
  const isComplete = () =>
    status.reports.every(
      ({ signer, as }) => incarnationOf(as) <= (spares.get(signer)?.incarnation ?? -1) + 1,
    );
  for (let tries = 1; tries < fleet.nodes.length && !isComplete(); tries += 1) {
    yield* switchCoordinator();
    spares = mergeSpares(fleet, verify, (yield* fetchStatus(client)).spares ?? [], spares);
  }
  return spares;
}
