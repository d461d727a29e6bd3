/**
 * Steps that make a key in a token, and that test that the token refuses misuse. Every attribute is read back from
 * the HSM and compared. If an HSM lacks an attribute, that must be listed in its known weaknesses below, or be
 * recorded as an exception.
 */

import type { KeyKind, KeySpec } from '#hsm/config';
import type { CeremonyToken, Targets } from '#hsm/provisioning';
import { fromBase64url, HoldfastError } from '#protocol/base';
import { decodePoint } from '#protocol/curve';
import * as v from '#protocol/schema';
import { keyName } from '../lint.ts';
import type { Condition, Facts, RecordedFacts, Step } from '../plan.ts';
import type { Folder } from '../run/folder.ts';

export interface TokenWorkspace {
  /** Makes an empty token that accepts its PIN. @throws `configuration` if there is a token already */
  initialise(token: string): Promise<void>;
  /** Returns a token, or undefined if it does not exist yet. */
  token(token: string): CeremonyToken | undefined;
}

export type TokenFolder = TokenWorkspace & Folder;

export const tokenStepId = (token: string): string => `${token}/token`;

const booleanOrUnknown = v.union([v.boolean(), v.literal('unknown')]);
const attributes = v.object({
  TOKEN: v.boolean(),
  PRIVATE: v.boolean(),
  SENSITIVE: v.boolean(),
  ALWAYS_SENSITIVE: v.boolean(),
  EXTRACTABLE: v.boolean(),
  NEVER_EXTRACTABLE: v.boolean(),
  LOCAL: v.boolean(),
  MODIFIABLE: booleanOrUnknown,
  COPYABLE: booleanOrUnknown,
  DESTROYABLE: booleanOrUnknown,
  ALLOWED_MECHANISMS: v.string(),
});
const attributesOf = (facts: Facts) => v.parse(attributes, facts['attributes']);

/**
 * The conditions that a key was generated in its token. These attributes cannot be set by hand. (Attack: somebody
 * who knew the PIN before the ceremony plants their own key.)
 */
const GENERATED_IN_TOKEN: readonly Condition[] = [
  // This condition can be excused for a token that sets CKA_LOCAL on no key at all. On other tokens, reading
  // a key back fails without it.
  {
    must: 'CKA_LOCAL is true: the key was made in this token',
    holds: (facts) => attributesOf(facts).LOCAL,
    excusable: true,
  },
  {
    must: 'CKA_NEVER_EXTRACTABLE is true: it never left',
    holds: (facts) => attributesOf(facts).NEVER_EXTRACTABLE,
  },
  { must: 'CKA_EXTRACTABLE is false: it cannot leave', holds: (facts) => !attributesOf(facts).EXTRACTABLE },
  {
    must: 'CKA_SENSITIVE and CKA_ALWAYS_SENSITIVE are true: nobody can read it',
    holds: (facts) => attributesOf(facts).SENSITIVE && attributesOf(facts).ALWAYS_SENSITIVE,
  },
  {
    must: 'CKA_TOKEN and CKA_PRIVATE are true: it is stored in the token, and needs the PIN',
    holds: (facts) => attributesOf(facts).TOKEN && attributesOf(facts).PRIVATE,
  },
];

/** CKM_ECDSA, CKM_ECDH1_DERIVE, CKM_EDDSA, CKM_SHA256_HMAC. */
const MECHANISM: Readonly<Record<KeyKind, string>> = {
  'p256-sign': '0x1041',
  'p256-derive': '0x1050',
  ed25519: '0x1057',
  mac: '0x251',
};

/** Builds the condition that an attribute has the wanted value, or that the HSM is known to lack it. */
function attributeCondition(
  token: string,
  name: 'MODIFIABLE' | 'COPYABLE' | 'DESTROYABLE',
  wanted: boolean,
  why: string,
): Condition {
  return {
    must: `CKA_${name} is ${wanted}: ${why}`,
    holds: (facts, recorded) => {
      const found = attributesOf(facts)[name];
      return found === wanted || (found === 'unknown' && isKnownToLack(recorded, token, name));
    },
  };
}

function isKnownToLack(recorded: RecordedFacts, token: string, attribute: string): boolean {
  return knownWeaknesses(recorded.get(tokenStepId(token))?.['profile']).missingAttributes.includes(attribute);
}

/**
 * Builds the conditions that restrict a key's use. They are excusable, because some HSMs refuse these attributes,
 * and vendors' tools do not set them. Even without them, the key cannot leave the token.
 */
function restrictionConditions(token: string, kind: KeyKind): Condition[] {
  const conditions: Condition[] = [
    attributeCondition(token, 'MODIFIABLE', false, 'nobody can change what it is for'),
    attributeCondition(token, 'COPYABLE', false, 'nobody can copy it'),
    attributeCondition(token, 'DESTROYABLE', true, 'it can be destroyed when it is no longer needed'),
    {
      must: `CKA_ALLOWED_MECHANISMS is ${MECHANISM[kind]} alone: it can do nothing else`,
      holds: (facts, recorded) => {
        const found = attributesOf(facts).ALLOWED_MECHANISMS;
        return (
          found === MECHANISM[kind] ||
          (found === 'any' && isKnownToLack(recorded, token, 'ALLOWED_MECHANISMS'))
        );
      },
    },
  ];
  return conditions.map((condition) => ({ ...condition, excusable: true }));
}

