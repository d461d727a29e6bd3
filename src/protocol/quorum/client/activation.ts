/**
 * Activates a registration that has the votes of a quorum, as a compare-and-swap if the caller names the version to
 * replace (docs/spec/protocol.md, "Compare-and-swap"). The slot is checked before and after the activation. A
 * writer that the second check misses got its votes later, so its own first check finds this registration.
 */

import { fail } from '../../base/errors.ts';
import { parseRegistration } from '../../registration/registration.ts';
import type { Message } from '../../statements/message.ts';
import { verifiedStatements } from './calls.ts';
import { failInDoubt } from './change-errors.ts';
import {
  type Client,
  type ClientMachine,
  type PendingDeposit,
  perform,
  type SlotVersion,
  updatePending,
} from './effects.ts';
import { explainRefusals, type Refusals } from './refusals.ts';
import { sendActivation } from './resend.ts';
import { fetchStatusUntil, fetchVersionedStatus, versionOf } from './slot-version.ts';
import { fetchStatus, isAtMost, type SlotStatus, type Status } from './status.ts';

/** Result of a deposit or a deletion. */
export type Deposited =
  | {
      readonly kind: 'deposited';
      readonly generation: number;
      readonly acknowledged: number;
      /**
       * Number of guesses at the previous registration that were counted after this deposit began. If it is
       * not 0, somebody else is guessing.
       */
      readonly strangeGuesses: number;
      /**
       * The note with which this registration was made. If the call finished an earlier deposit, it is the
       * earlier call's note.
       */
      readonly note?: string;
    }
  /** Another device has written the slot. If `mayBeInForce` is set, this registration may still be active. */
  | { readonly kind: 'superseded'; readonly generation: number; readonly mayBeInForce?: true }
  /**
   * The registration is announced, and the owner can cancel it for `secondsLeft`. Call again after that, which
   * sends the same registration. With `onHold`, nothing is announced or saved: nodes accept no approval by the
   * owner key during that time.
   */
  | { readonly kind: 'waiting'; readonly secondsLeft: number; readonly onHold?: true }
  | ({ readonly kind: 'refused' } & Refusals)
  /** The registration is saved, and the next call finishes it. With `mayBeInForce`, its activation was sent. */
  | ({ readonly kind: 'unfinished'; readonly mayBeInForce?: true } & Refusals);

/** The conditions for activating a registration. Otherwise the result is `superseded`. */
export interface Conditions {
  /**
   * The slot version that the caller saw. If set, the deposit succeeds only if it overwrites no other deposit that
   * was reported as successful, and no concurrent deposit can overwrite it unnoticed. The version is saved with the
   * pending deposit.
   */
  readonly replaces?: SlotVersion | undefined;
  /** Like `replaces`, but names the generation that the caller saw. It is not saved. */
  readonly basedOn?: number | undefined;
  /** Whether to ask the caller just before the activation, through the effect `precondition`. */
  readonly hasPrecondition?: boolean;
}

export const savePending = (deposit: PendingDeposit | undefined): ClientMachine<void> =>
  updatePending({ deposit });

/** Drops the pending deposit because the slot has changed, and reports it as superseded. */
export function* giveUp({ reports }: SlotStatus): ClientMachine<Deposited> {
  yield* savePending(undefined);
  return { kind: 'superseded', generation: Math.max(...reports.map(({ generation }) => generation)) };
}

/** @param before the nodes' statuses, read before the votes were collected */
export function* activateIfUnchanged(
  client: Client,
  pending: PendingDeposit,
  before: readonly Status[],
  { basedOn, hasPrecondition }: Conditions,
): ClientMachine<Deposited> {
  const { replaces } = pending;
  if (replaces === undefined && basedOn === undefined && !hasPrecondition)
    return yield* activate(client, pending, before, false);
  const status = yield* fetchVersionedStatus(client);
  if (basedOn !== undefined && !isAtMost(client, status, 'generation', basedOn)) return yield* giveUp(status);
  if (replaces !== undefined) {
    const version =
      versionOf(client, status) ??
      fail('no-quorum', 'the nodes that answer disagree about the latest change');
    if (version !== replaces) return yield* giveUp(status);
  }
  if (hasPrecondition && !(yield* perform('precondition', {}))) return yield* giveUp(status);
  return yield* activate(client, pending, before, true);
}

