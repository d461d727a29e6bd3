/** The most guesses that an operator gets from a fleet in TPM custody (docs/spec/custody.md, "The bound on guesses"). */
import type { EntryFleet } from '#protocol/fleet';
import { PASSCODE_GUESSES_MAX } from '#protocol/registration';
import { possibleWithdrawalsOf, replacementsOf } from '#protocol/spares';
import { ALLOWANCES } from '#protocol/trust';
import { GUESSES_LEFT } from '#protocol/votes';

/**
 * Computes the bounds on guesses. `now` and `ever` apply anew after each correct passcode entry by the owner.
 * `ever` also counts the destroyed tokens.
 */
export function guessBound(fleet: EntryFleet): { now: number; ever: number; monthly: number } {
  // Count a spare for every site: one that names no spare may still have certified a proposed one.
  const activeAndSpare = 2;
  const tokens = fleet.nodes.reduce(
    (sum, node) => sum + replacementsOf(fleet, node) + possibleWithdrawalsOf(fleet, node) + activeAndSpare,
    0,
  );
  const left = tokens - (fleet.successions ?? []).flatMap(({ destroyed = [] }) => destroyed).length;
  const { quorum } = fleet.fleet;
  const starts = ALLOWANCES['unclean starts'].times + ALLOWANCES['extra starts'].times;
  return {
    now: Math.ceil((PASSCODE_GUESSES_MAX * left) / quorum),
    ever: Math.ceil((PASSCODE_GUESSES_MAX * tokens) / quorum),
    monthly: Math.ceil((GUESSES_LEFT * starts * left) / quorum),
  };
}
