/**
 * The ceremony that makes a spare for a node's first token, which certifies it. The node keeps running, and then
 * copies its shares for the spare. Later spares are made by replace-node.ts and next-spare.ts.
 */

import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { successionFileName } from '#protocol/spares';
import {
  type AttendedParameters,
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, RecordedFacts, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import {
  CUSTODY_PROOF,
  closingStep,
  custodyProofStep,
  handoverStep,
  identifyTokenStep,
  openingStep,
  unlockStep,
} from '../steps/common.ts';
import { roomParameters } from '../steps/counters.ts';
import {
  entryLine,
  existingToken,
  firstSuccessionIn,
  namedToken,
  rehearseExistingFleet,
} from '../steps/existing-fleet.ts';
import { prepareTokenSteps } from '../steps/prepare-token.ts';
import { spareOutcome } from '../steps/replacement.ts';
import { CERTIFIED, certifierSteps, type SparePlan, spareSteps } from '../steps/spare.ts';
import { custodyOutcome, custodySteps } from '../steps/tpm-custody.ts';
import { type CeremonyKind, cardsOf, locationsOf, type NamedToken, namesIn, type Outcome } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import { spareTemplate } from './templates.ts';

export const PREPARE_SPARE = 'prepare-spare';

/** The parameters that every ceremony which makes a spare has. */
export const spareParameters = {
  ...attendedParameters,
  entry: entryLine,
  spare: namedToken,
  ...roomParameters,
};

export const OWN_NAMES =
  'expected a name of its own for each token, and no custody.ceremony: each existing token names its ceremony';

export function hasOwnNames({ custody }: AttendedParameters, tokens: readonly NamedToken[]): boolean {
  return custody.ceremony === undefined && new Set(namesIn(tokens)).size === tokens.length;
}

const parameters = v.pipe(
  v.strictObject({ ...spareParameters, node: existingToken }),
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check((params) => hasEnoughCustodians(params, namesIn([params.node, params.spare])), ENOUGH_CUSTODIANS),
  v.check((params) => hasOwnNames(params, [params.node, params.spare]), OWN_NAMES),
);
const parse = parametersParser(parameters);

function sparePlanOf({ entry, node, spare, pages, accounts }: v.Output<typeof parameters>): SparePlan {
  return {
    ...firstSuccessionIn(parseEntry(entry), node.name),
    certifier: node.name,
    spare: spare.name,
    room: { pages, accounts },
  };
}

/** Builds the steps that initialise the spare's token with PINs that the custodians share, and certify it. */
export function attendedSpareSteps(
  params: AttendedParameters & { readonly spare: NamedToken; readonly entry: string },
  plan: SparePlan,
): Step<CeremonyWorkspace>[] {
  const binding = custodySteps([params.spare], () => ({ entry: parseEntry(params.entry) }));
  return newTokenSteps(params, spareSteps(plan, binding));
}

/**
 * Builds the steps that initialise the spare's token. The steps in `filling` run once the custodians have shown
 * that their cards open it.
 */
export function newTokenSteps(
  params: AttendedParameters & { readonly spare: NamedToken },
  filling: readonly Step<CeremonyWorkspace>[],
): Step<CeremonyWorkspace>[] {
  const { spare } = params;
  return [
    handoverStep(params, [spare.name]),
    ...prepareTokenSteps([spare], true),
    custodyProofStep(params, [spare.name]),
    ...filling.map((step) => ({ ...step, dependsOn: [CUSTODY_PROOF, ...step.dependsOn] })),
  ];
}

export const attendedSpareOutcome = (
  { spare, entry }: { readonly spare: NamedToken; readonly entry: string },
  plan: SparePlan,
  recorded: RecordedFacts,
): Outcome => ({
  ...spareOutcome(plan, recorded),
  ...custodyOutcome([spare], { entry: parseEntry(entry) }, recorded),
});

export const afterSpare = ({ spare }: SparePlan): string[] => [
  `Take ${spare} offline, to another place than the node. Keep this folder: the next replacement needs its succession file.`,
  'If clients get the entry over the air: add the transcript to the operator\'s configuration (fleets.successions), and run "holdfast operator publish".',
  'Wait until "holdfast operator shares" says that the spare lacks no share.',
];

function prepareSpare(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const plan = sparePlanOf(params);
  const { name } = plan.node;
  return {
    name: PREPARE_SPARE,
    title: `A spare token for ${name}: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, [params.node, params.spare]),
      unlockStep(params, [name]),
      identifyTokenStep(name),
      ...certifierSteps(plan),
      ...attendedSpareSteps(params, plan),
      closingStep([CERTIFIED]),
    ],
    nextSteps: [
      `Put ${successionFileName(name)} beside the entryFile of ${name}. The running node reads it by itself. Every node of the fleet must run a release that knows spares.`,
      ...afterSpare(plan),
    ],
  };
}

export const prepareSpareKind: CeremonyKind = {
  name: PREPARE_SPARE,
  description: "make the spare token of a running node, and certify it with the node's token",
  plan: prepareSpare,
  derive: (params, recorded) => attendedSpareOutcome(parse(params), sparePlanOf(parse(params)), recorded),
  attended: {
    parse,
    locations: (params) => locationsOf([parse(params).node, parse(params).spare]),
    cards: (params) => cardsOf([parse(params).node]),
    template: (options) => spareTemplate(options, false),
    prepare: async (folder, value, prompter, prerequisite) => {
      const params = parse(value);
      const earlier = { ...params, custody: { ...params.custody, ceremony: params.node.ceremony } };
      const entry = await rehearseExistingFleet(
        folder,
        earlier,
        parseEntry(params.entry),
        prompter,
        prerequisite,
      );
      return { ...params, entry: entry.line };
    },
  },
};