/**
 * Finishes an activation that nodes may already have received. It gives up only on proof that another
 * registration of the same or a later generation is active. Refusals are not enough.
 */
export function* finishActivation(client: Client, pending: PendingDeposit): ClientMachine<Deposited> {
  const { generation, digest } = parseRegistration(pending.registration, client.fleet);
  const { registration, reports } = yield* fetchStatus(client);
  const isBeaten =
    registration !== undefined && registration.generation >= generation && registration.digest !== digest;
  if (!isBeaten) return yield* activate(client, pending, reports, pending.replaces !== undefined);
  yield* savePending(undefined);
  return { kind: 'superseded', generation: registration.generation };
}

/** @throws with the evidence `mayBeInForce`, once the activation is saved */
function* activate(
  client: Client,
  pending: PendingDeposit,
  before: readonly Status[],
  isSwap: boolean,
): ClientMachine<Deposited> {
  // Save the deposit before sending its activation: from here on, the client must not make another
  // registration in its place.
  yield* savePending(pending);
  try {
    const done = yield* collectAcknowledgements(client, pending, before);
    const { generation } = parseRegistration(pending.registration, client.fleet);
    const isOvertaken = isSwap && (yield* mayBeOvertaken(client, done, generation));
    return isOvertaken ? { kind: 'superseded', generation: generation + 1, mayBeInForce: true } : done;
  } catch (error) {
    return failInDoubt(error);
  }
}

/**
 * Tells whether another writer has a later generation, or the votes for one. That writer may have checked the
 * slot before this registration was active.
 */
function* mayBeOvertaken(client: Client, done: Deposited, generation: number): ClientMachine<boolean> {
  if (done.kind === 'unfinished')
    return done.refusals.some(({ refusal }) => refusal.refused === 'stale-generation');
  const isLatest = (status: SlotStatus): boolean => isAtMost(client, status, 'voted', generation);
  return !isLatest(yield* fetchStatusUntil(client, isLatest));
}

function* collectAcknowledgements(
  client: Client,
  { replaces: _, ...pending }: PendingDeposit,
  before: readonly Status[],
): ClientMachine<Deposited> {
  const reply = yield* sendActivation(pending);
  const { slot, generation, digest, core } = parseRegistration(pending.registration, client.fleet);
  const acks = verifiedStatements(client, 'node/activation-ack', reply.said, { slot, generation, digest });
  const opened = acks.filter((ack) => ack.opened).length;
  if (opened < client.fleet.quorum)
    return { kind: 'unfinished', mayBeInForce: true, ...explainRefusals(client, reply.refused) };
  // Keep the deposit until all nodes have opened their shares, so that a later call sends it, with all
  // shares, to the nodes that were down. (Attack: a coordinator leaves out the sealed shares of some nodes.
  // If the client forgot them, they would be lost.) A tombstone has no shares, and sent after a restore it
  // would repeat only a part of a deletion.
  const isFinished = core.tombstone || opened === client.fleet.nodes.length;
  yield* updatePending({ deposit: isFinished ? undefined : { ...pending, told: true } }, pending);
  return {
    kind: 'deposited',
    generation,
    acknowledged: acks.length,
    strangeGuesses: guessesByOthers(acks, before),
    ...(pending.note !== undefined && { note: pending.note }),
  };
}

function guessesByOthers(acks: readonly Message<'node/activation-ack'>[], before: readonly Status[]): number {
  const moved = acks.map((ack) => {
    const seen = before.find(
      (status) => status.signer === ack.signer && status.generation === ack.oldGeneration,
    );
    return seen === undefined ? 0 : ack.oldTried - seen.tried;
  });
  return Math.max(0, ...moved);
}
