/**
 * In TPM custody, a token that may have lost votes does not vote again until its host has recorded the loss, and
 * the host limits how often it does so. This applies even after a resynchronisation, because the operator chooses
 * which nodes are asked. So each token bounds guesses by itself (docs/spec/custody.md, "The bound on guesses").
 */
import type { TokenCounters } from '#hsm/token';
import { fail, type Id } from '#protocol/base';
import { ALL_SKIPPED, type Counters } from '#protocol/votes';
import { ForwardingCounters } from './forwarding-counters.ts';

/**
 * Each method records one kind of start. @throws `rate-limited` if the host has used up its allowance of that kind
 */
export interface AllowancePort {
  /** Records a start at which the token may have lost up to three votes per slot. */
  allowUnclean(): Promise<unknown>;
  /** Records a start at which the token may have lost all votes. */
  allowReset(): Promise<unknown>;
  /** Records that the token resumes voting without fetching the counts of the other nodes. */
  allowUnverified(): Promise<unknown>;
}

/** How many votes a token may have lost, in ascending order. */
export const LOSS = { none: 0, sinceAnchor: 1, all: 2 } as const;
export type Loss = (typeof LOSS)[keyof typeof LOSS];

/**
 * Tells whether a commit is this node's own vote for a guess: only a vote sets a new `guess` value for an attempt.
 * The slots reserved for a restore store other numbers in that field, and count no attempts.
 */
export const isVote = (before: Counters, next: Counters): boolean =>
  next.tried > 0 && next.guess !== before.guess && next.guess > ALL_SKIPPED;

export const refuseGuess = (): never =>
  fail('quarantined', 'this node counts no guess until its counters are known to be current');

/** Counters that report how many votes they may have lost. */
export interface FallibleCounters extends TokenCounters {
  readonly loss: Loss;
  /** False for a new token, such as a spare that takes over, which has nothing to forget. */
  readonly hasVoted: boolean;
}

/** Has the host record a possible loss of votes before the token votes again. */
export class LossRecordingCounters extends ForwardingCounters {
  readonly #counters: FallibleCounters;
  readonly #port: AllowancePort;
  /** The greatest loss that the host has recorded since the last vote. */
  #recorded: Loss;

  constructor(counters: FallibleCounters, port: AllowancePort) {
    super(counters);
    this.#counters = counters;
    this.#port = port;
    this.#recorded = counters.hasVoted ? LOSS.none : LOSS.all;
  }

  override async commit(slot: Id, next: Counters): Promise<bigint> {
    if (isVote(await this.read(slot), next)) {
      // Outside TPM custody a member in quarantine may vote on new generations. But an operator could let replaced
      // hosts tell it that every generation is new, and would get guesses that no allowance limits.
      if (this.quarantined) refuseGuess();
      this.#recorded = LOSS.none;
    }
    return super.commit(slot, next);
  }

  override async vouch(): Promise<void> {
    await this.#recordLoss();
    await super.vouch();
  }

  override async endQuarantine(): Promise<void> {
    await this.#recordLoss();
    await super.endQuarantine();
  }

  override async readmit(entry: number, lifts: boolean): Promise<void> {
    if (lifts && this.quarantined && entry > this.readmitted) {
      await this.#recordLoss();
      await this.#port.allowUnverified();
    }
    await super.readmit(entry, lifts);
  }

  async #recordLoss(): Promise<void> {
    const { loss } = this.#counters;
    if (loss <= this.#recorded) return;
    await (loss === LOSS.all ? this.#port.allowReset() : this.#port.allowUnclean());
    this.#recorded = loss;
  }
}
