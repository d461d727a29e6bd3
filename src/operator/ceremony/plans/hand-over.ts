/**
 * Moves a site's tokens from custodians' cards to TPM custody (docs/operate/tpm-custody.md). An agent seals the old
 * and the new PINs before it changes one. So after any interruption, either the cards or the agent can open the
 * token.
 */
import { applianceLocation, type PinId } from '#hsm/config';
import { HoldfastError, propertiesOf } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import type { Incarnation } from '#protocol/spares';
import { attendedParameters, DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import type { Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import {
  entryLine,
  existingToken,
  identifyNodeStep,
  identifyStepId,
  tokensIn,
} from '../steps/existing-fleet.ts';
import { bindingFor, custodyOutcome, custodyStep, custodyStepId } from '../steps/tpm-custody.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser, shortText } from './parameters.ts';

export const HAND_OVER = 'hand-over';

const handed = v.strictObject({
  ...existingToken.entries,
  securityOfficer: v.picklist(['cards', 'elsewhere']),
  isSpare: v.boolean(),
  appliance: applianceLocation,
});
const shape = v.strictObject({
  ...attendedParameters,
  entry: entryLine,
  node: shortText,
  succession: v.optional(v.string()),
  tokens: v.list(handed, 1, 2),
});
const parse = parametersParser(
  v.pipe(
    shape,
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

function stepsOf(params: v.Output<typeof shape>, token: v.Output<typeof handed>): Step<CeremonyWorkspace>[] {
  const { name, appliance, securityOfficer } = token;
  const entry = parseEntry(params.entry);
  const { active, spare } = tokensIn(entry, { name: params.node, succession: params.succession });
  const keys = token.isSpare ? (spare as Incarnation) : active;
  const pins: PinId['pin'][] = securityOfficer === 'cards' ? ['user', 'security officer'] : ['user'];
  const agentIn = (workspace: CeremonyWorkspace) => workspace.onAppliance(name, token.token, appliance);
  return [
    identifyTokenStep(name),
    identifyNodeStep(name, keys),
    {
      ...custodyStep(name, appliance, () => ({ entry, keys }), agentIn),
      title: `give the PINs of ${name} to the host at ${appliance.url}, which replaces them`,
      instructions:
        'Nothing but that host may be logged in to the token: a session outlasts the change of a PIN.',
      dependsOn: [identifyStepId(name)],
      execute: async (workspace) => {
        workspace.token(name).close();
        const user = (await workspace.custody.pin(name, 'user')).reveal();
        const officer = pins[1] && (await workspace.custody.pin(name, pins[1])).reveal();
        await agentIn(workspace).handOver({ user, officer }, bindingFor(appliance, { entry }));
      },
    },
    {
      id: `${name}/cards-refused`,
      role: 'observer',
      title: `try the PINs of the cards at ${name}, once each`,
      dependsOn: [custodyStepId(name)],
      readBack: async (workspace) => {
        const accepted: string[] = [];
        for (const pin of pins)
          try {
            await workspace.token(name).changePin(pin, await workspace.custody.pin(name, pin));
            accepted.push(pin);
          } catch (error) {
            if (!(error instanceof HoldfastError && error.code === 'pin-refused')) throw error;
          }
        return { accepted };
      },
      postconditions: [
        {
          must: 'the token refuses them, unless the host has reported that it cannot change its PINs',
          holds: ({ accepted }, recorded) => {
            const { waysBack: residualAccess } = propertiesOf(recorded.get(custodyStepId(name))?.['held']);
            return `${accepted}` === '' || (Array.isArray(residualAccess) && residualAccess.includes('pin'));
          },
        },
      ],
    },
  ];
}

export const handOverKind: CeremonyKind = {
  name: HAND_OVER,
  description: "give a site's tokens to the TPMs of their appliances, so that no card opens them any more",
  plan: (value) => {
    const params = parse(value);
    const steps = params.tokens.flatMap((token) => stepsOf(params, token));
    return {
      name: HAND_OVER,
      title: `The tokens of ${params.node} go to their TPMs: ${params.ceremony}`,
      participants: { ...params.people, custodians: params.custody.custodians },
      parameters: asFacts(params),
      steps: [
        openingStep(params),
        unlockStep(params, namesIn(params.tokens)),
        ...steps,
        closingStep(steps.map(({ id }) => id)),
      ],
    };
  },
  derive: (value, recorded) => {
    const { tokens, entry } = parse(value);
    const located = tokens.map(({ name, appliance }) => ({ name, token: { appliance } }));
    return { files: {}, ...custodyOutcome(located, { entry: parseEntry(entry) }, recorded) };
  },
  attended: {
    parse,
    locations: (params) => locationsOf(parse(params).tokens),
    cards: (params) => cardsOf(parse(params).tokens),
  },
};
