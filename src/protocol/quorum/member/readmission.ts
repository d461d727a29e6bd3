/**
 * Raises guess counters after a readmission. Operator and witness can let members vote again, by an entry in
 * the log, if too few others are left to vouch for them or if they were rolled back (docs/spec/protocol.md,
 * "Readmission"). The tokens of these members may have forgotten guesses. So each member that learns of such
 * an entry raises the counter of every passcode, once for each entry and generation. Then only a few guesses
 * are left until the next success, which is enough for a person who knows the passcode. A passcode
 * that was set after the readmission keeps all its guesses, because no token can have forgotten any of them
 * (../eras.ts).
 */
import type { Registration } from '../../registration/registration.ts';
import type { SlotAddress } from '../../registration/slot.ts';
import { ALL_SKIPPED, afterCount, type Counters, GUESSES_LEFT, isGuessable } from '../counters.ts';
import { eraOf, inEra } from '../eras.ts';
import type { SlotRecord } from '../record.ts';
import type { Member } from '../requests.ts';

export interface Raised {
  readonly counters: Counters;
  readonly record: SlotRecord;
}

/**
 * @param entry sequence of the latest entry that readmitted members of this fleet; 0 if there is none
 * @param applied the slot's counters in the token, if the token has applied this readmission to all its slots
 * @returns the counters and record to persist before any other use of the slot; undefined if the slot needs no
 *   raising for this entry
 */
export function raiseForReadmission(
  entry: number,
  counters: Counters,
  record: SlotRecord,
  { core, generation }: Registration,
  applied?: Counters,
): Raised | undefined {
  const { guesses } = core.policy;
  if (entry <= eraOf(generation) || core.tombstone || !isGuessable(guesses) || counters.active !== generation)
    return undefined;
  const { raised } = record;
  const isMarked = raised !== undefined && raised.entry >= entry && raised.generation === generation;
  // Skip a slot that was already raised. If the token was rolled back to before that, raise it again,
  // whatever the record says.
  if (isMarked && counters.tried >= raised.tried) return undefined;
  const toSkip = Math.max(0, guesses - GUESSES_LEFT);
  const tried = Math.max(counters.tried, counters.cleared + toSkip);
  const markWith = (skipped: number): SlotRecord => ({
    ...record,
    raised: { entry, generation, tried, skipped },
  });
  if (counters.guess === ALL_SKIPPED && counters.tried === counters.cleared + toSkip)
    return { counters, record: markWith(toSkip) };
  // The token has applied this readmission, but the store has lost `raised`. That matters only after a
  // success: until then, raising again changes nothing.
  const isMarkLost = !isMarked && applied?.active === generation && applied.cleared === counters.cleared;
  if (isMarkLost && counters.cleared > 0) return undefined;

  const earlier = skippedIn(record, counters);
  // A token that was rolled back skips the same attempt numbers again. Count them only once.
  const from = Math.max(counters.tried, raised && earlier > 0 ? raised.tried : 0);
  const skipped = Math.max(0, tried - from) + earlier;
  const skipsAll = tried > counters.tried && skipped === toSkip;
  return {
    counters: { ...afterCount(counters, tried), ...(skipsAll && { guess: ALL_SKIPPED }) },
    record: markWith(skipped),
  };
}

/**
 * Raises the counters again after a success that the readmission has voided. The attempt numbers that were
 * skipped before still do not count as wrong guesses.
 */
export function raiseAgain(
  entry: number,
  counters: Counters,
  { raised }: Pick<SlotRecord, 'raised'> = {},
  registration: Registration,
): Raised | undefined {
  const skipped = raised ? Math.min(skippedIn({ raised }, counters), raised.tried - counters.cleared) : 0;
  const unmarked = raised && { raised: { ...raised, entry: 0, skipped } };
  return raiseForReadmission(entry, counters, { place: registration.core.place, ...unmarked }, registration);
}

/**
 * @returns how many attempt numbers a readmission has skipped since the last success. They are not reported as
 *   wrong guesses.
 */
export function skippedIn({ raised }: Pick<SlotRecord, 'raised'>, { active, cleared }: Counters): number {
  return raised !== undefined && raised.generation === active && cleared < raised.tried ? raised.skipped : 0;
}

/** Returns the generation after which a new passcode has all its guesses. Other slots have no eras. */
export function inCurrentEra({ readmission }: Member, { method }: SlotAddress, voted: number): number {
  return method.kind === 'passcode' ? inEra(voted, readmission?.recorded ?? 0) : voted;
}

/**
 * Tells whether a guess must wait until the others know that this member has used the readmission of the passcode's
 * era. Otherwise the member's host could withhold the fleet entry while the member counts ten guesses, roll the
 * token back, and then deliver the entry. The readmission would let the token vote again, and would not raise the
 * count of a passcode of its own era. So the attacker would get ten more guesses.
 */
export function awaitsReadmission(
  { readmission }: Member,
  { cleared }: Counters,
  { core, generation }: Registration,
  attempt: number,
): boolean {
  const mayBeExcused = eraOf(generation) > (readmission?.announced ?? 0);
  return mayBeExcused && isGuessable(core.policy.guesses) && attempt > cleared + GUESSES_LEFT;
}
