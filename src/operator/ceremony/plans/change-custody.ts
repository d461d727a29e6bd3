/**
 * Gives existing tokens of any kind new PINs, and their custodians new cards: after a card was lost, or when a
 * custodian leaves (docs/operate/ceremonies.md). No key changes.
 */
import { join } from 'node:path';
import * as v from '#protocol/schema';
import {
  type AttendedParameters,
  ageRecipient,
  attendedParameters,
  type Custodian,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import {
  changedStepId,
  changePinsStep,
  needsOldCards,
  newCardsSteps,
  oldPinsStep,
} from '../steps/change-custody.ts';
import { CUSTODY_PROOF, closingStep, openingStep } from '../steps/common.ts';
import { existingToken, prerequisiteParameters } from '../steps/existing-fleet.ts';
import { machinePinFile, machinePinStep } from '../steps/signing-token.ts';
import { type CeremonyKind, cardsOf, locationsOf, namesIn } from './kind.ts';
import { asFacts, parametersParser } from './parameters.ts';
import { hasOwnNames, OWN_NAMES } from './prepare-spare.ts';
import { OPERATOR_KEY } from './release-signing-parameters.ts';
import { existingLocation, participantsTemplate, placeholder, type TemplateOptions } from './templates.ts';

const shape = v.strictObject({
  ...attendedParameters,
  /** The former custodians, who bring their old cards, and the threshold of those cards. */
  former: attendedParameters.custody,
  tokens: v.list(
    v.strictObject({
      ...existingToken.entries,
      /**
       * Whether the cards have the security officer's PIN. There is no default, because some HSMs erase
       * themselves after a few wrong tries at that PIN.
       */
      securityOfficer: v.picklist(['cards', 'elsewhere']),
      /** The age recipient of a machine that also gets the PIN, to countersign from a timer. */
      machine: v.optional(ageRecipient),
    }),
    1,
    32,
  ),
});
type ChangeCustody = v.Output<typeof shape>;

const formerOf = (params: ChangeCustody): AttendedParameters => ({ ...params, custody: params.former });

const parse = parametersParser(
  v.pipe(
    shape,
    v.check((params) => [params, formerOf(params)].every(hasDistinctParticipants), DISTINCT_PARTICIPANTS),
    v.check((params) => hasEnoughCustodians(params, namesIn(params.tokens)), ENOUGH_CUSTODIANS),
    v.check(
      (params) => hasEnoughCustodians(formerOf(params), namesIn(params.tokens.filter(needsOldCards))),
      `former: ${ENOUGH_CUSTODIANS}`,
    ),
    v.check(
      (params) => [params, formerOf(params)].every((custody) => hasOwnNames(custody, params.tokens)),
      OWN_NAMES,
    ),
    v.check(
      ({ ceremony, tokens }) => tokens.every((token) => token.ceremony !== ceremony),
      'ceremony: expected a new name, which tells the new cards from the old ones',
    ),
  ),
);

/** Lists everybody who takes new cards or brings old ones, each with the tokens of both. */
function custodiansIn({ custody, former }: ChangeCustody): Custodian[] {
  const byName = Map.groupBy([...custody.custodians, ...former.custodians], ({ name }) => name);
  return [...byName].map(([name, both]) => ({
    name,
    ...(both.every(({ tokens }) => tokens) && { tokens: both.flatMap(({ tokens = [] }) => tokens) }),
  }));
}

/**
 * Builds the steps that give a machine a token's PIN. Only the countersigning token qualifies: no machine alone may
 * sign code, entries or roots, or decrypt shares.
 */
function machineSteps(name: string, recipient: string): Step<CeremonyWorkspace>[] {
  const id = `${name}/countersigns`;
  return [
    {
      id,
      role: 'observer',
      title: `read back what ${name} holds`,
      dependsOn: [changedStepId(name)],
      readBack: async (workspace) => ({
        hasKey: (await workspace.token(name).readKey(OPERATOR_KEY)) !== undefined,
      }),
      postconditions: [
        {
          must: 'it is the token by which the operator countersigns',
          holds: ({ hasKey }) => hasKey === true,
        },
      ],
    },
    { ...machinePinStep(name, recipient), dependsOn: [id] },
  ];
}

function changeCustody(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const { ceremony, tokens } = params;
  const names = namesIn(tokens).join(', ');
  const changes = [
    ...tokens.map((token) => changePinsStep(token, [CUSTODY_PROOF])),
    ...tokens.flatMap(({ name, machine }) => (machine === undefined ? [] : machineSteps(name, machine))),
  ];
  const closing = closingStep(changes.map(({ id }) => id));
  // The observers confirm this instead of the custodians, because a custodian who leaves may be absent.
  const keepOldCards = {
    topic: 'keep the old cards',
    by: 'observer',
    statement: 'the custodians know that they keep their old cards until the programs run with the new ones',
  } as const;
  return {
    name: 'change-custody',
    title: `New PINs and cards for ${names}: ${ceremony}`,
    participants: { ...params.people, custodians: custodiansIn(params) },
    parameters: asFacts(params),
    steps: [
      openingStep(params, params.tokens),
      oldPinsStep(formerOf(params), tokens),
      ...newCardsSteps(params, tokens),
      ...changes,
      {
        ...closing,
        confirm: (closing.confirm ?? []).map((confirmation) =>
          confirmation.by === 'custodian' ? keepOldCards : confirmation,
        ),
      },
    ],
    nextSteps: [
      `Name the ceremony "${ceremony}" wherever a configuration names the cards of ${names} (pin.custodians.ceremony), and in later ceremonies. Start the programs with the new cards.`,
      ...tokens.flatMap(({ name, machine }) =>
        machine === undefined ? [] : `Make the machine's credential again, of ${machinePinFile(name)}.`,
      ),
      'Then destroy the old cards of these tokens, and all older copies and backups of the tokens: the old cards still open those.',
    ],
  };
}

function custodyTemplate({ softhsm }: TemplateOptions): unknown {
  const bringer = { name: placeholder('who brings old cards, by the name on them') };
  return {
    ...participantsTemplate(),
    former: { threshold: 2, custodians: [bringer, bringer] },
    tokens: ['node-1', 'node-1-spare-1'].map((name) => ({
      name,
      ceremony: placeholder('the ceremony that its old cards name'),
      token: existingLocation(name, softhsm),
      securityOfficer: softhsm ? 'cards' : placeholder('"cards"; or "elsewhere" if the token was adopted'),
    })),
  };
}

export const changeCustodyKind: CeremonyKind = {
  name: 'change-custody',
  description: 'give tokens new PINs and cards, after a card was lost or to replace a custodian',
  plan: changeCustody,
  derive: () => ({ files: {} }),
  attended: {
    parse,
    locations: (params) => locationsOf(parse(params).tokens),
    former: (value) => ({ ...formerOf(parse(value)), earlier: cardsOf(parse(value).tokens) }),
    template: custodyTemplate,
    prepare: async (folder, value, prompter, prerequisite) => {
      const params = parse(value);
      const earlier = [...Map.groupBy(params.tokens, ({ ceremony }) => ceremony)];
      for (const [i, [ceremony, tokens]] of earlier.entries())
        await prerequisite('release-signing', join(folder, `before-${i + 1}`), {
          ...prerequisiteParameters({ ...formerOf(params), ceremony }, prompter, namesIn(tokens)),
          keys: 'make',
          tokens: tokens.map(({ name, machine }) => ({
            name,
            token: { softhsm: `../${name}` },
            ...(machine === undefined
              ? { for: 'witness' }
              : { for: 'operator', keyName: 'example.org/operator' }),
          })),
        });
      return params;
    },
  },
};
