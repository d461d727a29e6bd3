/**
 * Makes a token on a new appliance, as the future spare of a site in TPM custody. It gets no share until it has waited in
 * the log, and the site has certified it (certify-spare.ts).
 */
import { spareChangeOf } from '#appliance/custody';
import { fail, toId } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import { closingStep, openingStep } from '../steps/common.ts';
import { nodeTokenSteps } from '../steps/node-token.ts';
import { copiesStep } from '../steps/spare.ts';
import { custodyOutcome, custodySteps, recordedCustody } from '../steps/tpm-custody.ts';
import { type CeremonyKind, locationsOf } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import { newTokenSteps, spareParameters } from './prepare-spare.ts';

export const PROPOSE_SPARE = 'propose-spare';

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...spareParameters,
      /** The identity key of the site's active token. */
      certifier: v.string(),
      /** The sealing key of the spare that the new token is to replace, if any. */
      replaces: v.optional(v.string()),
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

export const proposeSpareKind: CeremonyKind = {
  name: PROPOSE_SPARE,
  description: 'make a token on an appliance, which is to wait in the log as a spare',
  plan: (value) => {
    const params = parse(value);
    const { spare } = params;
    const filling = [
      copiesStep(spare.name),
      ...nodeTokenSteps(spare.name, params),
      ...custodySteps([spare], () => ({ entry: parseEntry(params.entry) })),
    ];
    return {
      name: PROPOSE_SPARE,
      title: `The token ${spare.name}, which is to wait in the log: ${params.ceremony}`,
      participants: { ...params.people, custodians: params.custody.custodians },
      parameters: asFacts(params),
      steps: [
        openingStep(params),
        ...newTokenSteps(params, filling),
        closingStep(filling.map(({ id }) => id)),
      ],
    };
  },
  derive: (value, recorded) => {
    const { spare, entry, certifier, replaces } = parse(value);
    const { appliance, published } =
      custodyOutcome([spare], { entry: parseEntry(entry) }, recorded).custody?.[0] ??
      fail('malformed', 'spare: expected a token on an appliance');
    const { host, held } = recordedCustody(recorded, spare.name);
    const firmwarePrograms = host.firmwarePrograms?.map(toId) ?? [];
    const change = {
      ...spareChangeOf(certifier, { ...published.host, firmwarePrograms }, held),
      ...(replaces !== undefined && { replaces }),
    };
    return { files: {}, proposedSpare: { name: spare.name, token: spare.token, appliance, change } };
  },
  attended: { parse, locations: (params) => locationsOf([parse(params).spare]) },
};
