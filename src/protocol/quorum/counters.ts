/**
 * The counters of one slot in a member's token, and how they may change. Within a generation no counter ever
 * goes down. A counter that reaches its maximum stays there, and the member refuses.
 */
import type { ProvenElement } from '../oprf/checked.ts';
import { decodeMessage } from '../statements/message.ts';
import type { SlotRecord } from './record.ts';

/**
 * The guesses that remain for each passcode after a readmission (member/readmission.ts). A readmission gives an
 * attacker at most this many. The owner can mistype twice, and then waits as after the same number of wrong guesses.
 */
export const GUESSES_LEFT = 3;

/** The counters of a slot. Numbers are unsigned 32-bit integers. */
export interface Counters {
  /** Highest generation for which this member voted. */
  readonly voted: number;
  /** The active generation; 0 if there is none. */
  readonly active: number;
  /** Highest number of an attempt that this member counted in this generation. */
  readonly tried: number;
  /** Highest number of an attempt that was confirmed as a success in this generation. */
  readonly cleared: number;
  /**
   * True after the member signed a lock statement. It then accepts a confirmation of this generation only if
   * a quorum acknowledged it.
   */
  readonly locked: boolean;
  /**
   * A 64-bit MAC (the effect `mark` in effects.ts) of the guess for which this member voted under the number
   * `tried`; 0 if it voted for none.
   */
  readonly guess: bigint;
}

/**
 * Stored in `guess` if a resynchronisation took `tried` from so few reports that all of them may be lies
 * (resync/merge.ts).
 */
export const UNPROVEN = 1n;

/**
 * Stored in `guess` if a readmission has skipped all attempt numbers since the last success
 * (member/readmission.ts).
 */
export const ALL_SKIPPED = 2n;

/** Counters of an unknown slot. */
export const NEW_COUNTERS: Counters = { voted: 0, active: 0, tried: 0, cleared: 0, locked: false, guess: 0n };

/**
 * The most by which a client's generation may exceed a member's `voted` counter (docs/spec/protocol.md, "Choosing
 * numbers").
 */
export const GENERATION_STEP = 16;

/** The most by which a client's attempt number may exceed a member's counter, if the secret is unguessable. */
const STEP_MAX = 64;
/** Policies with more guesses than this are for secrets that cannot be guessed. */
const GUESSABLE_MAX = 0xffff;

export const isGuessable = (guesses: number): boolean => guesses <= GUESSABLE_MAX;

/**
 * Returns the most by which a client's attempt number may exceed a member's counter. That is 1 if guesses are
 * limited, because each number is a guess that the owner could lose.
 */
export function maxStep(guesses: number): number {
  return isGuessable(guesses) ? 1 : STEP_MAX;
}

export function afterVote(counters: Counters, generation: number): Counters {
  return { ...counters, voted: generation };
}

/**
 * Returns the counters for a new generation. They are always replaced together: counters of an older
 * generation mean nothing in a newer one.
 */
export function afterActivation(counters: Counters, generation: number): Counters {
  return {
    voted: Math.max(counters.voted, generation),
    active: generation,
    tried: 0,
    cleared: 0,
    locked: false,
    guess: 0n,
  };
}

/**
 * A guess that a member may count. The type requires a proven element, because an invalid one, or one that
 * hides a second guess, must not cost the owner a guess.
 */
interface Guess {
  readonly element: ProvenElement;
  /** A MAC that distinguishes this guess from others (the effect `mark` in effects.ts). */
  readonly mark: bigint;
}

/** Returns the counters after this member voted for a guess. */
export function afterGuess(counters: Counters, attempt: number, { mark }: Guess): Counters {
  return { ...counters, tried: attempt, guess: mark };
}

/** Returns the counters after this member learned that others counted this number. */
export function afterCount(counters: Counters, attempt: number): Counters {
  return attempt > counters.tried ? { ...counters, tried: attempt, guess: 0n } : counters;
}

export function afterConfirmation(counters: Counters, attempt: number): Counters {
  return { ...afterCount(counters, attempt), cleared: Math.max(counters.cleared, attempt) };
}

/**
 * Returns the counters after a success that a quorum acknowledged. It clears `locked`, because no lock
 * certificate can exist for these counters any more.
 */
export function afterUnlock(counters: Counters, attempt: number): Counters {
  return { ...afterConfirmation(counters, attempt), locked: false };
}

export function isExhausted(counters: Pick<Counters, 'tried' | 'cleared'>, guesses: number): boolean {
  return counters.tried >= counters.cleared + guesses;
}

/**
 * Invariant 1: tells whether an attempt number is new here and within the guesses since the last success.
 * member/next-number.ts decides for which of these numbers the member votes now. A number that a quorum has
 * counted is accepted however far ahead it is.
 *
 * If nobody can guess the secret, numbers that were used are accepted, too. Otherwise a stranger with the login
 * could keep the owner out by guessing at the recovery code all the time: each number that the owner chooses would
 * be used up before the owner's request arrives.
 */
export function mayVote(counters: Counters, attempt: number, guesses: number): boolean {
  return (counters.tried < attempt || !isGuessable(guesses)) && attempt <= counters.cleared + guesses;
}

/**
 * Tells whether a certified attempt may be answered: only until this member has counted a later one, unless
 * nobody can guess the secret. (Answering counts the attempt as well.)
 */
export function mayAnswer(counters: Counters, attempt: number, guesses: number): boolean {
  return (counters.tried <= attempt || !isGuessable(guesses)) && attempt <= counters.cleared + guesses;
}

/**
 * Tells whether the token must count this number. If nobody can guess the secret, the token stops counting
 * at half of the allowed guesses. So a stranger with the login can never lock a recovery code.
 */
export function mustCount({ tried, cleared }: Counters, attempt: number, guesses: number): boolean {
  return tried < attempt && (isGuessable(guesses) || tried - cleared < guesses / 2);
}

/**
 * Returns the counters with `voted` raised to the vote in the stored record. After a power cut, a vote can be
 * on the disk but missing from the token. If the member trusted the token alone, it could vote a second time
 * under one generation, or accept a cancellation of a registration that it has voted for.
 */
export function withVote(counters: Counters, { registerVote }: Pick<SlotRecord, 'registerVote'>): Counters {
  if (registerVote === undefined) return counters;
  const { generation } = decodeMessage('node/register-vote', registerVote.bytes);
  return generation > counters.voted ? { ...counters, voted: generation } : counters;
}
