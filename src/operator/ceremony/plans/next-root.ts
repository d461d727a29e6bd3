/**
 * Signs the next `root.json` with root keys of earlier ceremonies (docs/spec/transparency.md, "Roots"): for new
 * dates or other keys. Clients follow it if enough of the previous root keys and of its own have signed it.
 * The tokens of one earlier ceremony sign at a time. So to replace root keys, the old tokens sign first, and
 * then the new ones, which `root-keys` made, add their signatures.
 */
import { join } from 'node:path';
import { location } from '#hsm/config';
import { fromBase64url, HoldfastError, toBase64url } from '#protocol/base';
import type { Vkey } from '#protocol/notes';
import * as v from '#protocol/schema';
import { parseRoot, type Root, SPREADS, tufKeyId, verifyNextRoot } from '#protocol/trust';
import {
  attendedParameters,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
} from '../participants.ts';
import type { Plan, RecordedFacts, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { closingStep, identifyTokenStep, openingStep, unlockStep } from '../steps/common.ts';
import { keyConditions, requireToken, tokenStepId } from '../steps/create-key.ts';
import { prerequisiteParameters } from '../steps/existing-fleet.ts';
import {
  compareRootStep,
  ROOT_FILE,
  ROOT_KEY,
  signatureOf,
  signRootStep,
  writeRootStep,
} from '../steps/sign-root.ts';
import { signingKeyOf, signingKeyStepId } from '../steps/signing-token.ts';
import { type CeremonyKind, locationsOf, namesIn } from './kind.ts';
import { makeRoot, serialiseRoot, thresholdWarnings } from './make-root.ts';
import { asFacts, longVkey, parametersParser, shortText } from './parameters.ts';
import { nextRootTemplate } from './templates.ts';

const rootText = v.pipe(
  v.string(),
  v.check((text) => {
    try {
      parseRoot(text);
      return true;
    } catch {
      return false;
    }
  }, 'expected the text of a root.json'),
);

/** A public root key: 32 bytes in base64url, as in the transcript of `root-keys`. */
const rootKey = v.pipe(v.string(), v.regex(/^[A-Za-z0-9_-]{43}$/));

/** The changes for the next root. Omitted fields keep their values. */
const changes = v.strictObject({
  expires: v.isoTime(),
  threshold: v.optional(v.int(2, 16)),
  sides: v.optional(v.strictObject({ operator: v.list(rootKey, 1, 8), witness: v.list(rootKey, 1, 8) })),
  release: v.optional(v.strictObject({ threshold: v.int(1, 16), keys: v.list(shortText, 1, 16) })),
  log: v.optional(shortText),
  witness: v.optional(shortText),
  operator: v.optional(shortText),
  thirdParties: v.optional(v.list(longVkey, 0, 32)),
  cosignerMajority: v.optional(v.boolean()),
  spread: v.optional(v.picklist(SPREADS)),
});

const parameters = v.pipe(
  v.strictObject({
    ...attendedParameters,
    /** The newest root. */
    before: rootText,
    changes: v.optional(changes),
    /** In place of `changes`: the next root, which other tokens have signed already. */
    signed: v.optional(rootText),
    tokens: v.list(
      v.strictObject({ name: v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9-]{0,31}$/)), token: location }),
      1,
      16,
    ),
  }),
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check((params) => hasEnoughCustodians(params, namesIn(params.tokens)), ENOUGH_CUSTODIANS),
  v.check(
    ({ changes: changed, signed }) => (changed === undefined) !== (signed === undefined),
    'expected either changes or signed',
  ),
);
type NextRoot = v.Output<typeof parameters>;
const parse = parametersParser(parameters);

/**
 * Drafts the next root, with the signatures that it has so far.
 * @throws `malformed` if clients would refuse it
 */
function draftNextRoot({ before: text, changes: changed, signed }: NextRoot): Root {
  if (signed !== undefined) return parseRoot(signed);
  const before = parseRoot(text);
  const textOf = ({ text: vkey }: Vkey): string => vkey;
  const keys = (side: 'operator' | 'witness') =>
    changed?.sides?.[side].map(fromBase64url) ??
    before.sides[side].map((id) => before.keys.get(id) ?? new Uint8Array());
  const bytes = makeRoot({
    version: before.version + 1,
    expires: changed?.expires ?? '',
    namespace: before.namespace,
    operatorRootKeys: keys('operator'),
    witnessRootKeys: keys('witness'),
    threshold: changed?.threshold ?? before.threshold,
    release: changed?.release ?? {
      threshold: before.release.threshold,
      keys: before.release.keys.map(textOf),
    },
    log: changed?.log ?? before.log.text,
    witness: changed?.witness ?? before.witness.text,
    operator: changed?.operator ?? before.operator.text,
    cosigners: changed?.thirdParties ?? before.cosigners.map(textOf),
    cosignerMajority: changed?.cosignerMajority ?? before.cosignerThreshold !== undefined,
    cosignerUrls: before.cosignerUrls,
    operatorRunsLog: before.operatorRunsLog,
    spread: changed?.spread ?? before.spread,
  });
  return parseRoot(serialiseRoot(bytes, []));
}

