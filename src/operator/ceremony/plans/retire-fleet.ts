/**
 * The ceremony that retires a fleet. It destroys every key of every node and the counters, checks that they
 * are gone, and makes the next fleet entry, in which the fleet is retired. Afterwards no share for this fleet
 * opens anywhere, not even from old copies. The fleet must have been published as retiring before, so that
 * clients had time to move.
 */

import { fail, type Id, isId } from '#protocol/base';
import { type FleetEntry, parseEntry } from '#protocol/fleet';
import * as v from '#protocol/schema';
import {
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Confirmation, Plan, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { requireToken, type TokenFolder } from '../steps/create-key.ts';
import { destroyTokenSteps, emptyStepId } from '../steps/destroy-token.ts';
import {
  entryLine,
  existingNode,
  existingToken,
  identifyNodeStep,
  identifyStepId,
  rehearseExistingFleet,
  successionIn,
  tokensIn,
} from '../steps/existing-fleet.ts';
import { ENTRY_FILE, writeEntryStep } from '../steps/fleet-entry.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import { existingFleetTemplate } from './templates.ts';

const second = v.isoTime();
const shape = v.strictObject({
  ...attendedParameters,
  /** The entry in use, in which the fleet is retiring. */
  entry: entryLine,
  fleet: v.pipe(v.string(), v.check(isId, 'expected the id of the fleet, 64 hex digits')),
  nodes: v.list(v.strictObject({ ...existingNode.entries, spare: v.optional(existingToken) }), 1, 7),
  /** `since` and `validUntil` are the start and end of the next entry's validity. */
  since: second,
  validUntil: second,
});
type RetireFleet = v.Output<typeof shape>;

const parameters = v.pipe(
  shape,
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check(
    (params) =>
      hasEnoughCustodians(params, namesIn(params.nodes.flatMap((node) => [node, node.spare ?? node]))),
    ENOUGH_CUSTODIANS,
  ),
  v.check(isRetiring, 'expected an entry in which this fleet is retiring: clients need time to move'),
  v.check(hasAllNodes, 'expected every node of the fleet: a key that is left opens what was sealed for it'),
  v.check(
    hasAllSpares,
    'expected succession and spare for every node that has a spare: it opens the shares too',
  ),
  v.check(
    ({ entry, since }) => parseEntry(entry).validFrom <= Date.parse(since),
    'since: expected a time after the entry in use began',
  ),
);
const parse = parametersParser(parameters);

function fleetOf({ entry, fleet }: Pick<RetireFleet, 'entry' | 'fleet'>) {
  return parseEntry(entry).fleets.find((candidate) => candidate.fleet.id === fleet);
}

function isRetiring(params: RetireFleet): boolean {
  return fleetOf(params)?.state === 'retiring';
}

function hasAllNodes(params: RetireFleet): boolean {
  const expected = fleetOf(params)?.nodes.map(({ name }) => name) ?? [];
  const given = params.nodes.map(({ name, succession }) =>
    succession === undefined ? name : successionIn(parseEntry(params.entry), succession).node.name,
  );
  return expected.length === given.length && expected.every((name) => given.includes(name));
}

function hasAllSpares(params: RetireFleet): boolean {
  const given = params.nodes.flatMap(({ succession }) =>
    succession === undefined ? [] : successionIn(parseEntry(params.entry), succession).succession,
  );
  return (
    params.nodes.every(({ succession, spare }) => (succession === undefined) === (spare === undefined)) &&
    (fleetOf(params)?.successions ?? []).every(({ node, tokens }) =>
      given.some((succession) => succession.node === node && succession.steps.length >= tokens.length),
    )
  );
}

/** Returns the next entry, which differs only in that the fleet is retired. */
function retiredEntry({
  entry,
  fleet,
  since,
  validUntil,
}: Pick<RetireFleet, 'entry' | 'fleet' | 'since' | 'validUntil'>): FleetEntry {
  const before = parseEntry(entry);
  const value = JSON.parse(entry) as { fleets: { id: Id }[] };
  const fleets = value.fleets.map((other) =>
    other.id === fleet ? { ...other, state: 'retired', since, absent: undefined } : other,
  );
  const next = {
    ...value,
    sequence: before.sequence + 1,
    previous: before.digest,
    validFrom: since,
    validUntil,
    fleets,
  };
  return parseEntry(JSON.stringify(next));
}

function retireFleet(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const tokens = tokensOf(params);
  const names = namesIn(tokens);
  return {
    name: 'retire-fleet',
    title: `The end of fleet ${params.fleet.slice(0, 8)}...: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, tokensOf(params)),
      unlockStep(params, names),
      ...tokens.flatMap(({ name, keys, hasSpare }) => [
        identifyTokenStep(name),
        hasSpare ? identifyNodeStep(name, keys) : refusingSpare(name, identifyNodeStep(name, keys)),
      ]),
      // Nothing is destroyed before every token was identified.
      ...tokens.flatMap(({ name, hasSpare, isSpare }) =>
        destroyTokenSteps(name, {
          dependsOn: names.map(identifyStepId),
          confirm: confirmations(name, isSpare),
          hasSpare,
        }),
      ),
      writeEntryStep(
        'write the next fleet entry, in which the fleet is retired',
        names.map(emptyStepId),
        () => retiredEntry(params),
      ),
      closingStep(['fleet/entry']),
    ],
    nextSteps: [
      `If clients pin the entry: give them ${ENTRY_FILE}, which replaces it.`,
      `If they get it over the air: name the transcript as evidence in the operator's configuration (fleets.evidence), and run "holdfast operator retire ${params.fleet} --retired --config operator.json".`,
      "Destroy the custodians' cards of these tokens, and erase the nodes' disks. Nothing opens what is on them any more.",
    ],
  };
}

