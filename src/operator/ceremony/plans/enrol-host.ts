/**
 * Enrols another host for a node of a fleet of appliances, or the same host after an update of its firmware. It
 * opens no token. The node's custodians attend, because they will give their shares to that host.
 */
import { type FleetEntry, parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { attendedParameters, DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import type { Facts, RecordedFacts } from '../plan.ts';
import { closingStep, OPENING, openingStep } from '../steps/common.ts';
import { enrolledHost, enrolStepIds, enrolSteps, hostParameters } from '../steps/enrol-host.ts';
import { entryLine } from '../steps/existing-fleet.ts';
import { ENTRY_FILE } from '../steps/fleet-entry.ts';
import type { CeremonyKind } from './kind.ts';
import { asFacts, parametersParser, shortText } from './parameters.ts';

export const ENROL_HOST = 'enrol-host';

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...attendedParameters,
      entry: entryLine,
      node: v.strictObject({ name: shortText, host: hostParameters }),
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

/** Derives the same entry as before, with this node's new host. */
function deriveEntry(value: Facts, recorded: RecordedFacts): FleetEntry {
  const { entry, node } = parse(value);
  const host = enrolledHost(node, recorded);
  return parseEntry(
    JSON.stringify(JSON.parse(entry), (_, value) =>
      value?.host && value.name === node.name ? { ...value, host } : value,
    ),
  );
}

export const enrolHostKind: CeremonyKind = {
  name: ENROL_HOST,
  description: 'enrol another host, or new firmware, for a node that is an appliance',
  plan: (value) => {
    const params = parse(value);
    const { node } = params;
    return {
      name: ENROL_HOST,
      title: `A host for ${node.name}: ${params.ceremony}`,
      participants: { ...params.people, custodians: params.custody.custodians },
      parameters: asFacts(params),
      steps: [openingStep(params), ...enrolSteps([node], [OPENING]), closingStep(enrolStepIds([node]))],
    };
  },
  derive: (value, recorded) => {
    const entry = deriveEntry(value, recorded);
    return { files: { [ENTRY_FILE]: `${entry.line}\n` }, entry };
  },
  attended: { parse, locations: () => ({}) },
};
