/**
 * A spare in TPM custody becomes its node's token. That needs no next spare, which would first have to wait in the
 * log (propose-spare.ts).
 */
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { attendedParameters, DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { entryLine, existingToken, identifyNodeStep, successionIn } from '../steps/existing-fleet.ts';
import { publishedSuccession, successorSteps } from '../steps/replacement.ts';
import { lastOf } from '../steps/spare.ts';
import { requestStepId, requestsOf } from '../steps/tls-request.ts';
import { type CeremonyKind, cardsOf, locationsOf } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';

export const TAKE_OVER = 'take-over';

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...attendedParameters,
      entry: entryLine,
      succession: v.string(),
      successor: existingToken,
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

export const takeOverKind: CeremonyKind = {
  name: TAKE_OVER,
  description: "make a node's spare in TPM custody its token",
  plan: (value) => {
    const params = parse(value);
    const { name } = params.successor;
    const { node, succession } = successionIn(parseEntry(params.entry), params.succession);
    return {
      name: TAKE_OVER,
      title: `${name} replaces the token of ${node.name}: ${params.ceremony}`,
      participants: { ...params.people, custodians: params.custody.custodians },
      parameters: asFacts(params),
      steps: [
        openingStep(params),
        unlockStep(params, [name]),
        identifyTokenStep(name),
        identifyNodeStep(name, lastOf(succession)),
        ...successorSteps({ node, certifier: name }),
        closingStep([requestStepId(name)]),
      ],
    };
  },
  derive: (value, recorded) => {
    const params = parse(value);
    const { succession } = successionIn(parseEntry(params.entry), params.succession);
    return {
      files: requestsOf([params.successor.name], recorded),
      succession: { ...publishedSuccession(succession), takenOver: {} },
    };
  },
  attended: {
    parse,
    locations: (params) => locationsOf([parse(params).successor]),
    cards: (params) => cardsOf([parse(params).successor]),
  },
};
