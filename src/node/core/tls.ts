/**
 * What the core signs for the server's TLS: the certificate for peers, and handshakes.
 *
 * The identity key signs the certificate, which only states that the token's TLS key belongs to this node
 * (server/peers/trust.ts). It is renewed at every start and long before it expires, and never stored. Nobody
 * can confuse it with a statement: its signed bytes begin with 0x30 and a long-form length, and a statement
 * with the length of its domain string and an "h".
 */
import { writeCertificate } from '#platform/system';
import { type Clock, equalBytes, fail, type Id, startsWith, utf8 } from '#protocol/base';
import { LEAF_LIFE_MS } from './time.ts';

export interface LeafRequest {
  /** The id of the identity key. For a node's first token, that is the node id. */
  readonly node: Id;
  /** The key to certify, 33 bytes. */
  readonly tlsKey: Uint8Array;
  /** Signs SHA-256(bytes) with the identity key. Returns r || s, 64 bytes. */
  readonly sign: (bytes: Uint8Array) => Promise<Uint8Array>;
  readonly clock: Clock;
  readonly lifeMs?: number;
}

/** @returns PEM */
export function issueLeaf({
  node,
  tlsKey,
  sign,
  clock,
  lifeMs = LEAF_LIFE_MS,
}: LeafRequest): Promise<string> {
  // Backdated, so that a clock may be wrong by a week in either direction before peers refuse the
  // certificate.
  const validity = { notBeforeMs: clock() - LEAF_LIFE_MS, notAfterMs: clock() + lifeMs };
  return writeCertificate(
    { kind: 'leaf', issuer: node, subject: 'holdfast peer', publicKey: tlsKey, ...validity },
    sign,
  );
}

/** RFC 8446, section 4.4.3. The hash of the transcript follows, by SHA-256 or SHA-384. */
const CERTIFICATE_VERIFY = ['server', 'client'].map((side) =>
  utf8(`${' '.repeat(64)}TLS 1.3, ${side} CertificateVerify\0`),
);
/** The named curves of TLS 1.2 in OpenSSL, with the lengths of their points (RFC 8422, section 5.4). */
const CURVES = [
  [23, 65],
  [24, 97],
  [25, 133],
  [29, 32],
  [30, 56],
] as const;
const RANDOMS_BYTES = 64;

/**
 * Refuses bytes that are not part of a TLS handshake, so that the server cannot make the TLS key sign
 * anything else.
 * @param allowsTls12 whether clients see this key. Their listener also speaks TLS 1.2, which signs two random
 * values and an ephemeral key.
 * @throws `not-allowed`
 */
export function requireHandshake(bytes: Uint8Array, allowsTls12: boolean): void {
  const isTls13 = CERTIFICATE_VERIFY.some(
    (prefix) => startsWith(bytes, prefix) && [32, 48].includes(bytes.length - prefix.length),
  );
  const key = bytes.subarray(RANDOMS_BYTES);
  const isTls12 = CURVES.some(
    ([curve, length]) =>
      key.length === 4 + length && equalBytes(key.subarray(0, 4), Uint8Array.of(3, 0, curve, length)),
  );
  if (!isTls13 && !(allowsTls12 && isTls12)) fail('not-allowed', 'the TLS key signs only handshakes');
}
