/**
 * The rules for beginning a readmission, in pinned and logged fleets alike. Each new one gives more guesses to an
 * attacker who rolled a token back. So it must be needed, and must not come from repeating a command.
 */
import { fail, type Id } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import type { OperatorContext } from './context.ts';

export const READMISSION_COST =
  'A readmission leaves every passcode at most three guesses, until its owner enters it correctly. ' +
  'An attacker who has rolled a token back gains up to three guesses at each passcode.';

export interface ReadmissionFlags {
  /**
   * The number of the active readmission, which a second one must name. So repeating that command adds no third
   * one.
   */
  readonly again?: number | undefined;
  /** Readmits even though the fleet is in service. */
  readonly force?: boolean | undefined;
}

/** Describes a fleet's active readmission, if it has one. */
export function describeReadmission({ readmitted, nodes }: EntryFleet): string | undefined {
  const names = nodes.filter(({ id }) => readmitted?.nodes.includes(id)).map(({ name }) => name);
  return readmitted && `the readmission ${readmitted.entry} of ${names.join(', ')} is active`;
}

/** Returns the reason for refusing a new readmission, if the fleet has an active one that `again` does not name. */
export function whyNoSecond(listed: EntryFleet, { again }: ReadmissionFlags): string | undefined {
  const number = listed.readmitted?.entry;
  if (number === undefined || number === again) return undefined;
  return `${describeReadmission(listed)}, so no other has begun. Only if it does not help, or after a new incident, pass --again ${number}`;
}

/**
 * Refuses to readmit a fleet that is in service. Its remaining nodes can then rejoin without costing users guesses.
 * @throws `not-allowed`
 */
export async function requireOutage(
  { fleet, nodes }: EntryFleet,
  isReady: (node: EntryFleet['nodes'][number]) => Promise<boolean>,
  { force }: ReadmissionFlags,
): Promise<void> {
  if (force) return;
  const ready = (await Promise.all(nodes.map(isReady))).filter(Boolean).length;
  if (ready >= fleet.quorum)
    fail(
      'not-allowed',
      `${ready} of the ${nodes.length} nodes are in service, so the fleet needs no readmission. "holdfast doctor" says how to repair any other. To readmit anyway, pass --force`,
    );
}

/** Returns the fleets of an entry that have one of these nodes. */
export const fleetsWith = ({ fleets }: FleetEntry, wanted: readonly Id[]): EntryFleet[] =>
  fleets.filter(({ nodes }) => nodes.some(({ id }) => wanted.includes(id)));

/** Reports the nodes of `readmit` whose fleet is retired, because no entry readmits them. */
export function reportRetired({ report }: OperatorContext, entry: FleetEntry, readmit: readonly Id[]): void {
  const retired = entry.fleets.flatMap(({ state, nodes }) => (state === 'retired' ? nodes : []));
  for (const { name } of retired.filter(({ id }) => readmit.includes(id)))
    report({ step: 'draft', message: `warning: ${name} is not readmitted, because its fleet is retired` });
}
