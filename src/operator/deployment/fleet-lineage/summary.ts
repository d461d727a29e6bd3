/** Reads and writes fleet-state.json, the summary from which the other fleets of a lineage generate their files. */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { type FleetLineage, type Member, STATES } from './lineage.ts';

const SUMMARY_FILE = 'fleet-state.json';

const summarySchema = v.object({
  state: v.picklist(STATES),
  /**
   * The measurements of the fleet's signed releases. They are saved because its deployment file may be half edited,
   * or name a deleted archive.
   */
  measurements: v.array(v.string()),
  urls: v.dictionary(v.string(), v.string()),
});
export type Summary = v.Output<typeof summarySchema>;

function readSummary({ at }: Deployment): Summary | undefined {
  return existsSync(at(SUMMARY_FILE)) ? readConfiguration(at(SUMMARY_FILE), summarySchema).value : undefined;
}

/**
 * Returns a fleet's measurements and changed URLs.
 * @throws `missing` if its files were never generated
 */
export const summaryOf = ({ deployment, summary }: Member): Omit<Summary, 'state'> =>
  summary ??
  readSummary(deployment) ??
  fail('missing', `${deployment.at(SUMMARY_FILE)} is missing: run "holdfast deploy generate" in that folder`);

/** Returns the lineage as it will be once this fleet's new summary is saved. */
export function withSummary(lineage: FleetLineage, summary: Member['summary']): FleetLineage {
  const own = { ...lineage.own, summary };
  return { ...lineage, own, all: [...lineage.earlier, own, ...lineage.later] };
}

export function saveSummary({ at }: Deployment, summary: Summary): void {
  writeAtomically(at(SUMMARY_FILE), jsonText(summary), { isPublic: true });
}

/**
 * Refuses a fleet state that is earlier than the saved one. Otherwise an old copy of `ceremonies` could send users
 * back to a fleet that they have left.
 * @throws `configuration`
 */
export function requireNoRollback({ deployment, state }: Member): void {
  const before = readSummary(deployment)?.state ?? state;
  if (STATES.indexOf(state) >= STATES.indexOf(before)) return;
  fail(
    'configuration',
    `${deployment.at(SUMMARY_FILE)} says that this fleet is ${before}, but the ceremonies do not. Restore their newest copy, or run "holdfast deploy succeed" again in the newer fleet's folder`,
  );
}
