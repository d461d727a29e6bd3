/**
 * Uses each of a token's keys once, and checks the results. It changes nothing in the token.
 */

import { verify } from 'node:crypto';
import { uncompress } from '#platform/openssl';
import { fail, toBase64url } from '#protocol/base';
import type { Session } from '../pkcs11/binding/pkcs11.ts';
import { refusalOf, refuse } from '../pkcs11/capabilities/candidates.ts';
import { findKey, publicKey } from '../pkcs11/keys/keys.ts';
import { requireMac } from '../pkcs11/keys/mac-key.ts';
import { type KeySpec, NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { requireSignature, sign } from '../pkcs11/keys/sign.ts';
import { dropTransportKey } from '../pkcs11/shares/readout.ts';
import { evaluate, type ShareSuite } from '../pkcs11/shares/share.ts';
import { requireVector, TEST_ELEMENT, testCall } from '../pkcs11/shares/test-share.ts';

/**
 * The message for test signatures. No statement, certificate or handshake begins like this, so its signature
 * is useless elsewhere.
 */
export const TEST_MESSAGE = Buffer.from('holdfast token check');

/** @throws `token-unsuitable` naming the key and the call */
export function tryNodeKeys(session: Session, suite: ShareSuite): void {
  for (const spec of Object.values(NODE_KEYS)) {
    const refusal = refusalOf(session, () => properUse(session, suite, spec)());
    dropTransportKey(session);
    if (refusal !== undefined) refuse(`the key ${spec.label} does not work`, [refusal]);
  }
}

/**
 * Finds a key, for using it as Holdfast does.
 * @returns a function that uses it once, and throws unless the result is right
 */
export function properUse(session: Session, suite: ShareSuite, spec: KeySpec): () => void {
  const key = findKey(session, spec);
  if (spec.kind === 'mac') return () => requireMac(session, key);
  const point = publicKey(session, spec);
  if (spec.kind === 'p256-derive') {
    const call = testCall(uncompress(point), suite.sealings[0]);
    return () => requireVector(evaluate(session, key, suite, call, TEST_ELEMENT));
  }
  const requireValid = spec.kind === 'ed25519' ? requireEd25519Signature : requireSignature;
  return () => requireValid(point, TEST_MESSAGE, sign(session, key, spec.kind, TEST_MESSAGE));
}

function requireEd25519Signature(point: Uint8Array, bytes: Uint8Array, signature: Uint8Array): void {
  const key = { kty: 'OKP', crv: 'Ed25519', x: toBase64url(point) };
  if (!verify(null, bytes, { key, format: 'jwk' }, signature))
    fail('token-unsuitable', 'C_Sign with CKM_EDDSA returns a signature that does not verify');
}
