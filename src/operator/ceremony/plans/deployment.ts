/**
 * The one sitting of a new deployment. It joins three ceremonies, with one handover of cards: the key that
 * signs the release (release-signing.ts), the fleet (first-fleet.ts) and the spares (prepare-spare.ts).
 * `holdfast deploy ceremony` takes its parameters from the deployment file.
 */
import * as v from '#protocol/schema';
import {
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Facts, Plan, RecordedFacts } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import {
  CUSTODY_PROOF,
  closingStep,
  custodyProofStep,
  handoverStep,
  OPENING,
  openingStep,
} from '../steps/common.ts';
import { enrolSteps } from '../steps/enrol-host.ts';
import { firstSuccessionIn, namedToken } from '../steps/existing-fleet.ts';
import { deriveEntry, ENTRY_FILE } from '../steps/fleet-entry.ts';
import { prepareToken } from '../steps/prepare-token.ts';
import { spareOutcome } from '../steps/replacement.ts';
import { releaseNote, signReleaseSteps } from '../steps/sign-release.ts';
import { CERTIFIED, certifiedStepId, firstSpareSteps, type SparePlan } from '../steps/spare.ts';
import { requestsOf } from '../steps/tls-request.ts';
import { type Binding, custodyOutcome, custodySteps } from '../steps/tpm-custody.ts';
import { fleetParameters, fleetSteps, spreadWarnings } from './first-fleet.ts';
import { type CeremonyKind, locationsOf, type NamedToken, namesIn, type Outcome } from './kind.ts';
import { asFacts, parametersParser, shortText } from './parameters.ts';
import { createKeySteps } from './release-signing.ts';
import { type KeyedToken, releaseToSign, vkeyOf } from './release-signing-parameters.ts';

export const DEPLOYMENT = 'deployment';

const shape = v.strictObject({
  ...fleetParameters,
  spares: v.array(v.strictObject({ ...namedToken.entries, node: v.string() })),
  signing: v.strictObject({ ...namedToken.entries, keyName: shortText }),
  release: releaseToSign,
});
export type DeploymentParameters = v.Output<typeof shape>;

const tokensIn = ({ signing, nodes, spares }: DeploymentParameters): NamedToken[] => [
  signing,
  ...nodes,
  ...spares,
];
const signerIn = ({ signing }: DeploymentParameters): KeyedToken => ({ ...signing, for: 'code' });

const parse = parametersParser(
  v.pipe(
    shape,
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
    v.check((params) => hasEnoughCustodians(params, namesIn(tokensIn(params))), ENOUGH_CUSTODIANS),
  ),
);

/** The node's keys are known only when its steps are on record. */
function sparePlanOf(
  params: DeploymentParameters,
  { node, name }: DeploymentParameters['spares'][number],
  recorded: RecordedFacts,
): SparePlan {
  const member = firstSuccessionIn(deriveEntry(params, recorded), node);
  return { ...member, certifier: node, spare: name, pages: params.pages };
}

const bindingOf = (params: DeploymentParameters, recorded: RecordedFacts): Binding => ({
  entry: deriveEntry(params, recorded),
  releaseKey: vkeyOf(signerIn(params), recorded).text,
});

function deployment(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const { nodes, spares, pages, release } = params;
  const [signer, names] = [signerIn(params), namesIn(tokensIn(params))];
  const prepared = [
    prepareToken(signer, false),
    ...[...nodes, ...spares].map((one) => prepareToken(one, true)),
  ];
  const [inspect, initialise] = [
    prepared.flatMap((steps) => steps.slice(0, 1)),
    prepared.flatMap((steps) => steps.slice(1)),
  ];
  const binding = (tokens: readonly NamedToken[]) =>
    tokens.flatMap((token) => {
      const awaitsFirstSpare = spares.some(({ node }) => node === token.name);
      return custodySteps([token], (recorded) => ({ ...bindingOf(params, recorded), awaitsFirstSpare }));
    });
  const making = [
    ...createKeySteps(signer),
    ...signReleaseSteps(release, [signer]),
    ...fleetSteps(params),
    ...binding(nodes),
    ...spares.flatMap((spare) =>
      firstSpareSteps(
        { certifier: spare.node, spare: spare.name, pages },
        (recorded) => sparePlanOf(params, spare, recorded),
        binding([spare]),
      ).map((step) => ({ ...step, dependsOn: [CUSTODY_PROOF, 'fleet/entry', ...step.dependsOn] })),
    ),
  ];
  return {
    name: DEPLOYMENT,
    title: `A release key, ${nodes.length} nodes and ${spares.length} spares: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params),
      ...enrolSteps(nodes, [OPENING]),
      handoverStep(params, names),
      // A wrong slot is then found while no token is touched.
      ...inspect,
      ...initialise,
      custodyProofStep(params, names),
      ...making,
      closingStep(making.map(({ id }) => id)),
    ],
  };
}

function derive(value: Facts, recorded: RecordedFacts): Outcome {
  const params = parse(value);
  const entry = deriveEntry(params, recorded);
  const spares = params.spares.map((spare) =>
    spareOutcome(
      sparePlanOf(params, spare, recorded),
      new Map([[CERTIFIED, recorded.get(certifiedStepId(spare.node)) ?? {}]]),
    ),
  );
  return {
    files: {
      'keys.vkey': `${vkeyOf(signerIn(params), recorded).text}\n`,
      'manifest.note': releaseNote(params.release, [signerIn(params)], recorded),
      [ENTRY_FILE]: `${entry.line}\n`,
      ...requestsOf(namesIn(params.nodes), recorded),
      ...Object.fromEntries(spares.flatMap(({ files }) => Object.entries(files))),
    },
    entry,
    successions: spares.flatMap(({ succession }) => succession ?? []),
    ...custodyOutcome(tokensIn(params), bindingOf(params, recorded), recorded),
  };
}

export const deploymentKind: CeremonyKind = {
  name: DEPLOYMENT,
  description: "make the release signing key, the nodes' keys and the spares of a deployment file",
  plan: deployment,
  derive,
  attended: {
    parse,
    warnings: (params) => spreadWarnings(parse(params), 'regions'),
    locations: (params) => locationsOf(tokensIn(parse(params))),
  },
};
