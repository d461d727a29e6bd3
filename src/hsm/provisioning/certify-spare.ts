/**
 * What a token signs about its spare. Only a ceremony calls this: whoever could make a running node do so
 * would get its shares. The caller must see to it that a token certifies one spare only.
 */
import { NO_END_MS, writeCertificate } from '#platform/system';
import { equalBytes, fail } from '#protocol/base';
import {
  encodeMessage,
  INCARNATION_MAX,
  type Incarnation,
  keyId,
  linkStatement,
  type SealingSuite,
  type Succession,
  type SuccessionStep,
  verifyP256,
  verifySuccession,
  withChain,
} from '#protocol/formats';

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

/**
 * @param own the last incarnation of `succession`
 * @returns the succession with the spare as its last incarnation
 * @throws `not-allowed`; `not-signed` if `own` is another token
 */
export async function certifySpare(
  { fleet, node, steps, incarnations }: Succession,
  own: CertifyingToken,
  spare: SpareToken,
): Promise<Succession> {
  const { incarnation, identityKey, sealingKey, chain } = incarnations.at(-1) as Incarnation;
  if (incarnation >= INCARNATION_MAX)
    fail('not-allowed', `a node can be replaced ${INCARNATION_MAX} times: move to a new fleet`);
  const used = [...fleet.nodes, ...incarnations].flatMap((one) => [one.identityKey, one.sealingKey]);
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
  };
  return verifySuccession(fleet, node, [...steps, step], verifyP256);
}
