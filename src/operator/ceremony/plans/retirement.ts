/**
 * The ceremony that retires a deployment's fleet. Unlike `retire-fleet`, it records how many users' keys were left
 * in the fleet, skips lost tokens, and makes no fleet entry: `holdfast deploy` derives the entries.
 */
import { fail } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { attendedParameters, DISTINCT_PARTICIPANTS, hasDistinctParticipants } from '../participants.ts';
import type { Step } from '../plan.ts';
import { closingStep, identifyTokenStep, OPENING, openingStep, unlockStep } from '../steps/common.ts';
import { destroyTokenSteps, emptyStepId } from '../steps/destroy-token.ts';
import {
  entryLine,
  existingToken,
  firstSuccessionIn,
  identifyNodeStep,
  identifyStepId,
  successionIn,
} from '../steps/existing-fleet.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';

export const RETIREMENT = 'retirement';
const DECISION = 'fleet/decision';

export const lastCount = v.strictObject({
  left: v.union([v.int(0), v.literal('unknown')]),
  /** When the last node stopped answering. */
  stopped: v.isoTime(),
  /**
   * The sites that were not confirmed to be stopped at that time, if there are enough of them for a quorum.
   */
  unreachable: v.exactOptional(v.array(v.string())),
});
export type LastCount = v.Output<typeof lastCount>;

const token = v.strictObject({
  ...existingToken.entries,
  /**
   * The succession file of the token's site, if the site ever had a spare. `incarnation` is the token's
   * position in it.
   */
  succession: v.optional(v.string()),
  incarnation: v.int(0),
});

const parse = parametersParser(
  v.pipe(
    v.strictObject({
      ...attendedParameters,
      ...lastCount.entries,
      entry: entryLine,
      tokens: v.list(token, 0, 14),
      lost: v.array(v.string()),
    }),
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  ),
);
type Retirement = ReturnType<typeof parse>;

function tokensOf(params: Retirement) {
  const entry = parseEntry(params.entry);
  return params.tokens.map(({ name, succession: text, incarnation }) => {
    const { succession } = text === undefined ? firstSuccessionIn(entry, name) : successionIn(entry, text);
    const keys =
      succession.incarnations[incarnation] ?? fail('malformed', `${name} is no token of the fleet`);
    return { name, keys, hasSpare: incarnation < succession.steps.length };
  });
}

function decisionStep({ tokens, lost, left, stopped }: Retirement): Step<unknown> {
  const statements = [
    `no node of this fleet has run since ${stopped}, and none will start again`,
    'the newest fleet has a snapshot from after the last move, or we do without one',
    ...(lost.length > 0 ? [`these tokens are dead, or were erased by other means: ${lost.join(', ')}`] : []),
    `the number of keys that have not moved, and that their owners now lose for ever, is ${left}`,
  ];
  return {
    id: DECISION,
    role: 'observer',
    title: 'decide to destroy the fleet',
    dependsOn: [OPENING, ...namesIn(tokens).map(identifyStepId)],
    confirm: statements.map((statement) => ({ by: 'observer', statement })),
    readBack: async () => ({ left }),
    postconditions: [{ must: 'the transcript has that number', holds: (facts) => facts['left'] === left }],
  };
}

export const retirementKind: CeremonyKind = {
  name: RETIREMENT,
  description: 'destroy the keys of a fleet that has a successor',
  plan: (value) => {
    const params = parse(value);
    const tokens = tokensOf(params);
    const names = namesIn(tokens);
    // The operator confirms this for each token, because the ceremony may be continued on another day.
    const confirm = [{ by: 'operator', statement: `no node has run since ${params.stopped}` }] as const;
    return {
      name: RETIREMENT,
      title: `The end of fleet ${parseEntry(params.entry).fleets[0]?.fleet.id.slice(0, 8)}: ${params.ceremony}`,
      participants: { ...params.people, custodians: params.custody.custodians },
      parameters: asFacts(params),
      steps: [
        openingStep(params, params.tokens),
        ...(names.length > 0 ? [unlockStep(params, names)] : []),
        ...tokens.flatMap(({ name, keys }) => [identifyTokenStep(name), identifyNodeStep(name, keys)]),
        decisionStep(params),
        ...tokens.flatMap(({ name, hasSpare }) =>
          destroyTokenSteps(name, { dependsOn: [DECISION], confirm, hasSpare }),
        ),
        closingStep([DECISION, ...names.map(emptyStepId)]),
      ],
    };
  },
  derive: () => ({ files: {} }),
  attended: {
    parse,
    locations: (params) => locationsOf(parse(params).tokens),
    cards: (params) => cardsOf(parse(params).tokens),
  },
};
