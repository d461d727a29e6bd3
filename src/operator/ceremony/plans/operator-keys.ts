/**
 * The operator's single ceremony for a logged deployment. It makes the keys that sign entries, countersign
 * the log and sign roots, and signs the first root. The witness is not in the room: it adds its signature
 * later (src/transparency/witness/join.ts). `holdfast deploy root` takes the parameters from the deployment
 * file.
 */

import { fromBase64url } from '#protocol/base';
import { standbyWitnessSchema } from '#protocol/publishing';
import * as v from '#protocol/schema';
import { cosignerUrls, SPREADS, tufKeyId } from '#protocol/trust';
import { rootKey } from '#transparency/witness';
import {
  ageRecipient,
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, RecordedFacts, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, custodyProofStep, handoverStep, openingStep } from '../steps/common.ts';
import { namedToken } from '../steps/existing-fleet.ts';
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
import { machinePinStep, signingKeyOf, signingKeySteps } from '../steps/signing-token.ts';
import { type CeremonyKind, locationsOf, type NamedToken, namesIn } from './kind.ts';
import { makeRoot, serialiseRoot } from './make-root.ts';
import { asFacts, longVkey, parametersParser, shortText } from './parameters.ts';
import { type KeyedToken, purposeOf, vkeyOf } from './release-signing-parameters.ts';

export const OPERATOR_KEYS = 'operator-keys';

const rootSettings = { namespace: shortText, expires: v.isoTime(), spread: v.picklist(SPREADS) };
const rootKeys = {
  tokens: v.strictObject({ root: namedToken, entries: namedToken, operator: namedToken }),
  /** The age recipient of the machine that countersigns from a timer. */
  machine: ageRecipient,
  witnessRootKey: rootKey,
  log: shortText,
  witness: shortText,
  thirdParties: v.list(longVkey, 0, 32),
  cosignerMajority: v.optional(v.boolean()),
  cosignerUrls: v.optional(cosignerUrls),
  operatorRunsLog: v.optional(v.boolean()),
  standby: v.optional(standbyWitnessSchema),
};

/** The parameters of the first root that are known before there is a fleet. */
export const firstRoot = v.strictObject({ ...rootSettings, ...rootKeys });
export type FirstRoot = v.Output<typeof firstRoot>;

const shape = v.strictObject({
  ...attendedParameters,
  ...rootSettings,
  /** The fleets in TPM custody, if the root demands that. */
  tpmCustody: v.optional(v.array(shortText)),
  ...rootKeys,
});
type CustodyOf = (recorded: RecordedFacts) => readonly string[] | undefined;

export const rootTokensIn = ({ tokens }: FirstRoot): NamedToken[] => [
  tokens.root,
  tokens.entries,
  tokens.operator,
];

/**
 * Lists the keys of the witness, cosigners and standby witness as in their offer files, for an observer to compare.
 */
export const partnerKeyLines = ({
  witness,
  log,
  witnessRootKey,
  thirdParties: cosigners,
  standby,
}: FirstRoot): string[] => [
  `witness, vkey: ${witness}`,
  `witness, log.vkey: ${log}`,
  `witness, log.rootKey: ${witnessRootKey}`,
  ...cosigners.map((vkey) => `cosigner, vkey: ${vkey}`),
  ...(standby
    ? [
        `standby, vkey: ${standby.witness}`,
        `standby, log.vkey: ${standby.log}`,
        `standby, log.rootKey: ${standby.rootKey}`,
      ]
    : []),
];

const keyed = ({ tokens, namespace }: FirstRoot, purpose: 'entries' | 'operator'): KeyedToken => ({
  ...tokens[purpose],
  for: purpose,
  keyName: `${namespace}/${purpose}`,
});

const parse = parametersParser(
  v.pipe(
    shape,
    v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
    v.check((params) => hasEnoughCustodians(params, namesIn(rootTokensIn(params))), ENOUGH_CUSTODIANS),
  ),
);

function bytesOf(params: FirstRoot, custodyOf: CustodyOf, recorded: RecordedFacts): Uint8Array {
  return makeRoot({
    ...params,
    cosigners: params.thirdParties,
    custody: custodyOf(recorded),
    version: 1,
    operatorRootKeys: [signingKeyOf(recorded, params.tokens.root.name)],
    witnessRootKeys: [fromBase64url(params.witnessRootKey)],
    threshold: 2,
    release: { threshold: 1, keys: [vkeyOf(keyed(params, 'entries'), recorded).text] },
    operator: vkeyOf(keyed(params, 'operator'), recorded).text,
  });
}

export function rootOf(params: FirstRoot, custodyOf: CustodyOf, recorded: RecordedFacts): string {
  const { name } = params.tokens.root;
  const keyId = tufKeyId(signingKeyOf(recorded, name));
  return serialiseRoot(bytesOf(params, custodyOf, recorded), [
    { keyId, signature: signatureOf(recorded, name) },
  ]);
}

/**
 * Returns the steps that generate the root, entry and operator keys in already initialised tokens, and then sign
 * and write the first root.
 */
export function firstRootSteps(params: FirstRoot, custodyOf: CustodyOf): Step<CeremonyWorkspace>[] {
  const { root, operator } = params.tokens;
  const names = namesIn(rootTokensIn(params));
  const bytes = (recorded: RecordedFacts) => bytesOf(params, custodyOf, recorded);
  const machine = machinePinStep(operator.name, params.machine);
  return [
    ...signingKeySteps(root.name, ROOT_KEY, 'that signs roots'),
    ...[keyed(params, 'entries'), keyed(params, 'operator')].flatMap((token) =>
      signingKeySteps(token.name, purposeOf(token).spec, purposeOf(token).description),
    ),
    machine,
    compareRootStep({ version: 1, namespace: params.namespace, dependsOn: names.map(misuseStepId), bytes }),
    signRootStep(root.name, bytes),
    writeRootStep([root.name], "write the root with the operator's signature", (recorded) =>
      rootOf(params, custodyOf, recorded),
    ),
  ];
}

function operatorKeys(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const names = namesIn(rootTokensIn(params));
  return {
    name: OPERATOR_KEYS,
    title: `The operator's keys and the first root: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, rootTokensIn(params)),
      handoverStep(params, names),
      ...prepareTokenSteps(rootTokensIn(params), false),
      custodyProofStep(params, names),
      ...firstRootSteps(params, () => params.tpmCustody),
      closingStep(['root/file', `${params.tokens.operator.name}/machine`]),
    ],
  };
}

export const operatorKeysKind: CeremonyKind = {
  name: OPERATOR_KEYS,
  description: "make the operator's keys for a logged deployment, and sign the first root for the witness",
  plan: operatorKeys,
  derive: (value, recorded) => ({
    files: { [ROOT_FILE]: rootOf(parse(value), () => parse(value).tpmCustody, recorded) },
  }),
  attended: { parse, locations: (value) => locationsOf(rootTokensIn(parse(value))) },
};
