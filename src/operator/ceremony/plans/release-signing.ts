/**
 * Makes signing keys in dedicated tokens, and signs releases with them. It has three variants:
 * - make keys, for releases of the code, fleet entries, or the operator's countersignatures;
 * - make keys, and sign a release with the code-signing keys among them;
 * - sign a later release, with keys of an earlier ceremony. Custodians open their tokens with their cards.
 * It can also initialise a witness's token, so that custodians share its PIN. "holdfast witness setup" then makes
 * the keys of log and witness in that token, and records them.
 */

import { join } from 'node:path';
import { toId } from '#protocol/base';
import type { Plan, Step } from '../plan.ts';
import type { RehearsalPrompter } from '../run/rehearsal.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { type Checklist, withChecklist } from '../steps/checklist.ts';
import {
  CUSTODY_PROOF,
  closingStep,
  custodyProofStep,
  handoverStep,
  identifyTokenStep,
  OPENING,
  openingStep,
  UNLOCKED,
  unlockStep,
} from '../steps/common.ts';
import { keyConditions, requireToken, tokenStepId } from '../steps/create-key.ts';
import { prerequisiteParameters } from '../steps/existing-fleet.ts';
import { misuseStepId } from '../steps/node-token.ts';
import { prepareTokenSteps } from '../steps/prepare-token.ts';
import {
  COMPARE_STEP,
  compareMeasurementStep,
  releaseNote,
  signatureStep,
  signatureStepId,
  signReleaseSteps,
} from '../steps/sign-release.ts';
import {
  machinePinFile,
  machinePinStep,
  signingKeyOf,
  signingKeyStepId,
  signingKeySteps,
} from '../steps/signing-token.ts';
import { type CeremonyKind, locationsOf, namesIn, type RunPrerequisite } from './kind.ts';
import { asFacts } from './parameters.ts';
import {
  type AnyToken,
  isKeyed,
  type KeyedToken,
  keyedTokens,
  parseSigningParameters,
  purposeOf,
  type Release,
  releaseSigners,
  type SigningParameters,
  vkeyOf,
} from './release-signing-parameters.ts';
import { releaseSigningTemplate } from './templates.ts';

type Variant = Required<Pick<Plan<CeremonyWorkspace>, 'steps' | 'nextSteps'>>;

