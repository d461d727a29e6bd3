/** Reads the state of a slot from the fleet, and chooses the next numbers from it. */

import { type Id, NO_ID } from '../../base/bytes.ts';
import { fail } from '../../base/errors.ts';
import { requireRecord } from '../../base/record-lost.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import type { Registration } from '../../registration/registration.ts';
import { slotId } from '../../registration/slot.ts';
import type { Message } from '../../statements/message.ts';
import { matches, type Signed, tryVerify } from '../../statements/signed.ts';
import { maxFaulty } from '../certificate.ts';
import type { FOR_DEPOSIT } from '../eras.ts';
import { verifyLock, verifyProvenRegistration } from '../proofs.ts';
import type { ProvenRegistration } from '../record.ts';
import { FROM_QUORUM } from '../requests.ts';
import { send, signQuery, verifiedStatements } from './calls.ts';
import { type CallResult, type Client, type ClientMachine, switchCoordinator } from './effects.ts';
import { explainRefusals, failWithCause } from './refusals.ts';

/** A node's status. `as`: the signed statement. */
export type Status = Message<'node/status'> & { readonly as: Signed };

/** State of a recovery method, as its nodes report it. */
export interface SlotStatus {
  /** Signed statements of the nodes, at least a quorum. */
  readonly reports: readonly Status[];
  /** The active registration, proven by the votes of a quorum and the depositor's activation. */
  readonly registration?: Registration;
  /** The proof of `registration`, as the coordinator sent it. */
  readonly proof?: ProvenRegistration;
  /**
   * Set if the nodes that answer have lost the record of the generation that is active in their HSM tokens,
   * so that no guess can be made. `registration` may then be one that was replaced.
   */
  readonly lost?: true;
  /** True if the registration has a lock certificate: its guesses are permanently used up. */
  readonly locked: boolean;
  /** The `node/spare` statements that came along, if tokens have spares. They are not verified. */
  readonly spares?: readonly Signed[];
  /** The registration's copies for spares. They are not verified. */
  readonly copies?: readonly Signed[];
  /** The coordinator's `node/restored`. It is not verified. */
  readonly restored?: Signed;
  /** The coordinator's `node/imported`. It is not verified. */
  readonly imported?: Signed;
  /** Set for a passcode from before the fleet was restored. */
  readonly fromSnapshot?: FromSnapshot;
}

/** The fleet was restored from a snapshot, and the active passcode is from before that restore. */
export interface FromSnapshot {
  /** When the snapshot was taken, in milliseconds since 1970. Absent if the nodes do not know. */
  readonly takenMs?: number;
  /**
   * False if the passcode is the one in the snapshot. True if it was set later, and a device or a node has
   * brought it back. Absent if the nodes do not know.
   */
  readonly isLater?: boolean;
}

/**
 * Returns the highest number that lying nodes cannot have invented. At most n-q nodes may lie, so the
 * (n-q+1)-th largest report is at most what an honest node says. (Attack: one inflated report uses up all
 * numbers of an account.)
 */
export function credibleMax(reports: readonly number[], fleet: Fleet): number {
  return descending(reports)[maxFaulty(fleet)] ?? 0;
}

/**
 * Returns the next attempt number. Given the reports of all n nodes, q nodes accept it. With fewer reports
 * they may refuse it, and the next status gives a higher one.
 */
export function nextNumber(reports: readonly number[], fleet: Fleet): number {
  return credibleMax(reports, fleet) + 1;
}

/**
 * Chooses the next number if members accept numbers up to `step` above their own. The result is one above the
 * highest report, capped at the highest number that q members accept. (Attack: votes are spread until no number is
 * acceptable to q members.) A lying node can make the result too large by at most one step.
 */
export function nextWithin(step: number, reports: readonly number[], fleet: Fleet): number {
  const [highest = 0] = descending(reports);
  const followed = (descending(reports)[fleet.quorum - 1] ?? 0) + step;
  return Math.max(Math.min(highest + 1, followed), 1);
}

/** Tells whether a quorum reports no later generation than this one as active, or as voted for. */
export function isAtMost(
  { fleet }: Pick<Client, 'fleet'>,
  { reports }: Pick<SlotStatus, 'reports'>,
  counter: 'generation' | 'voted',
  generation: number,
): boolean {
  return reports.filter((report) => report[counter] <= generation).length >= fleet.quorum;
}

function descending(reports: readonly number[]): readonly number[] {
  return [...reports].sort((a, b) => b - a);
}

/**
 * Reads the state of the slot, and tries other coordinators if necessary.
 * @throws `no-quorum` if too few nodes answer; another code if the nodes agree why they refuse
 */
