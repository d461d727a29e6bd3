/**
 * Makes the root keys of operator and witness, and the first `root.json`, which both sides sign
 * (docs/spec/transparency.md, "Roots"). They share one ceremony and one room, but each side has its own custodians,
 * so neither can sign for the other. The root's other keys were made earlier by each side (release-signing), and
 * are compared here.
 */

import { location } from '#hsm/config';
import { parseVkey } from '#protocol/notes';
import * as v from '#protocol/schema';
import { SPREADS } from '#protocol/trust';
import {
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, RecordedFacts } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, custodyProofStep, handoverStep, openingStep } from '../steps/common.ts';
import { misuseStepId } from '../steps/node-token.ts';
import { prepareTokenSteps } from '../steps/prepare-token.ts';
import {
  compareRootStep,
  ROOT_FILE,
  ROOT_KEY,
  signatureOf,
  signRootStep,
  writeRootStep,
} from '../steps/sign-root.ts';
import { signingKeyOf, signingKeySteps } from '../steps/signing-token.ts';
import { type CeremonyKind, locationsOf, namesIn } from './kind.ts';
import { assembleRoot, makeRoot, thresholdWarnings } from './make-root.ts';
import { asFacts, longVkey, parametersParser, shortText } from './parameters.ts';
import { rootKeysTemplate } from './templates.ts';

const token = v.strictObject({
  name: v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9-]{0,31}$/)),
  token: location,
});
const isVkey = (text: string): boolean => {
  try {
    return parseVkey(text).text === text;
  } catch {
    return false;
  }
};
const vkey = v.pipe(shortText, v.check(isVkey, 'expected a vkey, as "release-signing" gives it'));

const shape = v.strictObject({
  ...attendedParameters,
  namespace: shortText,
  expires: v.isoTime(),
  /** How many root keys must sign the next root. It must be more than either side has. */
  threshold: v.int(2, 16),
  sides: v.strictObject({ operator: v.list(token, 1, 8), witness: v.list(token, 1, 8) }),
  release: v.strictObject({ threshold: v.int(1, 16), keys: v.list(vkey, 1, 16) }),
  log: vkey,
  witness: vkey,
  operator: vkey,
  thirdParties: v.list(
    v.pipe(longVkey, v.check(isVkey, 'expected a vkey, as its owner publishes it')),
    0,
    32,
  ),
  cosignerMajority: v.optional(v.boolean()),
  spread: v.optional(v.picklist(SPREADS)),
});
type RootKeys = v.Output<typeof shape>;
const tokensOf = ({ sides }: Pick<RootKeys, 'sides'>) => [...sides.operator, ...sides.witness];
const namesOf = (params: Pick<RootKeys, 'sides'>): string[] => namesIn(tokensOf(params));

const parameters = v.pipe(
  shape,
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check((params) => hasEnoughCustodians(params, namesOf(params)), ENOUGH_CUSTODIANS),
  v.check(
    (params) => new Set(namesOf(params)).size === namesOf(params).length,
    'expected a different name for each token',
  ),
  v.check(isAboveEitherSide, 'expected a threshold above what either side has, and not above what both have'),
  v.check(keepsSidesApart, 'expected each custodian to hold cards of one side only: name their tokens'),
);
const parse = parametersParser(parameters);

function isAboveEitherSide({ threshold, sides: { operator, witness } }: RootKeys): boolean {
  return (
    threshold > Math.max(operator.length, witness.length) && threshold <= operator.length + witness.length
  );
}

/** Whether no custodian serves both sides. Otherwise a few people could sign for both. */
function keepsSidesApart({ custody, sides }: RootKeys): boolean {
  const has = (names: readonly string[], side: RootKeys['sides']['operator']): boolean =>
    side.some(({ name }) => names.includes(name));
  return custody.custodians.every(
    ({ tokens }) => tokens !== undefined && !(has(tokens, sides.operator) && has(tokens, sides.witness)),
  );
}

/** Returns the bytes that both sides sign. @throws `malformed` if clients would refuse the root */
function bytesOf(params: RootKeys, recorded: RecordedFacts): Uint8Array {
  const keys = (side: RootKeys['sides']['operator']): Uint8Array[] =>
    side.map(({ name }) => signingKeyOf(recorded, name));
  return makeRoot({
    ...params,
    // Drop `custody`: in the parameters it describes cards, and not the root's TPM custody.
    custody: undefined,
    version: 1,
    operatorRootKeys: keys(params.sides.operator),
    witnessRootKeys: keys(params.sides.witness),
    cosigners: params.thirdParties,
  });
}

function rootOf(params: RootKeys, recorded: RecordedFacts): string {
  const signatures = namesOf(params).map((name) => ({
    publicKey: signingKeyOf(recorded, name),
    signature: signatureOf(recorded, name),
  }));
  return assembleRoot(bytesOf(params, recorded), signatures);
}

function rootKeys(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const names = namesOf(params);
  return {
    name: 'root-keys',
    title: `Root keys of operator and witness: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, tokensOf(params)),
      handoverStep(params, names),
      ...prepareTokenSteps(tokensOf(params), false),
      custodyProofStep(params, names),
      ...names.flatMap((name) => signingKeySteps(name, ROOT_KEY, 'that signs roots')),
      compareRootStep({
        version: 1,
        namespace: params.namespace,
        dependsOn: names.map(misuseStepId),
        bytes: (recorded) => bytesOf(params, recorded),
      }),
      ...names.map((name) => signRootStep(name, (recorded) => bytesOf(params, recorded))),
      writeRootStep(names, 'write the root with the signatures of both sides', (recorded) =>
        rootOf(params, recorded),
      ),
      closingStep(['root/file']),
    ],
    nextSteps: [
      `Copy ${ROOT_FILE} as 1.root.json into the folders of roots: rootsDir in the operator's configuration, and log.rootsDir in the witness's.`,
      `Give ${ROOT_FILE} to nodes (transparency.rootFile) and to clients (rootFile of their profile), which pin it.`,
    ],
  };
}

export const rootKeysKind: CeremonyKind = {
  name: 'root-keys',
  description: 'make the root keys of operator and witness, and sign the first root.json',
  plan: rootKeys,
  derive: (value, recorded) => ({ files: { [ROOT_FILE]: rootOf(parse(value), recorded) } }),
  attended: {
    parse,
    locations: (value) => locationsOf(tokensOf(parse(value))),
    template: rootKeysTemplate,
    warnings: (value) => thresholdWarnings(parse(value).thirdParties, parse(value).cosignerMajority),
  },
};