function rootOf(params: NextRoot, recorded: RecordedFacts): string {
  const { signedBytes, signatures } = draftNextRoot(params);
  const added = namesIn(params.tokens).map((name) => ({
    keyId: tufKeyId(signingKeyOf(recorded, name)),
    signature: signatureOf(recorded, name),
  }));
  return serialiseRoot(signedBytes, [
    ...signatures.filter(({ keyId }) => !added.some((addedKey) => addedKey.keyId === keyId)),
    ...added,
  ]);
}

/** Builds the step that reads back a token's root key, which the previous or the next root must name. */
function existingKeyStep(name: string, { before }: NextRoot, next: Root): Step<CeremonyWorkspace> {
  const named = [...parseRoot(before).keys.values(), ...next.keys.values()].map(toBase64url);
  return {
    id: signingKeyStepId(name),
    role: 'observer',
    title: `read back the key in ${name} that signs roots`,
    dependsOn: [tokenStepId(name)],
    readBack: (workspace) => requireToken(workspace, name).readKey(ROOT_KEY),
    postconditions: [
      ...keyConditions(name, ROOT_KEY.kind),
      {
        must: 'the previous root or this one names it as a root key',
        holds: ({ publicKey }) => named.includes(String(publicKey)),
      },
    ],
  };
}

/** Returns why clients would refuse the root, such as missing signatures, or undefined if they would accept it. */
function whyRefused(before: string, text: string): string | undefined {
  try {
    verifyNextRoot(parseRoot(before), parseRoot(text));
    return undefined;
  } catch (error) {
    if (error instanceof HoldfastError) return error.message;
    throw error;
  }
}

function nextRoot(value: unknown): Plan<CeremonyWorkspace> {
  const params = parse(value);
  const names = namesIn(params.tokens);
  const next = draftNextRoot(params);
  const bytes = () => next.signedBytes;
  return {
    name: 'next-root',
    title: `The next root: ${params.ceremony}`,
    participants: { ...params.people, custodians: params.custody.custodians },
    parameters: asFacts(params),
    steps: [
      openingStep(params, params.tokens),
      unlockStep(params, names),
      ...names.flatMap((name) => [identifyTokenStep(name), existingKeyStep(name, params, next)]),
      compareRootStep({
        version: next.version,
        namespace: next.namespace,
        dependsOn: names.map(signingKeyStepId),
        bytes,
      }),
      ...names.map((name) => signRootStep(name, bytes)),
      writeRootStep(names, 'write the root with all signatures that it has', (recorded) =>
        rootOf(params, recorded),
      ),
      closingStep(['root/file']),
    ],
    nextSteps: [
      `If there is a file missing.txt, clients do not follow ${ROOT_FILE} yet, and it says why. Run this ceremony with the other tokens, and give ${ROOT_FILE} as "signed" in place of "changes".`,
      `Copy ${ROOT_FILE} as ${next.version}.root.json into log.rootsDir of the witness, and then into rootsDir of the operator (docs/operate/publishing.md, "New roots").`,
    ],
  };
}

export const nextRootKind: CeremonyKind = {
  name: 'next-root',
  description: 'sign the next root.json with existing root keys',
  plan: nextRoot,
  derive: (value, recorded) => {
    const params = parse(value);
    const text = rootOf(params, recorded);
    const reason = whyRefused(params.before, text);
    return { files: { [ROOT_FILE]: text, ...(reason !== undefined && { 'missing.txt': `${reason}\n` }) } };
  },
  attended: {
    parse,
    locations: (value) => locationsOf(parse(value).tokens),
    template: nextRootTemplate,
    warnings: (value) => {
      const next = draftNextRoot(parse(value));
      return thresholdWarnings(next.cosigners, next.cosignerThreshold !== undefined);
    },
    prepare: async (folder, value, prompter, prerequisite) => {
      const params = parse(value);
      const before = parseRoot(params.before);
      const { namespace, threshold, sides, release, log, witness, operator } = before;
      const tokens = params.tokens.map(({ name }) => ({ name, token: { softhsm: `../${name}` } }));
      const { files } = await prerequisite('root-keys', join(folder, 'before'), {
        ...prerequisiteParameters(params, prompter, namesIn(tokens)),
        namespace,
        expires: '2030-01-01T00:00:00Z',
        threshold,
        sides: {
          operator: tokens.slice(0, sides.operator.length),
          witness: tokens.slice(sides.operator.length),
        },
        release: { threshold: release.threshold, keys: release.keys.map(({ text }) => text) },
        log: log.text,
        witness: witness.text,
        operator: operator.text,
        thirdParties: before.cosigners.map(({ text }) => text),
      });
      return { ...params, before: files[ROOT_FILE] };
    },
  },
};
