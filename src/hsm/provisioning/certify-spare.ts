/**
 * Signs the statements by which a token certifies its spare. Only a ceremony calls this: whoever could make a
 * running node do so would get its shares. The caller must ensure that a token has one spare at a time.
 */
import { NO_END_MS, writeCertificate } from '#platform/system';
import { equalBytes, fail } from '#protocol/base';
import type { SealingSuite } from '#protocol/fleet';
import { type Incarnation, type Succession, type SuccessionStep, verifySuccession } from '#protocol/spares';
import {
  encodeMessage,
  INCARNATION_MAX,
  keyId,
  linkStatement,
  type Signed,
  verifyP256,
  WITHDRAWALS_MAX,
  withChain,
} from '#protocol/statements';
import { verifyWithdrawal, type WithdrawalVotes } from '#protocol/votes';

export interface CertifyingToken {
  /** Signs SHA-256(bytes) with the identity key. Returns r || s. */
  readonly sign: (bytes: Uint8Array) => Promise<Uint8Array> | Uint8Array;
  /** How clients seal shares to this token. */
  readonly sealing: SealingSuite;
}

export interface SpareToken {
  readonly identityKey: Uint8Array;
  readonly sealingKey: Uint8Array;
  readonly token: SuccessionStep['token'];
}

/** The site's own vote to withdraw the last token of `succession`. @throws `not-allowed` */
export async function requestWithdrawal(
  { fleet, node, incarnations, withdrawn }: Succession,
  sign: CertifyingToken['sign'],
  replacement: Uint8Array,
): Promise<Signed> {
  const [own, spare] = incarnations.slice(-2);
  if (own === undefined || spare === undefined) return fail('not-allowed', 'this node has no spare');
  if (withdrawn.length >= WITHDRAWALS_MAX)
    fail('not-allowed', `a site can withdraw ${WITHDRAWALS_MAX} spares: move to a new fleet`);
  const bytes = encodeMessage('node/withdrawal', {
    fleet: fleet.id,
    signer: node,
    site: node,
    ordinal: withdrawn.length + 1,
    spareIncarnation: spare.incarnation,
    identityKey: spare.identityKey,
    sealingKey: spare.sealingKey,
    replacement,
  });
  return withChain({ bytes, signature: await sign(bytes) }, own.chain);
}

/** @throws unless the votes withdraw the last token of the succession, in favour of this one */
function withdrawnAfter(
  { fleet, steps, incarnations }: Succession,
  votes: WithdrawalVotes,
  spare: SpareToken,
) {
  const { identityKey, replacement } = verifyWithdrawal(fleet, votes, verifyP256);
  const step = steps.at(-1);
  const last = incarnations.at(-1) as Incarnation;
  if (!step || !equalBytes(identityKey, last.identityKey) || !equalBytes(replacement, spare.identityKey))
    return fail('not-certified', 'the withdrawal is for another spare');
  return [...(step.withdrawn ?? []), { votes, token: step.token }];
}

/**
 * @param own the last incarnation of `succession`; with a withdrawal, the one before
 * @param withdrawal the certificate by which the spare takes the place of the last incarnation
 * @returns the succession with the spare as its last incarnation
 * @throws `not-allowed`, `not-certified`; `not-signed` if `own` is another token
 */
export async function certifySpare(
  succession: Succession,
  own: CertifyingToken,
  spare: SpareToken,
  withdrawal?: WithdrawalVotes,
): Promise<Succession> {
  const { fleet, node, incarnations } = succession;
  const withdrawn = withdrawal && withdrawnAfter(succession, withdrawal, spare);
  const steps = withdrawn ? succession.steps.slice(0, -1) : succession.steps;
  const { incarnation, identityKey, sealingKey, chain } = incarnations.at(withdrawn ? -2 : -1) as Incarnation;
  if (incarnation >= INCARNATION_MAX)
    fail('not-allowed', `a node can be replaced ${INCARNATION_MAX} times: move to a new fleet`);
  const used = [...fleet.nodes, ...incarnations, ...succession.withdrawn].flatMap((withdrawn) => [
    withdrawn.identityKey,
    withdrawn.sealingKey,
  ]);
  if (used.some((key) => equalBytes(key, spare.identityKey) || equalBytes(key, spare.sealingKey)))
    fail('not-allowed', 'a spare needs keys of its own');
  const sign = async (bytes: Uint8Array) => own.sign(bytes);
  const bytes = encodeMessage('node/spare', {
    fleet: fleet.id,
    signer: node,
    incarnation,
    sealingKey,
    sealing: own.sealing,
    spareIdentityKey: spare.identityKey,
    spareSealingKey: spare.sealingKey,
  });
  const names = { issuer: keyId(identityKey), subject: keyId(spare.identityKey) };
  const step = {
    spare: withChain({ bytes, signature: await sign(bytes) }, chain),
    link: await sign(linkStatement(fleet.id, node, incarnation + 1, spare.identityKey)),
    certificate: await writeCertificate(
      { kind: 'authority', ...names, notBeforeMs: 0, notAfterMs: NO_END_MS, publicKey: spare.identityKey },
      sign,
    ),
    token: spare.token,
    ...(withdrawn && { withdrawn }),
  };
  return verifySuccession(fleet, node, [...steps, step], verifyP256);
}
