/**
 * Runs the steps of prepare-spare and replace-node unattended, for a development fleet, whose PINs are in files.
 * Each ceremony uses the folder of the spare that it makes.
 */

import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import type { Plan, Step } from '../plan.ts';
import { identifyTokenStep } from '../steps/common.ts';
import type { TokenFolder } from '../steps/create-key.ts';
import { entryLine, firstSuccessionIn, successionIn } from '../steps/existing-fleet.ts';
import { developmentTokenStep } from '../steps/node-token.ts';
import { destroyOldSteps, drillSteps, spareOutcome, successorSteps } from '../steps/replacement.ts';
import { certifierSteps, type SparePlan, spareSteps } from '../steps/spare.ts';
import { onlyRecorded } from './development-fleet.ts';
import type { CeremonyKind } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';

const NAME = 'development-spare';

const parameters = v.strictObject({
  entry: entryLine,
  node: v.nonEmptyText(),
  /** The node's succession file. With it, the ceremony is a replacement. */
  succession: v.exactOptional(v.string()),
  destroysOld: v.boolean(),
  pages: v.int(1),
  /** The node's PKCS#11 module (local/modules.ts), if it is not SoftHSM. */
  module: v.exactOptional(v.nonEmptyText()),
});
export type DevelopmentSpareParameters = v.Output<typeof parameters>;
const parse = parametersParser(parameters);

/** The label of a node's token, and the name of its folder while it is a spare. */
export const tokenName = (node: string, incarnation: number): string =>
  incarnation === 0 ? node : `${node}-spare-${incarnation}`;

function sparePlanOf({ entry, node, succession, pages }: DevelopmentSpareParameters): SparePlan {
  const member =
    succession === undefined
      ? firstSuccessionIn(parseEntry(entry), node)
      : successionIn(parseEntry(entry), succession);
  const { length } = member.succession.steps;
  return {
    ...member,
    certifier: tokenName(node, length),
    spare: tokenName(node, length + 1),
    room: { pages },
  };
}

export function developmentSpare(value: unknown): Plan<TokenFolder> {
  const params = parse(value);
  const plan = sparePlanOf(params);
  const old = params.destroysOld ? tokenName(params.node, plan.succession.steps.length - 1) : undefined;
  const identify = (token: string): Step<TokenFolder> => ({ ...identifyTokenStep(token), dependsOn: [] });
  const making = [developmentTokenStep(plan.spare), ...spareSteps(plan)];
  const tolerant = (step: Step<TokenFolder>): Step<TokenFolder> =>
    params.module === undefined ? step : { ...step, postconditions: step.postconditions.map(onlyRecorded) };
  const steps = [
    identify(plan.certifier),
    ...certifierSteps(plan),
    ...(old === undefined ? [] : [identify(old), ...drillSteps(plan, old)]),
    ...(params.succession === undefined ? [] : successorSteps(plan).map(tolerant)),
    ...making.map(tolerant),
    ...(old === undefined ? [] : destroyOldSteps(plan, old)),
  ];
  return {
    name: NAME,
    title: `A spare for ${plan.certifier} in a development fleet, which protects nothing`,
    parameters: asFacts(params),
    steps: steps.map((step) => ({ ...step, confirm: [] })),
  };
}

export const developmentSpareKind: CeremonyKind = {
  name: NAME,
  description: 'make a spare or replace a token in a development fleet',
  plan: developmentSpare,
  derive: (params, recorded) => spareOutcome(sparePlanOf(parse(params)), recorded),
};
