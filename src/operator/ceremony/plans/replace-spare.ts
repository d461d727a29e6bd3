/**
 * The ceremony that withdraws a site's spare and makes another, if custodians have the site's PINs. The node keeps
 * running. In TPM custody, propose-spare.ts and certify-spare.ts do this.
 */
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import { existingToken, successionIn } from '../steps/existing-fleet.ts';
import { nodeTokenSteps } from '../steps/node-token.ts';
import { copiesStep } from '../steps/spare.ts';
import { custodySteps } from '../steps/tpm-custody.ts';
import { withdrawalParameters, withdrawalPlanOf, withdrawalSteps } from '../steps/withdrawal.ts';
import { type Certifying, certifyingKind } from './certifying.ts';
import type { CeremonyKind } from './kind.ts';
import { parametersParser } from './parameters.ts';
import { newTokenSteps, spareParameters } from './prepare-spare.ts';

export const REPLACE_SPARE = 'replace-spare';

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...spareParameters,
      succession: v.string(),
      certifier: existingToken,
      withdrawal: withdrawalParameters,
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

function read(params: ReturnType<typeof parse>): Certifying {
  const entry = parseEntry(params.entry);
  const names = { certifier: params.certifier.name, spare: params.spare.name };
  const member = successionIn(entry, params.succession);
  const plan = withdrawalPlanOf({ ...member, ...names }, entry, params.withdrawal);
  const filling = [
    copiesStep(plan.spare),
    ...nodeTokenSteps(plan.spare, params),
    ...custodySteps([params.spare], () => ({ entry })),
  ];
  return {
    title: `${plan.spare} replaces the spare ${plan.withdrawn}`,
    entry,
    plan,
    existing: [params.certifier],
    steps: withdrawalSteps(plan, newTokenSteps(params, filling)),
  };
}

export const replaceSpareKind: CeremonyKind = certifyingKind(
  { name: REPLACE_SPARE, description: 'withdraw the spare of a running node, and make and certify another' },
  parse,
  read,
);
