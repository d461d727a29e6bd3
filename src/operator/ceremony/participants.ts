/**
 * The people of a ceremony, as its parameters name them. The operator performs it, observers compare and
 * sign, and custodians take shares of PINs. Operator and observers each have their own signing key, which is
 * known before the ceremony.
 */

import { fromBase64url } from '#protocol/base';
import * as v from '#protocol/schema';

export type Role = 'operator' | 'observer' | 'custodian';

export interface Person {
  readonly role: Role;
  readonly name: string;
}

export const personName = v.pipe(
  v.nonEmptyText(64),
  v.regex(/^[^\p{C}:]+$/u, 'expected a name without colons and control characters'),
);

/** Ed25519 (32 bytes) or a compressed P-256 point (33 bytes), in unpadded base64url. */
const signingKey = v.pipe(
  v.string(),
  v.check((text) => {
    try {
      return [32, 33].includes(fromBase64url(text).length);
    } catch {
      return false;
    }
  }, 'expected a signing key, as "holdfast ceremony key" prints it'),
);

export const signer = v.strictObject({ name: personName, key: signingKey });

const signersParameters = v.strictObject({
  operator: signer,
  observers: v.list(signer, 1, 8),
  /** Allows the operator and the observers to be custodians too, as in a company of three people. */
  signersHoldCards: v.optional(v.literal(true)),
});

export type SigningParticipants = v.Output<typeof signersParameters>;

export const ageRecipient = v.pipe(
  v.string(),
  v.regex(/^age1[a-z0-9]+$/, 'expected an age recipient (age1...)'),
);

const custodian = v.strictObject({
  name: personName,
  /** Labels of the tokens whose PINs this custodian shares. By default all. */
  tokens: v.optional(v.list(v.nonEmptyText(), 1)),
  /** The age recipient to whom this custodian's cards are encrypted. Without one, the cards are printed. */
  recipient: v.optional(ageRecipient),
});

/** A role: a group of tokens for which each custodian keeps one card, instead of two for each token. */
const custodyRole = v.strictObject({
  name: personName,
  tokens: v.list(v.nonEmptyText(), 1),
  /** The public keys of cards from an earlier ceremony, by custodian. These custodians get no new card. */
  recipients: v.optional(v.dictionary(v.string(), ageRecipient)),
});
export type CustodyRole = v.Output<typeof custodyRole>;

/** The custody of PINs. Any `threshold` of the custodians can restore one. */
const custody = v.pipe(
  v.strictObject({
    /** The ceremony that is named on the cards, if the tokens were made in an earlier one. */
    ceremony: v.optional(v.nonEmptyText(128)),
    threshold: v.int(2),
    custodians: v.list(custodian, 0, 128),
    roles: v.optional(v.array(custodyRole)),
    /** Each custodian takes the cards of all their roles in one turn. */
    inOneTurn: v.optional(v.literal(true)),
  }),
  v.check(
    ({ threshold, custodians }) => custodians.length >= threshold,
    'expected as many custodians as are needed, or more',
  ),
);

/** The parameters that every ceremony with people has. */
export const attendedParameters = {
  /** The ceremony's name, for cards and paper. */
  ceremony: v.nonEmptyText(128),
  /** The network that the machine must be connected to, such as "the network of the HSMs". By default none. */
  network: v.optional(v.nonEmptyText(128)),
  people: signersParameters,
  custody,
};

/**
 * The schema of `attendance` for a ceremony that hands out no card. With `threshold`, only as many custodians
 * attend as are needed to open its tokens.
 */
export const thresholdAttendance = v.optional(v.literal('threshold'));

/**
 * The schema of `checklists`. With it, the statements that one role confirms together are asked as one list.
 * Transcripts of earlier releases lack it, and their plans must stay as they were.
 */
export const checklistsParameter = v.optional(v.literal(true));

export type AttendedParameters = v.Output<ReturnType<typeof v.strictObject<typeof attendedParameters>>> & {
  /** `remote`: custodians give their cards at an unlock socket. By default everybody is in the room. */
  readonly attendance?: 'threshold' | 'remote' | undefined;
};

export type Custodian = v.Output<typeof custodian>;

/** Returns the custodians who share the PINs of this token. */
export function custodiansOf(
  { custody: { custodians } }: Pick<AttendedParameters, 'custody'>,
  token: string,
): Custodian[] {
  return custodians.filter(({ tokens }) => tokens?.includes(token) ?? true);
}

export const ENOUGH_CUSTODIANS =
  'expected as many custodians of every token as are needed, or more, up to 16';

/** Whether every token has at least `threshold` custodians. */
export function hasEnoughCustodians(params: AttendedParameters, tokens: readonly string[]): boolean {
  const counts = tokens.map((token) => custodiansOf(params, token).length);
  return counts.every((count) => count >= params.custody.threshold && count <= 16);
}

export const DISTINCT_PARTICIPANTS = 'everyone has one role and one name, and each signer a key of their own';

/** Whether nobody has two roles, except as `signersHoldCards` allows. Such a person would be their own observer. */
export function hasDistinctParticipants({
  people: { operator, observers, signersHoldCards },
  custody: { custodians },
}: AttendedParameters): boolean {
  const signers = [operator, ...observers];
  const distinct = (texts: readonly string[]): boolean => new Set(texts).size === texts.length;
  const groups = signersHoldCards ? [signers, custodians] : [[...signers, ...custodians]];
  return (
    groups.every((group) => distinct(group.map((person) => person.name))) &&
    distinct(signers.map(({ key }) => key))
  );
}

export interface Participants extends SigningParticipants {
  readonly custodians: readonly Custodian[];
}

export function withRole({ operator, observers, custodians }: Participants, role: Role): Person[] {
  const found = { operator: [operator], observer: observers, custodian: custodians }[role];
  return found.map((person) => ({ role, name: person.name }));
}

/** Returns those who sign the transcript: the operator and every observer. */
export function signersOf({
  operator,
  observers,
}: SigningParticipants): (Person & { readonly key: string })[] {
  return [
    { role: 'operator' as const, ...operator },
    ...observers.map((observer) => ({ role: 'observer' as const, ...observer })),
  ];
}

export const allParticipants = (participants: Participants): Person[] =>
  (['operator', 'observer', 'custodian'] as const).flatMap((role) => withRole(participants, role));
