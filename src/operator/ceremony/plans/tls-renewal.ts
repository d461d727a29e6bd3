/**
 * Renews the TLS keys of nodes in a fleet that stays in use. It destroys the old key, makes a new one in the
 * same token with the same label, and makes a request for its certificate. Identity and sealing keys are
 * compared with the fleet entry, and stay. A node is down until it has its new certificate, so one ceremony
 * may not take so many nodes that the others cannot form a quorum.
 */

import { NODE_KEYS } from '#hsm/config';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import {
  type AttendedParameters,
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { createKeyStep } from '../steps/create-key.ts';
import { destroyKeyStep } from '../steps/destroy-key.ts';
import {
  entryLine,
  existingNode,
  identifyNodeStep,
  identifyStepId,
  rehearseExistingFleet,
  tokensIn,
} from '../steps/existing-fleet.ts';
import { keyStepId, nodeMisuseStep } from '../steps/node-token.ts';
import { requestStepId, requestsOf, tlsRequestStep } from '../steps/tls-request.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import { existingFleetTemplate } from './templates.ts';

export const TLS_RENEWAL = 'tls-renewal';

const parameters = v.pipe(
  v.strictObject({ ...attendedParameters, entry: entryLine, nodes: v.list(existingNode, 1, 7) }),
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check((params) => hasEnoughCustodians(params, namesIn(params.nodes)), ENOUGH_CUSTODIANS),
  v.check(
    (params) => leavesQuorum(params),
    'expected so few nodes that the others of their fleet are a quorum: renew the rest in another ceremony',
  ),
);

type TlsRenewal = v.Output<typeof parameters>;
const parse = parametersParser(parameters);

function leavesQuorum({
  entry,
  nodes,
}: {
  readonly entry: string;
  readonly nodes: readonly v.Output<typeof existingNode>[];
}): boolean {
  const stopped = nodes.map((node) => tokensIn(parseEntry(entry), node).node.name);
  return parseEntry(entry).fleets.every(
    ({ fleet, nodes: all }) =>
      all.length - all.filter(({ name }) => stopped.includes(name)).length >= fleet.quorum,
  );
}

function tlsRenewal(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const names = namesIn(params.nodes);
  return {
    name: TLS_RENEWAL,
    title: `New TLS keys for ${names.join(', ')}: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, params.nodes),
      unlockStep(params, names),
      ...params.nodes.flatMap((node) => renewalSteps(node, params)),
      closingStep(names.map(requestStepId)),
    ],
    nextSteps: names.flatMap((name) => [
      `Have ${name}/tls.csr certified. Put the certificate chain where the configuration of ${name} says (public.tlsCertificateFile).`,
      `Start ${name}, and wait until its /ready answers 200. Only then hold the next ceremony.`,
    ]),
  };
}

function renewalSteps(token: TlsRenewal['nodes'][number], { entry }: TlsRenewal): Step<CeremonyWorkspace>[] {
  const { name } = token;
  const { node, active } = tokensIn(parseEntry(entry), token);
  const destroyStepId = `${name}/tls-gone`;
  const create = createKeyStep(keyStepId(name, 'tls'), name, NODE_KEYS.tls, 'for TLS', [destroyStepId]);
  return [
    identifyTokenStep(name),
    identifyNodeStep(name, active),
    destroyKeyStep({
      id: destroyStepId,
      token: name,
      spec: NODE_KEYS.tls,
      purpose: 'for TLS',
      dependsOn: [identifyStepId(name)],
      publicKey: (recorded) => recorded.get(identifyStepId(name))?.['tls'],
      confirm: [
        {
          by: 'operator',
          statement: `the program of ${name} is stopped, and every node of its fleet that this ceremony does not name is up`,
        },
      ],
    }),
    {
      ...create,
      postconditions: [
        ...create.postconditions,
        {
          must: 'the new key differs from the old one',
          holds: ({ publicKey }, recorded) => publicKey !== recorded.get(identifyStepId(name))?.['tls'],
        },
      ],
    },
    nodeMisuseStep(name, [keyStepId(name, 'tls')]),
    tlsRequestStep(name, node.url),
  ];
}

export const tlsRenewalKind: CeremonyKind = {
  name: TLS_RENEWAL,
  description: 'make new TLS keys and certificate requests for nodes of an existing fleet',
  plan: tlsRenewal,
  derive: (params, recorded) => ({ files: requestsOf(namesIn(parse(params).nodes), recorded) }),
  attended: {
    parse,
    locations: (params) => locationsOf(parse(params).nodes),
    cards: (params) => cardsOf(parse(params).nodes),
    template: (options) => existingFleetTemplate({ ...options, nodes: 1 }, 'active'),
    prepare: async (folder, value, prompter, prerequisite) => {
      const params: AttendedParameters & TlsRenewal = parse(value);
      return {
        ...params,
        entry: (await rehearseExistingFleet(folder, params, parseEntry(params.entry), prompter, prerequisite))
          .line,
      };
    },
  },
};
