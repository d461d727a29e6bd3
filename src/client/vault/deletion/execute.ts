/** Carries out every deletion. Each write is a compare-and-swap, and after a conflict the account is planned again. */
import { type Code, fail, HoldfastError } from '#protocol/base';
import { type Deposited, failInDoubt, type Owner, type PendingDeposit } from '#protocol/client';
import { TYPED_METHODS } from '#protocol/registration';
import type { Signed } from '#protocol/statements';
import { dropDeposit } from '../../device-state/kept-registration.ts';
import { memoryPendingStore } from '../../device-state/pending-store.ts';
import { sleep } from '../../transport/abort.ts';
import { isFleetFailure } from '../../transport/fleet-failure.ts';
import { type Account, requireDeposited } from '../account/account.ts';
import { type Slot, swapOf, writePlaceholder } from '../account/slots.ts';
import { changeMethod } from '../interrupted.ts';

export interface Step {
  readonly slot: Slot;
  /** `announce` never activates its tombstone. `close-votes` makes the votes of an interrupted change worthless. */
  readonly action: 'delete' | 'announce' | 'close-votes';
  /** The tombstone of a handle. Otherwise the client makes one, and saves it for a repeated call and for `resume`. */
  readonly tombstone?: PendingDeposit;
  readonly by?: { readonly owner?: Owner; readonly resetOrder?: readonly Signed[] };
  /** The nodes obey `by.owner`, so an earlier announcement of this device need not be waited for. */
  readonly isApproved?: boolean;
}

type Outcome =
  | { readonly kind: 'done'; readonly generation: number }
  /** Only for `announce`: the wait is over. */
  | { readonly kind: 'due' }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'waiting'; readonly secondsLeft: number; readonly onHold?: true }
  /** Only for `close-votes`, which a full token can refuse. The deletion itself goes on. */
  | { readonly kind: 'refused'; readonly code: Code };

export type StepResult = Step & Outcome;

/** Without steps, the account is read again after a pause. */
export type Plan<T> = { readonly steps: readonly Step[] } | { readonly result: T };

/** Rounds in a row that write nothing. Their pauses add up to the time in which a node catches up. */
const IDLE_ROUNDS_MAX = 6;
const PAUSE_MS = 400;

/**
 * Sends the steps of one plan after the other, until a plan has a result.
 * @param plan gets the results so far, and reads the account
 * @throws with the evidence `mayBeInForce` once anything is deleted
 */
export async function runDeletion<T>(
  { signal }: Account,
  plan: (results: readonly StepResult[]) => Promise<Plan<T>>,
): Promise<T> {
  const results: StepResult[] = [];
  let hasWritten = false;
  const send = (step: Step): Promise<Outcome> =>
    sendStep(step).catch((error: unknown) => {
      hasWritten ||= error instanceof HoldfastError && error.evidence['mayBeInForce'] === true;
      return outcomeOf(step, error);
    });
  try {
    for (let idleRounds = 0; idleRounds < IDLE_ROUNDS_MAX; idleRounds += 1) {
      const next = await plan(results);
      if ('result' in next) return next.result;
      if (next.steps.length === 0 && idleRounds > 1) await sleep(PAUSE_MS * idleRounds, signal);
      for (const step of next.steps) {
        const outcome = await send(step);
        results.push({ ...step, ...outcome });
        if (outcome.kind === 'conflict') break;
        if (outcome.kind === 'done') [hasWritten, idleRounds] = [true, -1];
      }
    }
    return fail('no-quorum', 'too few nodes confirm the deletion yet: call again');
  } catch (error) {
    if (hasWritten) failInDoubt(error);
    throw error;
  }
}

async function sendStep(step: Step): Promise<Outcome> {
  const { slot, action, tombstone, by } = step;
  const { at, method, registration } = slot;
  if (action === 'close-votes')
    // A copy of the registration would give a passcode its guesses back.
    return doneBy(
      await (registration && by?.owner
        ? writePlaceholder(slot, registration, by.owner)
        : at.client.remove(method, { ...by, ...swapOf(slot) })),
    );
  if (tombstone !== undefined) return sendPrepared(step, tombstone);

  const remove = async (): Promise<Deposited> => {
    if (step.isApproved) await dropDeposit(at.pendingStore, at.client.slot(method));
    return at.client.remove(method, { ...by, replaces: slot.version });
  };
  return doneBy(await (TYPED_METHODS.includes(method) ? changeMethod(at, method, remove) : remove()));
}

/** Sends the tombstone of a handle. Nodes announce one that they do not know, and vote for one whose wait is over. */
async function sendPrepared({ slot, action }: Step, deposit: PendingDeposit): Promise<Outcome> {
  const { client } = slot.at;
  // Given a saved tombstone, the client sends that one, and deals no other in its place.
  const pendingStore = memoryPendingStore();
  await pendingStore.save(client.slot(slot.method), { deposit });
  let hasVotes = false;
  const precondition = async (): Promise<boolean> => {
    hasVotes = true;
    return action === 'delete';
  };
  const done = await client.remove(slot.method, { pendingStore, replaces: slot.version, precondition });
  return hasVotes && action === 'announce' ? { kind: 'due' } : doneBy(done);
}

const doneBy = (done: Deposited): Outcome => ({
  kind: 'done',
  generation: requireDeposited(done).generation,
});

/** @throws the error, unless the deletion can go on */
function outcomeOf({ action }: Step, error: unknown): Outcome {
  if (!isFleetFailure(error)) throw error;
  const { code, evidence } = error;
  if (code === 'stale-generation') return { kind: 'conflict' };
  if (code === 'cooling-off') {
    const secondsLeft = Number(evidence['secondsLeft']);
    return { kind: 'waiting', secondsLeft, ...(evidence['onHold'] === true && { onHold: true }) };
  }
  if (action === 'close-votes' && (code === 'token-full' || code === 'not-found'))
    return { kind: 'refused', code };
  throw error;
}
