/**
 * Makes `publish --readmit` safe to repeat. Each new readmission lets an attacker who rolled a token back guess
 * again, so a command that is run again must continue the one that it began.
 */
import type { Id } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { readCandidate } from './candidate.ts';
import type { OperatorContext } from './context.ts';

/**
 * Saves which readmission is being continued, because the command's next entry replaces the candidate that shows it.
 * @returns `readmit`, without the fleets for which an unfinished command has logged a readmission of the same nodes
 */
export function stillToReadmit(
  { state, report }: OperatorContext,
  last: FleetEntry,
  readmit: readonly Id[],
): readonly Id[] {
  const isUnfinished = readCandidate(state)?.entry.digest === last.digest;
  const first = state.readmittingFrom ?? (isUnfinished ? last.sequence : undefined);
  if (first === undefined) return readmit;
  const begun = last.fleets.flatMap(({ nodes, readmitted }: EntryFleet) => {
    if (readmitted === undefined || readmitted.entry < first) return [];
    const isSame = nodes.every(({ id }) => readmit.includes(id) === readmitted.nodes.includes(id));
    return isSame ? [readmitted] : [];
  });
  if (begun.length > 0) state.saveReadmittingFrom(first);
  for (const { entry } of begun)
    report({
      step: 'draft',
      message: `continuing the readmission of entry ${entry}. After a new incident, run this command once more`,
    });
  return readmit.filter((id) => !begun.some(({ nodes }) => nodes.includes(id)));
}
