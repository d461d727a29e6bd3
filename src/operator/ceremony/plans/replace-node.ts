/**
 * The ceremony in which a node's spare becomes its active token, and certifies a new spare. If the old token still
 * works, the ceremony first tests that the successor decrypts every share, and at the end destroys the old keys.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { DRILL_FORMAT, successionFileName } from '#protocol/spares';
import { INCARNATION_MAX } from '#protocol/statements';
import {
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { emptyStepId } from '../steps/destroy-token.ts';
import {
  existingToken,
  prerequisiteParameters,
  rehearseExistingFleet,
  successionIn,
} from '../steps/existing-fleet.ts';
import { COPIES_FILE, destroyOldSteps, drillSteps, successorSteps } from '../steps/replacement.ts';
import { CERTIFIED, certifierSteps, type SparePlan } from '../steps/spare.ts';
import { requestFile, requestStepId } from '../steps/tls-request.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import {
  afterSpare,
  attendedSpareOutcome,
  attendedSpareSteps,
  hasOwnNames,
  OWN_NAMES,
  PREPARE_SPARE,
  spareParameters,
} from './prepare-spare.ts';
import { spareTemplate } from './templates.ts';

const shape = v.strictObject({
  ...spareParameters,
  /** The text of the node's newest succession file. */
  succession: v.string(),
  successor: existingToken,
  /** The old token, if it still works. */
  old: v.optional(existingToken),
});
type ReplaceNode = v.Output<typeof shape>;

const existingIn = ({ successor, old }: ReplaceNode) => [successor, ...(old ? [old] : [])];
const tokensIn = (params: ReplaceNode) => [...existingIn(params), params.spare];

const parse = parametersParser(
  v.pipe(
    shape,
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
    v.check((params) => hasEnoughCustodians(params, namesIn(tokensIn(params))), ENOUGH_CUSTODIANS),
    v.check((params) => hasOwnNames(params, tokensIn(params)), OWN_NAMES),
  ),
);

export function sparePlanOf({
  entry,
  succession,
  successor,
  spare,
  pages,
  accounts,
}: ReplaceNode): SparePlan {
  const member = successionIn(parseEntry(entry), succession);
  if (member.succession.steps.length >= INCARNATION_MAX)
    fail('not-allowed', `this node has had its ${INCARNATION_MAX} spares: move to a new fleet`);
  return { ...member, certifier: successor.name, spare: spare.name, room: { pages, accounts } };
}

function replaceNode(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const plan = sparePlanOf(params);
  const { node, certifier } = plan;
  const old = params.old?.name;
  const existing = namesIn(existingIn(params));
  return {
    name: 'replace-node',
    title: `${certifier} replaces the token of ${node.name}: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, tokensIn(params)),
      unlockStep(params, existing),
      ...existing.map(identifyTokenStep),
      ...certifierSteps(plan),
      ...(old === undefined ? [] : drillSteps(plan, old)),
      ...successorSteps(plan),
      ...attendedSpareSteps(params, plan),
      ...(old === undefined ? [] : destroyOldSteps(plan, old)),
      closingStep([CERTIFIED, requestStepId(certifier), ...(old === undefined ? [] : [emptyStepId(old)])]),
    ],
    nextSteps: [
      `Have ${requestFile(certifier).join('/')} certified. Put the certificate chain where the configuration of ${node.name} says (public.tlsCertificateFile).`,
      `Put ${successionFileName(node.name)} beside its entryFile. Name ${certifier} and the ceremony "${params.successor.ceremony}" in its configuration (token), and give it an empty store.`,
      'Start the node as usual. It gets its shares and counters from the others, and then /ready says that it votes.',
      ...afterSpare(plan),
      old === undefined
        ? 'The old token counts as not destroyed. Destroy its cards, and the HSM if you can.'
        : `Destroy the cards of ${old}, and ${COPIES_FILE} wherever else you have it.`,
    ],
  };
}

export const replaceNodeKind: CeremonyKind = {
  name: 'replace-node',
  description: "make a node's spare its token, give it a new spare, and destroy the old token if it works",
  plan: replaceNode,
  derive: (params, recorded) => attendedSpareOutcome(parse(params), sparePlanOf(parse(params)), recorded),
  attended: {
    parse,
    locations: (params) => locationsOf(tokensIn(parse(params))),
    cards: (params) => cardsOf(existingIn(parse(params))),
    template: (options) => spareTemplate(options, true),
    // The rehearsal always replaces a first token, in a fleet without accounts.
    prepare: async (folder, value, prompter, prerequisite) => {
      const params = parse(value);
      const { name } = sparePlanOf(params).node;
      const { successor } = params;
      const old = {
        name,
        ceremony: params.old?.ceremony ?? 'the first fleet',
        token: { softhsm: `../${name}` },
      };
      const custodians = params.custody.custodians.map((custodian) => ({ name: custodian.name }));
      const shared = { ...params, custody: { ...params.custody, custodians } };
      const named = (ceremony: string) => ({ ...shared, ceremony });
      const entry = await rehearseExistingFleet(
        folder,
        named(old.ceremony),
        parseEntry(params.entry),
        prompter,
        prerequisite,
      );
      const { files } = await prerequisite(PREPARE_SPARE, join(folder, 'before-spare'), {
        ...prerequisiteParameters(named(successor.ceremony), prompter, []),
        entry: entry.line,
        node: old,
        spare: { name: successor.name, token: { softhsm: `../${successor.name}` } },
        pages: 1,
      });
      const succession = files[successionFileName(name)] ?? '';
      const header = { format: DRILL_FORMAT, node: successionIn(entry, succession).node.id, site: name };
      writeFileSync(join(folder, COPIES_FILE), `${JSON.stringify(header)}\n{"shares":0}\n`);
      return {
        ...shared,
        entry: entry.line,
        succession,
        ...(params.old && { old }),
      };
    },
  },
};
