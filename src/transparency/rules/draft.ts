/** Lets an operator check a draft entry against the witness's rules, before anybody signs it. */
import type { FleetEntry } from '#protocol/fleet';
import { checkPresent, type RuleResult, signingFleets } from '#protocol/trust';
import { checkChanges, checkFirmwares, checkPolicies } from './changes.ts';
import { checkPrevious, checkRestored, checkSequence, checkSuccessions } from './entry-history.ts';
import { checkValidity } from './validity.ts';

/**
 * Applies rules that need neither the root, nor signatures, nor more of the log than its last entry.
 * @returns the first fault
 */
export function checkDraft(entry: FleetEntry, last: FleetEntry | undefined, nowMs: number): RuleResult {
  return [
    checkSequence(entry, last),
    checkPrevious(entry, last),
    checkValidity(entry, nowMs),
    checkSuccessions(entry, last),
    checkPolicies(entry, last),
    checkRestored(entry, last),
    checkFirmwares(entry, last),
    ...entry.fleets.map((fleet) => checkChanges(fleet)),
    ...signingFleets(entry).map(checkPresent),
  ].find((violation) => violation !== undefined);
}
