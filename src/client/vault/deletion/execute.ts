/**
 * Sends the steps of any kind of account deletion. Each write is a compare-and-swap, and after a conflict the
 * deletion is planned again.
 */
import { fail, HoldfastError } from '#protocol/base';
import { type Deposited, failInDoubt, InDoubt, type PendingDeposit } from '#protocol/client';
import { type Account, requireDeposited } from '../account.ts';
import { waitIn } from '../causes.ts';
import { changeMethod } from '../changes/interrupted.ts';
import { memoryPendingStore } from '../device-state/pending-store.ts';
import type { RemoveOptions } from '../low-level/options.ts';
import { isOccupied, type Slot, swapOf, writePlaceholder } from '../reading/slots.ts';
import { sleep } from '../transport/abort.ts';

export interface Step {
  readonly slot: Slot;
  /**
   * What to do with the slot. `announce` sends a tombstone but never activates it. `close-votes` invalidates
   * the votes of an interrupted change.
   */
  readonly action: 'delete' | 'announce' | 'close-votes';
  /**
   * The tombstone that was derived from a handle. If it is absent, the client makes one, and saves it for a
   * repeated call and for `resume`.
   */
  readonly tombstone?: PendingDeposit;
  readonly by?: RemoveOptions;
}

type Outcome =
  | { readonly kind: 'done'; readonly generation: number }
  | { readonly kind: 'waiting'; readonly secondsLeft: number; readonly onHold?: true }
  /**
   * `due` means that the wait is over, but the step only announces. `token-full` and `not-found` are refusals
   * of the nodes that do not stop the deletion.
   */
  | { readonly kind: 'due' | 'conflict' | 'token-full' | 'not-found' };

export type StepResult = Step & Outcome;

/**
 * Reads the account, and returns the next steps or the result. If it returns no steps, it is called again
 * after a pause.
 */
export type Planner<T> = (results: readonly StepResult[]) => Promise<readonly Step[] | { result: T }>;

/**
 * The maximum number of consecutive rounds without a write. The pauses between them add up to the time that a
 * lagging node needs to catch up.
 */
const IDLE_ROUNDS_MAX = 6;
const PAUSE_MS = 400;

/**
 * Asks the planner for steps and sends them, until the planner returns a result.
 * @throws with the evidence `mayBeInForce` once anything may be deleted
 */
export async function runDeletion<T>({ signal }: Account, plan: Planner<T>): Promise<T> {
  const results: StepResult[] = [];
  let hasWritten = false;
  try {
    for (let idleRounds = 0; idleRounds < IDLE_ROUNDS_MAX; idleRounds += 1) {
      if (idleRounds > 2) await sleep(PAUSE_MS * idleRounds, signal);
      const steps = await plan(results);
      if ('result' in steps) return steps.result;
      for (const step of steps) {
        const outcome = await send(step).catch((error: unknown) => {
          if (!(error instanceof HoldfastError)) throw error;
          hasWritten ||= error instanceof InDoubt;
          return outcomeOf(step, error);
        });
        results.push({ ...step, ...outcome });
        if (outcome.kind === 'conflict' || 'onHold' in outcome) break;
        if (outcome.kind === 'done') [hasWritten, idleRounds] = [true, -1];
      }
    }
    return fail('no-quorum', 'too few nodes confirm the deletion yet: call again');
  } catch (error) {
    if (hasWritten) failInDoubt(error);
    throw error;
  }
}

async function send({ slot, action, tombstone, by = {} }: Step): Promise<Outcome> {
  const { at, method, registration, version: replaces } = slot;
  const { client } = at;
  const doneBy = (done: Deposited): Outcome => ({
    kind: 'done',
    generation: requireDeposited(done).generation,
  });
  // Invalidate the open votes by writing a placeholder, because a copy of the registration would give a
  // passcode its guesses back.
  if (action === 'close-votes' && registration && by.owner)
    return doneBy(await writePlaceholder(slot, registration, by.owner));
  if (action === 'close-votes') return doneBy(await client.remove(method, { ...by, ...swapOf(slot) }));
  if (tombstone === undefined)
    return doneBy(await changeMethod(at, method, () => client.remove(method, { ...by, replaces })));

  // Hand the tombstone to the client as a saved deposit, so that it sends exactly this one and makes no new
  // one.
  const pendingStore = memoryPendingStore();
  await pendingStore.save(client.slot(method), { deposit: tombstone });
  let isDue = false;
  const precondition = async (): Promise<boolean> => {
    isDue = action === 'announce';
    return !isDue;
  };
  const done = await client.remove(method, { pendingStore, replaces, precondition });
  return isDue ? { kind: 'due' } : doneBy(done);
}

/**
 * Converts the error of a step into an outcome that the planner can handle.
 * @throws the error, unless the deletion can go on
 */
function outcomeOf({ slot, action, tombstone }: Step, error: HoldfastError): Outcome {
  const { code } = error;
  const wait = waitIn(error);
  if (code === 'cooling-off' && wait) return { kind: 'waiting', ...wait };
  // For a handle, a cancellation counts as a conflict: the next review of the account will find it.
  if (code === 'stale-generation' || (code === 'cancelled' && tombstone)) return { kind: 'conflict' };
  if (code === 'token-full' && action === 'close-votes') return { kind: code };
  if (code === 'not-found' && !isOccupied(slot)) return { kind: code };
  throw error;
}