/**
 * Makes a step refuse a token that has a spare. A pinned entry lists no spares, so only the token itself can reveal
 * a spare that the parameters leave out.
 */
function refusingSpare(name: string, step: Step<TokenFolder>): Step<TokenFolder> {
  return {
    ...step,
    readBack: async (workspace, recorded) => {
      if ((await requireToken(workspace, name).readSpareMark()) !== undefined)
        fail(
          'not-allowed',
          "the token has a spare, which opens the shares too. Nothing is destroyed: begin again in a new folder, with the node's newest succession file and its spare",
        );
      return step.readBack(workspace, recorded);
    },
  };
}

/** Lists all tokens to destroy, each with the keys that it must have. */
function tokensOf({ entry, nodes }: RetireFleet) {
  return nodes.flatMap(({ spare, ...token }) => {
    const keys = tokensIn(parseEntry(entry), token);
    return [
      { ...token, keys: keys.active, hasSpare: spare !== undefined, isSpare: false },
      ...(spare && keys.spare ? [{ ...spare, keys: keys.spare, hasSpare: false, isSpare: true }] : []),
    ];
  });
}

const confirmations = (name: string, isSpare: boolean): Confirmation[] => [
  ...(isSpare ? [] : [{ by: 'operator' as const, statement: `the program of ${name} is stopped for good` }]),
  {
    by: 'observer',
    statement: `the time that clients were given to move to another fleet is over, and I know of no reason to wait`,
  },
];

export const retireFleetKind: CeremonyKind = {
  name: 'retire-fleet',
  description: 'destroy the keys of a fleet, and make the entry that marks it as retired',
  plan: retireFleet,
  derive: (params) => {
    const entry = retiredEntry(parse(params));
    return { files: { [ENTRY_FILE]: `${entry.line}\n` }, entry };
  },
  attended: {
    parse,
    locations: (params) => locationsOf(tokensOf(parse(params))),
    cards: (params) => cardsOf(tokensOf(parse(params))),
    template: (options) => existingFleetTemplate(options, 'retiring'),
    prepare: async (folder, value, prompter, prerequisite) => {
      const params = parse(value);
      const active = await rehearseExistingFleet(
        folder,
        params,
        parseEntry(params.entry),
        prompter,
        prerequisite,
      );
      const entry = active.line.replace('"state":"active"', '"state":"retiring"');
      return { ...params, entry, fleet: active.fleets[0]?.fleet.id };
    },
  },
};
