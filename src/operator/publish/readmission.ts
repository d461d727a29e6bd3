/**
 * Makes `publish --readmit` safe to repeat. Each new readmission lets an attacker who rolled a token back guess
 * again, so a command that is run again must continue the one that it began.
 *
 * A machine saves each entry that begins a readmission before it submits it, and forgets them when a publication
 * succeeds. It continues a readmission only if one of those very entries began it.
 */
import type { Id } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import { parseSignedEntry } from '#protocol/trust';
import type { OperatorContext } from './context.ts';
import type { OperatorState } from './state.ts';

export const beginsReadmission = ({ fleets, sequence }: FleetEntry): boolean =>
  fleets.some(({ readmitted }) => readmitted?.entry === sequence);

const entryOf = (note: string): FleetEntry => parseSignedEntry(note).entry;

/** Returns the sequences of the logged entries with which unfinished commands of this machine began a readmission. */
function unfinishedReadmissions(state: OperatorState, last: FleetEntry): readonly number[] {
  const { readmitting } = state;
  if (readmitting.length === 0) return [];
  // A submitted entry may have missed the log. The entry that it follows is always there.
  const logged = new Set([last.digest, ...state.allSubmitted.map((note) => entryOf(note).previous)]);
  return readmitting
    .map(entryOf)
    .filter(({ digest }) => logged.has(digest))
    .map(({ sequence }) => sequence);
}

/** Returns `readmit`, without the fleets for which an unfinished command has logged a readmission of the same nodes. */
export function stillToReadmit(
  { state, report }: OperatorContext,
  last: FleetEntry,
  readmit: readonly Id[],
): readonly Id[] {
  const unfinished = unfinishedReadmissions(state, last);
  const begun = last.fleets.flatMap(({ nodes, readmitted }: EntryFleet) => {
    if (readmitted === undefined || !unfinished.includes(readmitted.entry)) return [];
    const isSame = nodes.every(({ id }) => readmit.includes(id) === readmitted.nodes.includes(id));
    return isSame ? [readmitted] : [];
  });
  for (const { entry } of begun)
    report({
      step: 'draft',
      message: `continuing the readmission of entry ${entry}. After a new incident, run this command once more`,
    });
  return readmit.filter((id) => !begun.some(({ nodes }) => nodes.includes(id)));
}

/** Reports the nodes of `readmit` whose fleet is retired, because no entry readmits them. */
export function reportRetired({ report }: OperatorContext, entry: FleetEntry, readmit: readonly Id[]): void {
  const retired = entry.fleets.flatMap(({ state, nodes }) => (state === 'retired' ? nodes : []));
  for (const { name } of retired.filter(({ id }) => readmit.includes(id)))
    report({ step: 'draft', message: `warning: ${name} is not readmitted, because its fleet is retired` });
}
