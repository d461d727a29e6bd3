/** The ceremony in which a token that took over without a spare (take-over.ts) gets one. Its node keeps running. */
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import { existingToken } from '../steps/existing-fleet.ts';
import { certifierSteps } from '../steps/spare.ts';
import { type Certifying, certifyingKind } from './certifying.ts';
import type { CeremonyKind } from './kind.ts';
import { parametersParser } from './parameters.ts';
import { attendedSpareSteps, spareParameters } from './prepare-spare.ts';
import { sparePlanOf } from './replace-node.ts';

export const NEXT_SPARE = 'next-spare';

const parse = parametersParser(
  v.pipe(
    v.strictObject({ ...spareParameters, succession: v.string(), certifier: existingToken }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

function read(params: ReturnType<typeof parse>): Certifying {
  const plan = sparePlanOf({ ...params, successor: params.certifier });
  return {
    title: `${plan.spare} becomes the spare of ${plan.node.name}`,
    entry: parseEntry(params.entry),
    plan,
    existing: [params.certifier],
    steps: [...certifierSteps(plan), ...attendedSpareSteps(params, plan)],
  };
}

export const nextSpareKind: CeremonyKind = certifyingKind(
  { name: NEXT_SPARE, description: 'make the spare of a running successor, and certify it' },
  parse,
  read,
);
