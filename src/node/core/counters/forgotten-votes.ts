/**
 * In TPM custody, a token that may have forgotten votes gives no more until its host has recorded that, and the host
 * limits how often. This also holds if it resynchronises, because the operator chooses whom it asks. So the bound on
 * guesses follows from each token alone (docs/spec/custody.md, "The bound on guesses").
 */
import type { TokenCounters } from '#hsm/token';
import { fail } from '#protocol/base';
import { type Counters, UNPROVEN } from '#protocol/votes';

/** Each records a start. @throws `rate-limited` if the host has had its share */
export interface AllowancePort {
  /** The token may lack three votes for each slot. */
  allowUnclean(): Promise<unknown>;
  /** It may lack all of them. */
  allowReset(): Promise<unknown>;
  /** It goes on without the counts of the others. */
  allowUnverified(): Promise<unknown>;
}

/** How much a token may have forgotten, in ascending order. */
export const LOSS = { none: 0, sinceAnchor: 1, all: 2 } as const;
export type Loss = (typeof LOSS)[keyof typeof LOSS];

export const isVote = (before: Counters, next: Counters): boolean =>
  next.guess !== before.guess && next.guess > UNPROVEN;

export const refuseGuess = (): never =>
  fail('quarantined', 'this node counts no guess until its counters are known to be current');

/** @param hasVoted false for a new token, such as a spare that takes over, which has nothing to forget */
export function limitForgetting<T extends TokenCounters>(
  counters: T,
  port: AllowancePort,
  loss: () => Loss,
  hasVoted: boolean,
): T {
  let recorded: Loss = hasVoted ? LOSS.none : LOSS.all;
  const record = async (): Promise<void> => {
    const lost = loss();
    if (lost <= recorded) return;
    await (lost === LOSS.all ? port.allowReset() : port.allowUnclean());
    recorded = lost;
  };
  const own: Partial<TokenCounters> = {
    async commit(slot, next) {
      if (isVote(await counters.read(slot), next)) {
        // Attack: replaced hosts tell a member in quarantine that every generation is new.
        if (counters.quarantined) refuseGuess();
        recorded = LOSS.none;
      }
      return counters.commit(slot, next);
    },
    vouch: () => record().then(() => counters.vouch()),
    endQuarantine: () => record().then(() => counters.endQuarantine()),
    async readmit(entry, lifts) {
      if (lifts && counters.quarantined && entry > counters.readmitted) {
        await record();
        await port.allowUnverified();
      }
      await counters.readmit(entry, lifts);
    },
  };
  return Object.setPrototypeOf(own, counters);
}
