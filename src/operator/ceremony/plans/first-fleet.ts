/**
 * The ceremony of a new fleet. Everybody sees how the nodes' tokens are made, the keys never leave them,
 * nobody has a PIN alone, and the fleet entry is derived from the keys. docs/operate/ceremonies.md says what this
 * proves.
 */

import { location } from '#hsm/config';
import { isId, toId } from '#protocol/base';
import * as v from '#protocol/schema';
import { type Site, type Spread, spreadViolation } from '#protocol/trust';
import {
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import {
  CUSTODY_PROOF,
  closingStep,
  custodyProofStep,
  handoverStep,
  OPENING,
  openingStep,
} from '../steps/common.ts';
import { pagesStepId, roomParameters } from '../steps/counters.ts';
import { enrolStepIds, enrolSteps, hostParameters } from '../steps/enrol-host.ts';
import { deriveEntry, ENTRY_FILE, writeEntryStep } from '../steps/fleet-entry.ts';
import { misuseStepId, nodeTokenSteps } from '../steps/node-token.ts';
import { prepareTokenSteps } from '../steps/prepare-token.ts';
import { requestFile, requestStepId, requestsOf, tlsRequestStep } from '../steps/tls-request.ts';
import { type CeremonyKind, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser, shortText } from './parameters.ts';
import { firstFleetTemplate } from './templates.ts';

export const FIRST_FLEET = 'first-fleet';

const second = v.isoTime();
const node = v.strictObject({
  name: v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9-]{0,31}$/)),
  region: shortText,
  operator: shortText,
  /** The address for clients. */
  url: v.httpsUrl(),
  token: location,
  /** Present if the node is an appliance. */
  host: v.exactOptional(hostParameters),
});

export const fleetParameters = {
  ...attendedParameters,
  namespace: shortText,
  quorum: v.int(2, 7),
  validFrom: second,
  validUntil: second,
  /**
   * Measurements of the code that nodes may run. If there are none, any code is allowed until an entry in the
   * public log lists some.
   */
  measurements: v.optional(
    v.list(
      v.strictObject({
        digest: v.pipe(v.string(), v.check(isId, 'expected a measurement, 64 hex digits'), v.transform(toId)),
        rebuild: shortText,
      }),
      0,
      16,
    ),
  ),
  ...roomParameters,
  nodes: v.pipe(
    v.array(node),
    v.check(({ length }) => [3, 5, 7].includes(length), 'a fleet has 3, 5 or 7 nodes'),
  ),
};

const parameters = v.pipe(
  v.strictObject(fleetParameters),
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check((params) => hasEnoughCustodians(params, namesIn(params.nodes)), ENOUGH_CUSTODIANS),
  v.check(
    ({ nodes }) => !nodes.some(({ token }) => token.appliance),
    'only "holdfast deploy" makes tokens on appliances',
  ),
);

/**
 * Parses the parameters of a first fleet.
 * @throws `malformed`
 */
const parseFirstFleet = parametersParser(parameters);

/**
 * Builds the plan of a first fleet.
 * @throws `malformed`
 */
function firstFleet(value: unknown): Plan<CeremonyWorkspace> {
  const params = parseFirstFleet(value);
  const names = namesIn(params.nodes);
  return {
    name: FIRST_FLEET,
    title: `A fleet of ${names.length} nodes: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, params.nodes),
      ...enrolSteps(params.nodes, [OPENING]),
      handoverStep(params, names),
      ...prepareTokenSteps(params.nodes, true),
      custodyProofStep(params, names),
      ...fleetSteps(params),
      closingStep(['fleet/entry', ...names.map(requestStepId)]),
    ],
    nextSteps: [
      `Have ${names.map((name) => requestFile(name).join('/')).join(', ')} certified. Put each certificate chain where the node's configuration says (public.tlsCertificateFile).`,
      `Install ${ENTRY_FILE} at every node (entryFile), and at clients that pin it.`,
      `If clients get the entry over the air: name the transcript in the operator's configuration (fleets.transcript), and run "holdfast operator publish".`,
      `Name the ceremony "${params.ceremony}" in each node's configuration (token.pin.custodians). Then custodians start the nodes with their cards.`,
    ],
  };
}

/** Builds the steps that make the keys in the nodes' tokens, the certificate requests and the fleet entry. */
export function fleetSteps(params: v.Output<typeof parameters>): Step<CeremonyWorkspace>[] {
  const names = namesIn(params.nodes);
  return [
    ...names.flatMap((name) =>
      nodeTokenSteps(name, params).map((step) => withDependency(step, CUSTODY_PROOF)),
    ),
    ...params.nodes.map(({ name, url }) => tlsRequestStep(name, url)),
    writeEntryStep(
      'write the fleet entry',
      [...names.flatMap((name) => [misuseStepId(name), pagesStepId(name)]), ...enrolStepIds(params.nodes)],
      (recorded) => deriveEntry(params, recorded),
    ),
  ];
}

const withDependency = <Workspace>(step: Step<Workspace>, prerequisite: string): Step<Workspace> => ({
  ...step,
  dependsOn: [prerequisite, ...step.dependsOn],
});

/**
 * Warns if one region or operator has a quorum of the nodes, which `publish` would refuse. The warning comes
 * now, because the transcript fixes regions and operators permanently.
 */
export function spreadWarnings(
  { nodes, quorum }: { nodes: readonly Site[]; quorum: number },
  spread: Spread,
): string[] {
  const { region, operator } = spreadViolation(nodes, quorum, spread)?.evidence ?? {};
  if (region !== undefined)
    return [
      `The region ${region} has ${quorum} or more nodes. Clients can pin this fleet, but no log admits it.`,
    ];
  return operator === undefined
    ? []
    : [
        `${operator} runs ${quorum} or more nodes. A log admits that only under a root with "spread": "regions".`,
      ];
}

export const firstFleetKind: CeremonyKind = {
  name: FIRST_FLEET,
  description: "make a fleet: its nodes' tokens and keys, PIN shares, and the fleet entry",
  plan: firstFleet,
  derive: (parameters, recorded) => {
    const params = parseFirstFleet(parameters);
    const entry = deriveEntry(params, recorded);
    return {
      files: { [ENTRY_FILE]: `${entry.line}\n`, ...requestsOf(namesIn(params.nodes), recorded) },
      entry,
    };
  },
  attended: {
    parse: parseFirstFleet,
    locations: (parameters) => locationsOf(parseFirstFleet(parameters).nodes),
    warnings: (parameters) => spreadWarnings(parseFirstFleet(parameters), 'regions-and-operators'),
    template: firstFleetTemplate,
  },
};