function releaseSigning(value: unknown): Plan<CeremonyWorkspace> {
  const params = parseSigningParameters(value);
  return {
    name: 'release-signing',
    title: `Signing keys: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    ...variantOf(params),
  };
}

function variantOf(params: SigningParameters): Variant {
  if (params.release === undefined) return makeKeys(params);
  return params.keys === 'make'
    ? makeKeysAndSign(params, params.release)
    : signWithEarlierKeys(params, params.release);
}

function makeKeys(params: SigningParameters): Variant {
  return {
    steps: [
      openingStep(params, params.tokens),
      ...createKeysSteps(params),
      closingStep([CUSTODY_PROOF, ...namesIn(keyedTokens(params)).map(misuseStepId)]),
    ],
    nextSteps: params.tokens.map((token) => nextStepFor(token, params.ceremony)),
  };
}

function makeKeysAndSign(params: SigningParameters, release: Release): Variant {
  const signers = releaseSigners(params);
  const last = [
    CUSTODY_PROOF,
    ...namesIn(keyedTokens(params)).map(misuseStepId),
    ...signers.map(signatureStepId),
  ];
  return {
    steps: [
      openingStep(params, params.tokens),
      ...createKeysSteps(params),
      ...signReleaseSteps(release, signers),
      closingStep(last),
    ],
    nextSteps: [...params.tokens.map((token) => nextStepFor(token, params.ceremony)), NOTE_NEXT_STEP],
  };
}

function signWithEarlierKeys(params: SigningParameters, release: Release): Variant {
  const keyed = keyedTokens(params);
  const signers = releaseSigners(params);
  const last = [...namesIn(keyed).map(signingKeyStepId), ...signers.map(signatureStepId)];
  // Remove the signatures from the opening step, because in so short a ceremony the signatures at its end are
  // enough.
  const { sign: _, ...unsigned } = openingStep(params, params.tokens);
  const opening = params.attendance ? unsigned : openingStep(params, params.tokens);
  const unlocking = [unlockStep(params, namesIn(keyed)), ...keyed.flatMap(existingKeySteps)];
  const comparing = compareMeasurementStep(release);
  const signing = [...signers.map((token) => signatureStep(token, release)), closingStep(last, params)];
  if (!params.checklists)
    return { steps: [opening, ...unlocking, comparing, ...signing], nextSteps: [NOTE_NEXT_STEP] };

  const checklist: Checklist = {
    id: 'checklist/release',
    title: 'look at the room and the machine, and compare the program and the release',
    of: [OPENING, COMPARE_STEP],
    before: UNLOCKED,
    includesDigests: true,
  };
  return {
    steps: withChecklist([opening, comparing, ...unlocking, ...signing], checklist),
    nextSteps: [NOTE_NEXT_STEP],
  };
}

const NOTE_NEXT_STEP =
  'Put manifest.note beside the archive as ARCHIVE.note, and into the folder where the release is installed.';

/** Says where a key, or a witness's token, belongs after the ceremony. */
function nextStepFor(token: AnyToken, ceremony: string): string {
  const withCards = `with the cards of "${ceremony}" (pin.custodians)`;
  if (!isKeyed(token))
    return `Give the token ${token.name} to the witness, and name it in the witness's configuration (token), ${withCards}. "holdfast witness setup --config witness.json" makes the keys in it.`;
  const to = {
    code: 'into the key file of the launcher (/etc/holdfast/release-keys) at every node.',
    entries: `into the parameters of root-keys (release.keys). Name the token in the operator's configuration (release), ${withCards}.`,
    operator: `into the parameters of root-keys (operator). Name the token in the operator's configuration (token), ${
      token.machine === undefined
        ? withCards
        : `with a credential made of ${machinePinFile(token.name)} (docs/operate/publishing.md, "Renew from a timer")`
    }.`,
  }[token.for];
  return `Copy the line of ${token.keyName} (token ${token.name}) from keys.vkey ${to}`;
}

function createKeysSteps(params: SigningParameters): Step<CeremonyWorkspace>[] {
  const names = namesIn(params.tokens);
  return [
    handoverStep(params, names),
    ...prepareTokenSteps(params.tokens, false),
    custodyProofStep(params, names),
    ...keyedTokens(params).flatMap(createKeySteps),
    ...params.tokens.flatMap(({ name, machine }) =>
      machine === undefined ? [] : [machinePinStep(name, machine)],
    ),
  ];
}

/**
 * Builds the steps that make a signing key. Its public key has 32 bytes like a digest, so people compare it as 24
 * words.
 */
export function createKeySteps(token: KeyedToken): Step<CeremonyWorkspace>[] {
  const { spec, description } = purposeOf(token);
  return [
    ...signingKeySteps(token.name, spec, description),
    {
      id: `${token.name}/named`,
      role: 'observer',
      title: `read aloud and compare the public key in ${token.name}`,
      dependsOn: [misuseStepId(token.name)],
      readBack: async (_workspace, recorded) => ({
        vkey: vkeyOf(token, recorded).text,
        publicKey: signingKeyOf(recorded, token.name).toHex(),
      }),
      postconditions: [
        {
          must: `it is named ${token.keyName}, and is the key that was read back`,
          holds: ({ vkey }, recorded) => vkey === vkeyOf(token, recorded).text,
        },
      ],
      readAloud: [
        {
          what: `the public key of ${token.name} itself`,
          digest: ({ publicKey }) => toId(String(publicKey)),
        },
      ],
      sign: true,
    },
  ];
}

export function existingKeySteps(token: KeyedToken): Step<CeremonyWorkspace>[] {
  const { spec, description } = purposeOf(token);
  return [
    identifyTokenStep(token.name),
    {
      id: signingKeyStepId(token.name),
      role: 'observer',
      title: `read back the key in ${token.name} ${description}`,
      dependsOn: [tokenStepId(token.name)],
      readBack: (workspace) => requireToken(workspace, token.name).readKey(spec),
      postconditions: [
        ...keyConditions(token.name, spec.kind),
        {
          must: `its public key is ${token.vkey}`,
          holds: (facts) =>
            vkeyOf(token, new Map([[signingKeyStepId(token.name), facts]])).text === token.vkey,
        },
      ],
    },
  ];
}

export const releaseSigningKind: CeremonyKind = {
  name: 'release-signing',
  description: 'make signing keys, each in its own token, and sign a release',
  plan: releaseSigning,
  derive: (value, recorded) => {
    const params = parseSigningParameters(value);
    const vkeys = keyedTokens(params).map((token) => `${vkeyOf(token, recorded).text}\n`);
    return {
      files: {
        ...(vkeys.length > 0 && { 'keys.vkey': vkeys.join('') }),
        ...(params.release && {
          'manifest.note': releaseNote(params.release, releaseSigners(params), recorded),
        }),
      },
    };
  },
  attended: {
    parse: parseSigningParameters,
    locations: (value) => locationsOf(parseSigningParameters(value).tokens),
    template: releaseSigningTemplate,
    prepare: async (folder, value, prompter, prerequisite) => {
      const params = parseSigningParameters(value);
      return params.keys === 'make'
        ? params
        : { ...params, tokens: await rehearseEarlierKeys(folder, params, prompter, prerequisite) };
    },
  },
};

/**
 * Rehearses the earlier ceremony that makes the keys. Its tokens are next to its folder, `before`.
 * @returns the tokens with their vkeys
 */
async function rehearseEarlierKeys(
  folder: string,
  params: SigningParameters,
  prompter: RehearsalPrompter,
  prerequisite: RunPrerequisite,
): Promise<AnyToken[]> {
  const { release: _, attendance: __, tokens, ...rest } = params;
  const { files } = await prerequisite('release-signing', join(folder, 'before'), {
    ...prerequisiteParameters(rest, prompter, namesIn(tokens)),
    keys: 'make',
    tokens: tokens.map(({ vkey: __, ...token }) => ({ ...token, token: { softhsm: `../${token.name}` } })),
  });
  const vkeys = files['keys.vkey']?.split('\n') ?? [];
  return tokens.map((token, i) => ({ ...token, vkey: vkeys[i] }));
}
