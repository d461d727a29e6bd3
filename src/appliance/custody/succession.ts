/**
 * Finds a token in its node's chain of successive tokens, and encodes and checks statements about a takeover. Pure.
 */
import { fail, fromBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import {
  destroyedStatement,
  type Incarnation,
  incarnationWith,
  parseSuccession,
  type Succession,
  verifySuccession,
} from '#protocol/spares';
import { encodeMessage, keyId, verifyP256 } from '#protocol/statements';
import { refuseUnless } from './refusals.ts';
import { fleetOf } from './sealed-policy.ts';
import { boundOf, type CustodyState, fixedPolicyOf } from './state.ts';

/** `node/takeover`, with its signature in base64url. */
export const takeoverSchema = v.strictObject({
  incarnation: v.int(1),
  lacking: v.int(0),
  signature: v.string(),
});
export type Takeover = v.Output<typeof takeoverSchema>;

/** All tokens of a node, from its first to its newest spare. `own` is this host's token. */
export interface TokenLineage extends Succession {
  readonly own: Incarnation;
}

/** @param file the node's succession file, if it has one @throws as `parseSuccession`; `not-allowed` */
export function tokenLineageOf(state: CustodyState, file: string | undefined): TokenLineage {
  const bound = boundOf(state);
  const fleet = fleetOf(fixedPolicyOf(state));
  const identityKey = fromBase64url(bound.identityKey);
  const succession =
    file === undefined
      ? verifySuccession(fleet, keyId(identityKey), [], verifyP256)
      : parseSuccession(file, [fleet], verifyP256);
  const own =
    incarnationWith(succession, identityKey) ??
    fail('not-allowed', 'the succession file does not name this token');
  return { ...succession, own };
}

export function takeoverStatement(
  { fleet, node }: Succession,
  { incarnation, lacking }: Omit<Takeover, 'signature'>,
): Uint8Array {
  return encodeMessage('node/takeover', { fleet: fleet.id, signer: node, incarnation, lacking });
}

/**
 * Checks that a later token of this node has signed the takeover. The chain to it includes a link that this token
 * signed, so somebody with an earlier token's PIN cannot invent that successor.
 */
export function requireTakeover(lineage: TokenLineage, takeover: Takeover): void {
  const successor = lineage.incarnations[takeover.incarnation];
  const isSigned =
    successor !== undefined &&
    successor.incarnation > lineage.own.incarnation &&
    verifyP256(
      successor.identityKey,
      takeoverStatement(lineage, takeover),
      fromBase64url(takeover.signature),
    );
  refuseUnless(isSigned, 'noTakeover');
}

export const lastStatement = ({ fleet, node, own }: TokenLineage): Uint8Array =>
  destroyedStatement(fleet.id, node, own);