export function* fetchStatus(
  client: Client,
  generation?: typeof FOR_DEPOSIT | typeof FROM_QUORUM,
): ClientMachine<SlotStatus> {
  const slot = slotId(client.place);
  let best: SlotStatus | undefined;
  let refusals: CallResult['refused'] = [];
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    const { said, refused, nonce, activeRegistration, lock, spares, copies, restored, imported, version1 } =
      yield* send(yield* signQuery(client, 'status', generation));
    refusals = [...refused, ...refusals];
    const reports = verifiedStatements(client, 'node/status', said, { slot, nonce });
    if (reports.length >= client.fleet.quorum) {
      const registration =
        version1 ?? (activeRegistration && verifiedRegistration(client, activeRegistration, slot));
      const proven = registration?.generation ?? 0;
      if (best === undefined || proven > (best.registration?.generation ?? 0)) {
        const shown = registration && {
          registration,
          ...(activeRegistration && { proof: activeRegistration }),
          ...(copies && { copies }),
        };
        const restore = { ...(restored && { restored }), ...(imported && { imported }) };
        best = { reports, ...shown, locked: false, ...(spares && { spares }), ...restore };
      }
      if (registration && best.registration === registration && isLocked(client, registration, reports, lock))
        best = { ...best, locked: true };
      // Nodes of format version 1 have no lock certificates. Instead, accept a quorum of statuses that say
      // `locked` under this request's nonce.
      const lockedReports = reports.filter(({ locked, digest }) => locked && digest === version1?.digest);
      if (best.registration === version1 && lockedReports.length >= client.fleet.quorum)
        best = { ...best, locked: true };
      // If honest nodes report a later generation than the coordinator can prove, it is behind: ask
      // through another node.
      if (credibleGeneration(client, reports) <= proven) break;
    }
    yield* switchCoordinator();
  }
  if (best !== undefined) return isLost(client, best) ? { ...best, lost: true } : best;
  return failWithCause(
    explainRefusals(client, refusals),
    `fewer than ${client.fleet.quorum} nodes report the status of this account`,
  );
}

/**
 * Reads the state like `fetchStatus`, but may stop as soon as a quorum reports the same state. Use it only to look
 * for changes, together with the events. A guess or a write chooses its numbers from all reports.
 */
export function fetchQuorumStatus(client: Client): ClientMachine<SlotStatus> {
  return fetchStatus(client, FROM_QUORUM);
}

/**
 * Tells whether the slot's record is lost: more than `maxFaulty` members sign that they lack it, and no member
 * reports the shown registration as the active one. If one did, the others would catch up from it.
 */
function isLost(client: Client, { registration, reports }: SlotStatus): boolean {
  const inForce = Math.max(1, credibleGeneration(client, reports), registration?.generation ?? 0);
  const current = reports.filter(({ generation }) => generation >= inForce);
  const isHeld =
    registration?.generation === inForce && current.some(({ digest }) => digest === registration.digest);
  return !isHeld && current.filter(({ digest }) => digest === NO_ID).length > maxFaulty(client.fleet);
}

function credibleGeneration({ fleet }: Pick<Client, 'fleet'>, reports: readonly Status[]): number {
  const generations = reports.map((report) => report.generation);
  return credibleMax(generations, fleet);
}

/**
 * Reads the state like `fetchStatus`, for callers that act if nothing is registered. (Attack: coordinators
 * leave out the registration that members report. The owner believes that there is none, and gives it up.)
 *
 * @throws `no-quorum` also if no registration or a deletion is shown, but members report a later
 *   generation; `record-lost` if they say that they lack its record
 */
export function* fetchProvenStatus(client: Client): ClientMachine<SlotStatus> {
  return requireShown(client, yield* fetchStatus(client));
}

/** @throws as `fetchProvenStatus` */
export function requireShown(client: Pick<Client, 'fleet'>, status: SlotStatus): SlotStatus {
  if (isHidden(client, status)) {
    requireRecord(status);
    return fail(
      'no-quorum',
      'the nodes report a registration, but none returns it: ask again when all are up. If they have lost it, deposit again',
    );
  }
  return status;
}

/**
 * Tells whether members report a registration that nobody shows: coordinators hide it, the nodes that have it
 * are down, or all nodes lost its record.
 */
export function isHidden(client: Pick<Client, 'fleet'>, { registration, reports }: SlotStatus): boolean {
  const nothing = registration === undefined || registration.core.tombstone;
  return nothing && credibleGeneration(client, reports) > (registration?.generation ?? 0);
}

/**
 * Tells whether the registration is locked: only a lock's certificate proves it. (Attack: the false counters
 * of a few nodes make the owner give up a key although guesses are left.)
 */
function isLocked(
  client: Client,
  { slot, generation, digest }: Registration,
  reports: readonly Status[],
  lock: readonly Signed[] | undefined,
): boolean {
  const certified = lock && tryVerify(() => verifyLock(client, lock));
  if (certified === undefined || !matches(certified, { slot, generation, digest })) return false;
  // Distrust the certificate if more than `maxFaulty` members know of a later success. It then combines a liar's
  // lock statement with one from an honest member that has since accepted the success.
  const later = reports.filter(
    (report) => matches(report, { generation, digest }) && report.cleared > certified.cleared,
  );
  return later.length <= maxFaulty(client.fleet);
}

function verifiedRegistration(
  client: Client,
  proven: ProvenRegistration,
  slot: Id,
): Registration | undefined {
  const registration = tryVerify(() => verifyProvenRegistration(client, proven));
  return registration?.slot === slot ? registration : undefined;
}