const PUBLIC: Readonly<Record<KeyKind, readonly Condition[]>> = {
  'p256-sign': [{ must: 'its public key is a point of P-256', holds: ({ publicKey }) => isPoint(publicKey) }],
  'p256-derive': [
    { must: 'its public key is a point of P-256', holds: ({ publicKey }) => isPoint(publicKey) },
  ],
  ed25519: [
    {
      must: 'its public key has 32 bytes',
      holds: ({ publicKey }) => fromBase64url(String(publicKey)).length === 32,
    },
  ],
  mac: [],
};

const KIND: Readonly<Record<KeyKind, string>> = {
  'p256-sign': 'P-256 key pair',
  'p256-derive': 'P-256 key pair',
  ed25519: 'Ed25519 key pair',
  mac: '32-byte secret',
};

/**
 * Builds the step that makes a key.
 * @param purpose such as "that signs the statements of the node"
 * @param dependsOn at least the step that makes the token
 */
export function createKeyStep(
  id: string,
  token: string,
  spec: KeySpec,
  purpose: string,
  dependsOn: readonly string[] = [tokenStepId(token)],
): Step<TokenWorkspace> {
  return {
    id,
    role: 'operator',
    title: `make in ${token} the ${KIND[spec.kind]} ${purpose} (${spec.label})`,
    dependsOn,
    creates: [keyName(token, spec.label)],
    worksOn: token,
    makesKey: spec,
    execute: (workspace) => requireToken(workspace, token).createKey(spec),
    readBack: (workspace) => requireToken(workspace, token).readKey(spec),
    postconditions: keyConditions(token, spec.kind),
  };
}

export function keyConditions(token: string, kind: KeyKind): Condition[] {
  return [...GENERATED_IN_TOKEN, ...restrictionConditions(token, kind), ...PUBLIC[kind]];
}

/**
 * The number of misuse attempts for each kind of key (src/hsm/provisioning/misuse.ts). One more attempt targets the
 * token as a whole.
 */
const ATTEMPTS: Readonly<Record<KeyKind, number>> = { 'p256-sign': 9, 'p256-derive': 9, ed25519: 8, mac: 8 };

/**
 * Builds the step that tries to misuse a token's keys.
 * @param targets the token's keys by name; by default those of a node, whose HSM was probed
 */
export function misuseStep(
  id: string,
  token: string,
  keys: readonly string[],
  kinds: readonly KeyKind[],
  targets?: Targets,
): Step<TokenWorkspace> {
  const attempts = kinds.reduce((sum, kind) => sum + ATTEMPTS[kind], 1);
  return {
    id,
    role: 'observer',
    title: `try what ${token} should refuse even to the holder of its PIN`,
    dependsOn: keys,
    worksOn: token,
    misuseTarget: token,
    readBack: (workspace) => requireToken(workspace, token).tryMisuse(targets),
    postconditions: [
      {
        must: `reading, changing, copying, wrapping and misusing each key, and looking without the PIN, was tried or is recorded as not tried: ${attempts} attempts or more`,
        holds: ({ refused, open: allowedAttempts, notTried = [] }) =>
          Array.isArray(refused) &&
          Array.isArray(allowedAttempts) &&
          Array.isArray(notTried) &&
          refused.length + allowedAttempts.length + notTried.length >= attempts,
      },
      {
        must: 'the token refused every attempt, except those known to succeed on this HSM',
        holds: ({ open: allowedAttempts }, recorded) => {
          const allowed = knownWeaknesses(recorded.get(tokenStepId(token))?.['profile']).allowedMisuse;
          return (
            Array.isArray(allowedAttempts) &&
            allowedAttempts.every((attempt) => allowed.includes(String(attempt)))
          );
        },
        excusable: true,
      },
    ],
  };
}

export function requireToken(workspace: TokenWorkspace, name: string): CeremonyToken {
  const token = workspace.token(name);
  if (token === undefined)
    throw new HoldfastError('token-unavailable', 'the token that the transcript speaks of is gone', {
      token: name,
    });
  return token;
}

function isPoint(text: unknown): boolean {
  try {
    decodePoint(fromBase64url(String(text)));
    return true;
  } catch {
    return false;
  }
}

// The known weaknesses of each kind of HSM, by profile (src/hsm/pkcs11/profiles.ts). Every ceremony reports
// them, and any other weakness stops it. Only the row of SoftHSM was tested. The others come from the
// vendors' manuals.

interface Weaknesses {
  /**
   * The misuse that is possible with the PIN, although the token should refuse it. This is why the backup key is
   * split over several tokens.
   */
  readonly allowedMisuse: readonly string[];
  /** Attributes that the HSM does not have, without CKA_. */
  readonly missingAttributes: readonly string[];
}

/**
 * A known weakness: without CKA_DERIVE_TEMPLATE, ECDH1_DERIVE gives its caller a readable value. The OPRF needs
 * that value.
 */
const DERIVE = 'derive a readable value with the sealing key';

const KNOWN: Readonly<Record<string, Weaknesses>> = {
  softhsm2: { allowedMisuse: [DERIVE], missingAttributes: [] },
  'thales-luna': {
    allowedMisuse: [DERIVE],
    missingAttributes: ['ALLOWED_MECHANISMS', 'COPYABLE', 'DESTROYABLE'],
  },
  'entrust-nshield': { allowedMisuse: [DERIVE], missingAttributes: ['COPYABLE', 'DESTROYABLE'] },
};

/**
 * Returns the known weaknesses of a kind of HSM. An unknown HSM should have none. If it has some, they become
 * exceptions in the ceremony.
 */
function knownWeaknesses(profile: unknown): Weaknesses {
  return KNOWN[String(profile)] ?? { allowedMisuse: [], missingAttributes: [] };
}
