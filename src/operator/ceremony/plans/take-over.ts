/**
 * The ceremony in which the spares of one or more sites become their nodes' active tokens. It needs no blank token,
 * because new spares are made later (next-spare.ts, or in TPM custody propose-spare.ts).
 */
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import {
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  hasDistinctParticipants,
  thresholdAttendance,
} from '../participants.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { entryLine, existingToken, identifyNodeStep, successionIn } from '../steps/existing-fleet.ts';
import { publishedSuccession, successorSteps } from '../steps/replacement.ts';
import { lastOf } from '../steps/spare.ts';
import { requestStepId, requestsOf } from '../steps/tls-request.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';

export const TAKE_OVER = 'take-over';

const siteParameters = { succession: v.string(), successor: existingToken };

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...attendedParameters,
      attendance: thresholdAttendance,
      entry: entryLine,
      ...siteParameters,
      /** Further sites with the same custodians. Release 0.5 verifies only transcripts without them. */
      others: v.optional(v.list(v.strictObject(siteParameters), 1, 6)),
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);

function sitesIn(params: ReturnType<typeof parse>) {
  const entry = parseEntry(params.entry);
  return [params, ...(params.others ?? [])].map(({ successor, succession }) => ({
    ...successor,
    ...successionIn(entry, succession),
  }));
}

export const takeOverKind: CeremonyKind = {
  name: TAKE_OVER,
  description: "make spares their nodes' tokens",
  plan: (value) => {
    const params = parse(value);
    const sites = sitesIn(params);
    const changes = sites.map(({ name, node }) => `${name} replaces the token of ${node.name}`);
    return {
      name: TAKE_OVER,
      title: `${changes.join(', ')}: ${params.ceremony}`,
      participants: { ...params.people, custodians: params.custody.custodians },
      parameters: asFacts(params),
      steps: [
        openingStep(params, sitesIn(params)),
        unlockStep(params, namesIn(sites)),
        ...sites.flatMap(({ name, node, succession }) => [
          identifyTokenStep(name),
          identifyNodeStep(name, lastOf(succession)),
          ...successorSteps({ node, certifier: name }),
        ]),
        closingStep(namesIn(sites).map(requestStepId), params),
      ],
    };
  },
  derive: (value, recorded) => {
    const sites = sitesIn(parse(value));
    const successions = sites.map(({ succession }) => ({
      ...publishedSuccession(succession),
      takenOver: {},
    }));
    const [succession, second] = successions;
    return {
      files: requestsOf(namesIn(sites), recorded),
      ...(succession && !second ? { succession } : { successions }),
    };
  },
  attended: {
    parse,
    locations: (params) => locationsOf(sitesIn(parse(params))),
    cards: (params) => cardsOf(sitesIn(parse(params))),
  },
};
