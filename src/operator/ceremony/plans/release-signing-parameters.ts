/**
 * The parameters of the ceremony `release-signing`: its tokens, what their keys are for, and the release to
 * sign.
 */

import { CODE_KEY, type KeySpec, location } from '#hsm/config';
import { isId } from '#protocol/base';
import { COSIGNATURE_KEY, makeVkey, NOTE_KEY, type Vkey, type VkeyType } from '#protocol/notes';
import * as v from '#protocol/schema';
import {
  ageRecipient,
  attendedParameters,
  checklistsParameter,
  DISTINCT_PARTICIPANTS,
  ENOUGH_CUSTODIANS,
  hasDistinctParticipants,
  hasEnoughCustodians,
  thresholdAttendance,
} from '../participants.ts';
import type { RecordedFacts } from '../plan.ts';
import { signingKeyOf } from '../steps/signing-token.ts';
import { namesIn } from './kind.ts';
import { parametersParser, shortText } from './parameters.ts';

interface Purpose {
  /** The kind of the key, and its label in the token. */
  readonly spec: KeySpec;
  readonly vkeyType: VkeyType;
  /** The key's purpose, phrased to follow the words "the key". */
  readonly description: string;
}

export const OPERATOR_KEY: KeySpec = { label: 'holdfast-operator', kind: 'ed25519' };

const PURPOSES: Readonly<Record<'code' | 'entries' | 'operator', Purpose>> = {
  code: { spec: CODE_KEY, vkeyType: NOTE_KEY, description: 'that signs releases of the code' },
  entries: {
    spec: { label: 'holdfast-release', kind: 'ed25519' },
    vkeyType: NOTE_KEY,
    description: 'that signs fleet entries',
  },
  operator: {
    spec: OPERATOR_KEY,
    vkeyType: COSIGNATURE_KEY,
    description: 'by which the operator countersigns',
  },
};

const token = v.strictObject({
  name: v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9-]{0,31}$/)),
  /**
   * The key's name in its vkey, such as example.org/holdfast-code. A witness's keys get their names where
   * they are made.
   */
  keyName: v.optional(shortText),
  for: v.picklist(['code', 'entries', 'operator', 'witness']),
  /**
   * The age recipient of the machine that countersigns from a timer. It gets the PIN as well. Only for
   * `operator`: no machine alone may sign code or entries.
   */
  machine: v.optional(ageRecipient),
  /** The vkey, if the key exists already. */
  vkey: v.optional(v.string()),
  token: location,
});

export const releaseToSign = v.strictObject({
  version: shortText,
  platform: shortText,
  measurement: v.pipe(v.string(), v.check(isId, 'expected 64 hex digits')),
});

const parameters = v.pipe(
  v.strictObject({
    ...attendedParameters,
    attendance: thresholdAttendance,
    /** Only for signing with keys that are there. */
    checklists: checklistsParameter,
    keys: v.picklist(['make', 'there']),
    tokens: v.list(token, 1, 16),
    /** The release to sign. Every code-signing key signs it. */
    release: v.optional(releaseToSign),
  }),
  v.check((params) => hasDistinctParticipants(params), DISTINCT_PARTICIPANTS),
  v.check((params) => hasEnoughCustodians(params, namesIn(params.tokens)), ENOUGH_CUSTODIANS),
  v.check(
    ({ tokens }) => new Set(tokens.map(({ name }) => name)).size === tokens.length,
    'expected a different name for each token',
  ),
  v.check(
    ({ tokens }) => tokens.every((token) => (token.for === 'witness') === (token.keyName === undefined)),
    'expected keyName, the name of the key in each token; a token for a witness has none',
  ),
  v.check(
    ({ keys, tokens }) => keys === 'make' || tokens.every((token) => token.for !== 'witness'),
    "a witness's token is opened by the witness itself: name only tokens whose keys sign here",
  ),
  v.check(
    ({ keys, tokens }) =>
      tokens.every((token) => token.machine === undefined || (token.for === 'operator' && keys === 'make')),
    'machine: only a new key by which the operator countersigns may be used by a machine without custodians',
  ),
  v.check(
    ({ keys, attendance }) => keys === 'there' || attendance === undefined,
    'attendance: all custodians must come to get the cards of new keys',
  ),
  v.check(
    ({ keys, release }) => keys === 'make' || release !== undefined,
    'expected keys to make, or a release to sign',
  ),
  v.check(
    ({ keys, tokens }) => keys === 'make' || tokens.every(({ vkey }) => vkey !== undefined),
    'expected the vkey of every key that is there',
  ),
  v.check(
    ({ release, tokens }) => release === undefined || tokens.some((token) => token.for === 'code'),
    'a release is signed by keys for code',
  ),
);

export type SigningParameters = v.Output<typeof parameters>;
export type Release = NonNullable<SigningParameters['release']>;
export type AnyToken = SigningParameters['tokens'][number];
/** A token whose key is made or used in this ceremony. Witnesses make their keys themselves. */
export type KeyedToken = AnyToken & { readonly keyName: string; readonly for: keyof typeof PURPOSES };

export const parseSigningParameters = parametersParser(parameters);
export const keyedTokens = ({ tokens }: SigningParameters): KeyedToken[] => tokens.filter(isKeyed);
/** The tokens that sign the release. */
export const releaseSigners = (params: SigningParameters): KeyedToken[] =>
  keyedTokens(params).filter((token) => token.for === 'code');

export function isKeyed(token: AnyToken): token is KeyedToken {
  return token.for !== 'witness';
}

export function purposeOf(keyed: KeyedToken): Purpose {
  return PURPOSES[keyed.for];
}

/** Returns the vkey of the key that was read back. Call it only for recorded steps. */
export function vkeyOf(keyed: KeyedToken, recorded: RecordedFacts): Vkey {
  return makeVkey(keyed.keyName, purposeOf(keyed).vkeyType, signingKeyOf(recorded, keyed.name));
}
