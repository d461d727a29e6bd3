/**
 * The succession file of a member: the statements by which each of its HSM tokens certified the next. Each
 * ceremony that makes a spare adds a step. The file holds no secret and is the same for the active token and
 * for its spare, because a token finds its own incarnation by its identity key (docs/spec/formats.md,
 * "Succession file").
 */

import { concatBytes, equalBytes, type Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { jsonText } from '../base/text/json.ts';
import { decodeText, encodeJson } from '../codec/json.ts';
import { binary, id, signedStatement, votes } from '../codec/values.ts';
import { tokenKind } from '../fleet/entry-fields.ts';
import { type Fleet, nodeOf, withoutSuccessors } from '../fleet/fleet.ts';
import type { Spare } from '../fleet/spares.ts';
import { verifyNodeStatement } from '../quorum/certificate.ts';
import { verifyWithdrawal, type Withdrawal, type WithdrawalVotes } from '../quorum/withdrawal.ts';
import { followChain, INCARNATION_MAX, WITHDRAWALS_MAX } from '../statements/chain.ts';
import type { Verify } from '../statements/signed.ts';

/** Step k holds the statements by which the member's HSM token number k certified token k+1. */
const step = v.strictObject({
  /** `node/spare`. */
  spare: signedStatement,
  /** The signature over `node/successor`. */
  link: binary(64),
  /** The same link as an X.509 certificate in PEM, for the TLS of peers. */
  certificate: v.text(2048),
  /** What the ceremony recorded about the spare's token. */
  token: tokenKind,
  /** The spares that this one has replaced, oldest first. */
  withdrawn: v.exactOptional(v.list(v.strictObject({ votes, token: tokenKind }), 1, WITHDRAWALS_MAX)),
});

const TYPE = 'holdfast/succession/v1';
const file = v.strictObject({
  type: v.literal(TYPE),
  fleet: id,
  node: id,
  steps: v.list(step, 1, INCARNATION_MAX),
});

export type SuccessionStep = v.Output<typeof step>;

/** One token of a member. */
export interface Incarnation {
  readonly incarnation: number;
  readonly identityKey: Uint8Array;
  readonly sealingKey: Uint8Array;
  /** The chain of keys that is attached to this token's statements. Undefined for incarnation 0. */
  readonly chain: Uint8Array | undefined;
  /** The certificates that follow this token's TLS certificate in its chain, in PEM. */
  readonly certificates: readonly string[];
  /** The kind of HSM token. Undefined for incarnation 0, which the fleet entry describes. */
  readonly token: SuccessionStep['token'] | undefined;
  /** The `node/spare` statement in which this token names its spare. Undefined for the last token. */
  readonly spare: Spare | undefined;
}

interface WithdrawnSpare extends Withdrawal {
  readonly votes: WithdrawalVotes;
  readonly token: SuccessionStep['token'];
}

export interface Succession {
  readonly fleet: Fleet;
  readonly node: Id;
  readonly steps: readonly SuccessionStep[];
  /** The member's tokens, oldest first. There is one more than there are `steps`. */
  readonly incarnations: readonly Incarnation[];
  /** The withdrawn spares of all steps, oldest first. */
  readonly withdrawn: readonly WithdrawnSpare[];
}

/** A node looks for this file in the folder of its `entryFile`. @param name the node's name in the entry */
export const successionFileName = (name: string): string => `${name}.succession.json`;

/**
 * Verifies all statements and links. Without steps, it gives the succession of a member that has no spare.
 * @throws `not-signed`, `malformed`, `wrong-fleet`
 */
export function verifySuccession(
  fleet: Fleet,
  node: Id,
  steps: readonly SuccessionStep[],
  verify: Verify,
): Succession {
  const member = nodeOf(fleet, node) ?? fail('wrong-fleet', 'the succession is of no node of this fleet');
  const { identityKey, sealingKey } = member;
  // Verify the file on its own, ignoring the successor chains that this program has already seen.
  const alone = withoutSuccessors(fleet);
  const incarnations: Incarnation[] = [];
  const withdrawn = steps
    .flatMap((step) => step.withdrawn ?? [])
    .map((withdrawal) => ({ ...withdrawal, ...verifyWithdrawal(fleet, withdrawal.votes, verify) }));
  let last: Incarnation = {
    ...{ incarnation: 0, identityKey, sealingKey, certificates: [] },
    ...{ chain: undefined, token: undefined, spare: undefined },
  };
  for (const { spare: signed, link, certificate, token } of steps) {
    const spare = verifyNodeStatement('node/spare', signed, alone, verify);
    const { incarnation } = last;
    const isOfLast =
      spare.signer === node &&
      equalBytes(followChain(alone, member, signed.chain, verify), last.identityKey) &&
      spare.incarnation === incarnation &&
      equalBytes(spare.sealingKey, last.sealingKey);
    if (!isOfLast) fail('not-signed', 'a step of the succession is of another token', { incarnation });
    const withdrawals = withdrawn.filter(
      (withdrawal) => withdrawal.spareIncarnation <= incarnation + 1,
    ).length;
    incarnations.push({ ...last, spare: { ...spare, signed, ...(withdrawals > 0 && { withdrawals }) } });
    const chain = concatBytes(last.chain ?? new Uint8Array(), spare.spareIdentityKey, link);
    last = {
      incarnation: incarnation + 1,
      identityKey: followChain(alone, member, chain, verify),
      sealingKey: spare.spareSealingKey,
      chain,
      certificates: [certificate, ...last.certificates],
      token,
      spare: undefined,
    };
  }
  const succession = { fleet, node, steps, withdrawn, incarnations: [...incarnations, last] };
  requireWithdrawalsInOrder(succession);
  return succession;
}

/**
 * Checks the order of the withdrawals. Each must name as its replacement the next withdrawn spare of that
 * incarnation, or else the token that the file lists for that incarnation.
 */
function requireWithdrawalsInOrder({ node, withdrawn, incarnations }: Succession): void {
  for (const [i, { site, ordinal, spareIncarnation, replacement }] of withdrawn.entries()) {
    const later = withdrawn[i + 1];
    const next = later?.spareIncarnation === spareIncarnation ? later : incarnations[spareIncarnation];
    if (
      site !== node ||
      ordinal !== i + 1 ||
      next === undefined ||
      !equalBytes(next.identityKey, replacement)
    )
      fail('not-signed', 'a withdrawal in the succession is for another spare', { ordinal });
  }
}

/** @throws as `verifySuccession` */
export function parseSuccession(text: string, fleets: readonly Fleet[], verify: Verify): Succession {
  const read = decodeText(file, text, 'the succession file');
  const fleet =
    fleets.find((fleet) => fleet.id === read.fleet) ??
    fail('wrong-fleet', 'the succession file belongs to a fleet that the entry does not name');
  return verifySuccession(fleet, read.node, read.steps, verify);
}

export function encodeSuccession({ fleet, node, steps }: Omit<Succession, 'withdrawn'>): string {
  const json = encodeJson(file, { type: TYPE, fleet: fleet.id, node, steps: [...steps] });
  return jsonText(json);
}

export function incarnationWith(succession: Succession, identityKey: Uint8Array): Incarnation | undefined {
  return succession.incarnations.find((incarnation) => equalBytes(incarnation.identityKey, identityKey));
}

/**
 * Makes `fleet` refuse key chains that differ from the tokens of this succession, or lead to a withdrawn
 * spare.
 */
export function pinSuccession(fleet: Fleet, { node, incarnations, withdrawn }: Succession): void {
  for (const spare of withdrawn) fleet.successors.noteWithdrawn(node, spare);
  const keys = incarnations.slice(1).map(({ identityKey }) => identityKey);
  fleet.successors.pin(node, keys);
}
