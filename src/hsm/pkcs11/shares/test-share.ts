/**
 * The public test key of RFC 9497 as a share, sealed for a key pair in the token. It tells whether an HSM
 * opens and uses shares. OpenSSL seals it, in the form of src/protocol/registration/seal.ts.
 */
import { createECDH, createPrivateKey, randomBytes } from 'node:crypto';
import { compress, publicProduct } from '#platform/openssl';
import { concatBytes, equalBytes, NO_ID } from '#protocol/base';
import type { SealingSuite } from '#protocol/fleet';
import { copyScalar, type SealedShare } from '#protocol/registration';
import type { Handle, Session } from '../binding/pkcs11.ts';
import { agreeOnHost, CONTEXT_BYTES, withKeyPair } from './key-agreement.ts';
import { wrapOnHost } from './readout.ts';
import { type OpenCall, type ShareSuite, withUnwrapped, wrongResult } from './share.ts';

const hex = (text: string): Uint8Array => Uint8Array.fromHex(text);

/** Appendix A.3.1: skSm and its public point. A.3.1.1: BlindedElement, EvaluationElement. */
export const VECTOR = {
  scalar: hex('159749d750713afe245d2d39ccfaae8381c53ce92d098a9375ee70739c7ac0bf'),
  publicKey: hex('036492512d6430f42df3ecdb2c03ea6d0b39cfacd4c4c4471afcf4102a2b38045e'),
  blinded: hex('03723a1e5c09b8b9c18d1dcbca29e8007e95f14f4732d9346d490ffc195110368d'),
  evaluated: hex('030de02ffec47a1fd53efcdd1c6faf5bdc270912b8749e783c7ca75bb412958832'),
};

/** B and B', as a client sends them. */
export const TEST_ELEMENT = concatBytes(VECTOR.blinded, VECTOR.publicKey);

/** @param result of evaluating `TEST_ELEMENT` @throws `HsmError` */
export function requireVector(result: Uint8Array): void {
  if (!equalBytes(result.subarray(0, 32), VECTOR.evaluated.subarray(1)))
    throw wrongResult('C_DeriveKey', 'ECDH1_DERIVE differs from RFC 9497');
}

/** Seals the share for a new key pair in the token, which lasts as long as `use`. */
export function withTestShare<T>(
  session: Session,
  suite: SealingSuite,
  use: (sealing: Handle, call: OpenCall, sealingKey: Uint8Array) => T,
): T {
  return withKeyPair(session, 'derive', (key, point) => use(key, testCall(point, suite), point));
}

/** @param sealingKey 65 bytes */
export function testCall(sealingKey: Uint8Array, suite: SealingSuite): OpenCall {
  const context = new Uint8Array(CONTEXT_BYTES).fill(1);
  return { sealed: sealTestShare(sealingKey, suite, context), context, publicShare: VECTOR.publicKey };
}

/** @param sealingKey 65 bytes */
export function sealTestShare(
  sealingKey: Uint8Array,
  suite: SealingSuite,
  context: Uint8Array,
  plain = pkcs8(),
): SealedShare {
  const { key, publicKey } = agreeOnHost(sealingKey, suite, context);
  return { sealing: suite, ephemeralKey: publicKey, wrapped: wrapOnHost(key, plain) };
}

/** PKCS#8 up to the scalar, for an ECPrivateKey that leaves out its optional public key (RFC 5915). */
const WITHOUT_PUBLIC_KEY = hex('3041020100301306072a8648ce3d020106082a8648ce3d030107042730250201010420');

/**
 * Opens the test share in the form without a public key, which no client sends.
 * @throws `HsmError` if the token refuses it
 */
export function tryWithoutPublicKey(session: Session, suite: ShareSuite): void {
  const [name] = suite.sealings;
  withTestShare(session, name, (sealing, call, point) => {
    const sealed = sealTestShare(point, name, call.context, concatBytes(WITHOUT_PUBLIC_KEY, VECTOR.scalar));
    withUnwrapped(session, sealing, suite, { ...call, sealed }, () => undefined);
  });
}

/** The share with a copy for this key, as a depositor makes one. @param sealingKey 65 bytes */
export function testCallThroughCopy(sealingKey: Uint8Array): OpenCall {
  const own = createECDH('prime256v1');
  const from = compress(own.generateKeys());
  const bound = { node: NO_ID, digest: NO_ID, from, to: compress(sealingKey) };
  const transportKey = own.computeSecret(publicProduct(bound.to, copyScalar(bound)));
  const key = randomBytes(32);
  return {
    // With a copy, only the wrapped bytes of the sealed share matter.
    sealed: { sealing: 'aes-cbc', ephemeralKey: from, wrapped: wrapOnHost(key, pkcs8()) },
    context: new Uint8Array(CONTEXT_BYTES),
    copy: { ...bound, wrapped: wrapOnHost(transportKey, key) },
    publicShare: VECTOR.publicKey,
  };
}

function pkcs8(): Uint8Array {
  const pair = createECDH('prime256v1');
  pair.setPrivateKey(VECTOR.scalar);
  const point = pair.getPublicKey();
  const base64url = (part: Uint8Array): string => part.toBase64({ alphabet: 'base64url', omitPadding: true });
  const key = {
    kty: 'EC',
    crv: 'P-256',
    d: base64url(VECTOR.scalar),
    x: base64url(point.subarray(1, 33)),
    y: base64url(point.subarray(33)),
  };
  return createPrivateKey({ key, format: 'jwk' }).export({ format: 'der', type: 'pkcs8' });
}
