/**
 * The single ceremony of a new deployment. It joins three ceremonies, with one handover of cards: the key
 * that signs the release (release-signing.ts), the fleet (first-fleet.ts) and the spares (prepare-spare.ts).
 * With `root` it joins a fourth, the operator's keys and the first root (operator-keys.ts). `holdfast deploy
 * ceremony` takes its parameters from the deployment file.
 */

import * as v from '#protocol/schema';
import { WAIT_SECONDS } from '#protocol/trust';
import { HANDOVER } from '../cards/custody.ts';
import {
  checklistsParameter,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Facts, Plan, RecordedFacts, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { type Checklist, TOKENS_CHECKLIST, withChecklist } from '../steps/checklist.ts';
import {
  CUSTODY_PROOF,
  closingStep,
  custodyProofStep,
  HSM_TOPIC,
  handoverStep,
  OPENING,
  openingStep,
} from '../steps/common.ts';
import { enrolSteps } from '../steps/enrol-host.ts';
import { firstSuccessionIn, namedToken } from '../steps/existing-fleet.ts';
import { deriveEntry, ENTRY_FILE } from '../steps/fleet-entry.ts';
import { prepareToken, withSharedAdoption } from '../steps/prepare-token.ts';
import { spareOutcome } from '../steps/replacement.ts';
import { releaseNote, signReleaseSteps } from '../steps/sign-release.ts';
import { ROOT_FILE } from '../steps/sign-root.ts';
import { CERTIFIED, certifiedStepId, firstSpareSteps, type SparePlan } from '../steps/spare.ts';
import { requestsOf } from '../steps/tls-request.ts';
import { type BindingInputs, custodyOutcome, custodySteps } from '../steps/tpm-custody.ts';
import { fleetParameters, fleetSteps, spreadWarnings } from './first-fleet.ts';
import { type CeremonyKind, locationsOf, type NamedToken, namesIn, type Outcome } from './kind.ts';
import { firstRoot, firstRootSteps, partnerKeyLines, rootOf, rootTokensIn } from './operator-keys.ts';
import { asFacts, parametersParser, shortText } from './parameters.ts';
import { createKeySteps } from './release-signing.ts';
import { type KeyedToken, releaseToSign, vkeyOf } from './release-signing-parameters.ts';

export const DEPLOYMENT = 'deployment';

const shape = v.strictObject({
  ...fleetParameters,
  spares: v.array(v.strictObject({ ...namedToken.entries, node: v.string() })),
  signing: v.strictObject({ ...namedToken.entries, keyName: shortText }),
  release: releaseToSign,
  root: v.optional(firstRoot),
  checklists: checklistsParameter,
});
export type DeploymentParameters = v.Output<typeof shape>;

const tokensIn = ({ signing, nodes, spares, root }: DeploymentParameters): NamedToken[] => [
  signing,
  ...nodes,
  ...spares,
  ...(root ? rootTokensIn(root) : []),
];
const signerIn = ({ signing }: DeploymentParameters): KeyedToken => ({ ...signing, for: 'code' });

const parse = parametersParser(
  v.pipe(
    shape,
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
    v.check((params) => hasEnoughCustodians(params, namesIn(tokensIn(params))), ENOUGH_CUSTODIANS),
  ),
);

/** Builds a spare's plan from the recorded steps, because the node's keys are known only from those. */
function sparePlanOf(
  params: DeploymentParameters,
  { node, name }: DeploymentParameters['spares'][number],
  recorded: RecordedFacts,
): SparePlan {
  const member = firstSuccessionIn(deriveEntry(params, recorded), node);
  return { ...member, certifier: node, spare: name, room: params };
}

const bindingOf = (params: DeploymentParameters, recorded: RecordedFacts): BindingInputs => ({
  entry: deriveEntry(params, recorded),
  releaseKey: vkeyOf(signerIn(params), recorded).text,
});

/**
 * Returns the fleets for which the root is to require TPM custody. It does so if the hosts attest TPM custody for
 * every token and spare, with no residual access and the full waiting time.
 */
function demandedCustody(params: DeploymentParameters, recorded: RecordedFacts): string[] | undefined {
  const tokens = [...params.nodes, ...params.spares];
  const binding = bindingOf(params, recorded);
  const { custody = [] } = custodyOutcome(tokens, binding, recorded);
  const closed = custody.filter(
    ({ published }) => published.waysBack.length === 0 && published.waitSeconds >= WAIT_SECONDS,
  );
  return closed.length === tokens.length ? binding.entry.fleets.map(({ fleet }) => fleet.id) : undefined;
}

const idsOf = (steps: readonly Step<never>[]): string[] => steps.map(({ id }) => id);

function deployment(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const { nodes, spares, release, root } = params;
  const signer = signerIn(params);
  const names = namesIn(tokensIn(params));
  const prepared = [
    prepareToken(signer, false),
    ...[...nodes, ...spares].map((token) => prepareToken(token, true)),
    ...(root ? rootTokensIn(root) : []).map((token) => prepareToken(token, false)),
  ];
  const inspect = prepared.flatMap((steps) => steps.slice(0, 1));
  const initialise = prepared.flatMap((steps) => steps.slice(1));
  const binding = (tokens: readonly NamedToken[]) =>
    tokens.flatMap((token) => {
      const awaitsFirstSpare = spares.some(({ node }) => node === token.name);
      return custodySteps([token], (recorded) => ({ ...bindingOf(params, recorded), awaitsFirstSpare }));
    });
  const signing = [...createKeySteps(signer), ...signReleaseSteps(release, [signer])];
  const fleet = [
    ...fleetSteps(params),
    ...binding(nodes),
    ...spares.flatMap((spare) =>
      firstSpareSteps(
        { certifier: spare.node, spare: spare.name, room: params },
        (recorded) => sparePlanOf(params, spare, recorded),
        binding([spare]),
      ).map((step) => ({ ...step, dependsOn: [CUSTODY_PROOF, 'fleet/entry', ...step.dependsOn] })),
    ),
  ];
  const rooting = root ? firstRootSteps(root, (recorded) => demandedCustody(params, recorded)) : [];
  const enrolling = enrolSteps(nodes, [OPENING]);
  const making = [...signing, ...fleet, ...rooting];
  const steps: readonly Step<CeremonyWorkspace>[] = [
    openingStep(params, tokensIn(params)),
    ...enrolling,
    handoverStep(params, names),
    // Inspect all slots before initialising any, so that a wrong slot is found while every token is
    // untouched.
    ...(params.checklists ? withSharedAdoption(inspect, tokensIn(params)) : inspect),
    ...initialise,
    custodyProofStep(params, names),
    ...making,
    closingStep(idsOf(making)),
  ];
  const checklists: Checklist[] = [
    // No checklist includes the confirmation of the card handover, because after an interruption the handover may
    // be repeated on another day.
    {
      id: 'checklist/room',
      title: 'look at the room and the machine',
      of: [OPENING],
      before: OPENING,
    },
    {
      id: 'checklist/hosts',
      title: 'agree to the hosts and spares',
      of: idsOf([...enrolling, ...fleet]),
      before: HANDOVER,
    },
    {
      id: 'checklist/sources',
      title: 'vouch for the release and the keys',
      of: idsOf([...signing, ...rooting]),
      shows: root && partnerKeyLines(root),
      before: HANDOVER,
    },
    { id: TOKENS_CHECKLIST, title: HSM_TOPIC, of: idsOf(inspect), before: initialise[0]?.id ?? '' },
  ];
  return {
    name: DEPLOYMENT,
    title: `A release key, ${root ? 'a root, ' : ''}${nodes.length} nodes and ${spares.length} spares: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    // Earlier releases used checklists only with a root, and their transcripts must still match.
    steps: params.checklists || root ? checklists.reduce(withChecklist, steps) : steps,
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
      ...(params.root && {
        [ROOT_FILE]: rootOf(params.root, () => demandedCustody(params, recorded), recorded),
      }),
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
