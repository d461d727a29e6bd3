/**
 * A fleet for development and tests, with software tokens instead of HSMs, and all nodes on one machine. The
 * ceremony of a real fleet has the same token steps (steps/node-token.ts), and derives the entry in the same way
 * (steps/fleet-entry.ts).
 */

import type { Condition, Plan, Step } from '../plan.ts';
import type { TokenWorkspace } from '../steps/create-key.ts';
import {
  accountsStep,
  type DevelopmentFolder,
  entryStep,
  nodeStep,
  profileStep,
  tlsStep,
} from '../steps/development-files.ts';
import { enrolSteps } from '../steps/enrol-host.ts';
import { deriveEntry, ENTRY_FILE } from '../steps/fleet-entry.ts';
import { developmentTokenStep, nodeTokenSteps } from '../steps/node-token.ts';
import { type DevelopmentNode, parseDevelopmentParameters } from './development-parameters.ts';
import type { CeremonyKind } from './kind.ts';

export const DEVELOPMENT_FLEET = 'development-fleet';

/**
 * Builds the plan of a development fleet.
 * @throws `malformed`
 */
export function developmentFleet(value: unknown): Plan<DevelopmentFolder & TokenWorkspace> {
  const params = parseDevelopmentParameters(value);
  const tokens = params.nodes.some(({ module }) => module !== undefined)
    ? 'software tokens, which protect'
    : 'SoftHSM, which protects';
  return {
    name: DEVELOPMENT_FLEET,
    title: `A development fleet of ${params.nodes.length} nodes on ${tokens} nothing`,
    parameters: params,
    steps: [
      ...params.nodes.flatMap((node) => tokenSteps(node, params.pages)),
      ...enrolSteps(params.nodes),
      entryStep(params),
      tlsStep(params),
      ...params.nodes.map((node) => nodeStep(params, node)),
      accountsStep(params),
      profileStep(params),
    ],
  };
}

/**
 * Builds the steps for a node's token. Modules other than SoftHSM allow more misuse. That is only recorded, because
 * nobody attends to approve an exception, and a development entry promises no security.
 */
function tokenSteps({ name, module }: DevelopmentNode, pages: number): Step<TokenWorkspace>[] {
  const steps = [developmentTokenStep(name), ...nodeTokenSteps(name, { pages })];
  return module === undefined
    ? steps
    : steps.map((step) => ({ ...step, postconditions: step.postconditions.map(onlyRecorded) }));
}

export const onlyRecorded = (condition: Condition): Condition =>
  condition.excusable
    ? { must: `the transcript shows whether ${condition.must}`, holds: () => true }
    : condition;

export const developmentFleetKind: CeremonyKind = {
  name: DEVELOPMENT_FLEET,
  description: 'make a SoftHSM fleet on this machine; nobody signs, and PINs are in files',
  plan: developmentFleet,
  derive: (parameters, recorded) => {
    const entry = deriveEntry(parseDevelopmentParameters(parameters), recorded);
    return { files: { [ENTRY_FILE]: `${entry.line}\n` }, entry };
  },
};
