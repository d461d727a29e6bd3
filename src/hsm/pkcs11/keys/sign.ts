/**
 * Signs with keys in the token. Signatures are r || s, 64 bytes (P-256), or 64 bytes (Ed25519, RFC 8032).
 * MACs are HMAC-SHA256, 32 bytes.
 */
import { createHash, verify } from 'node:crypto';
import { uncompress } from '#platform/openssl';
import { assert, fail } from '#protocol/base';
import { type Handle, P11, type Session } from '../binding/pkcs11.ts';
import { signEd25519 } from './ed25519.ts';
import type { KeyKind } from './roles.ts';

/**
 * For ECDSA it hashes with SHA-256 on the host, because HSMs differ in the combined mechanisms that they
 * have.
 */
export function sign(session: Session, signingKey: Handle, kind: KeyKind, bytes: Uint8Array): Uint8Array {
  assert(kind !== 'p256-derive', 'the key is for signing');
  if (kind === 'mac') return session.sign({ mechanism: P11.CKM_SHA256_HMAC }, signingKey, bytes, 32);
  if (kind === 'ed25519') return signEd25519(session, signingKey, bytes);
  return session.sign(
    { mechanism: P11.CKM_ECDSA },
    signingKey,
    createHash('sha256').update(bytes).digest(),
    64,
  );
}

/** @param publicKey of P-256, 33 bytes @throws `token-unsuitable` unless the signature verifies */
export function requireSignature(publicKey: Uint8Array, bytes: Uint8Array, signature: Uint8Array): void {
  const point = Buffer.from(uncompress(publicKey));
  const key = {
    kty: 'EC',
    crv: 'P-256',
    x: point.subarray(1, 33).toBase64({ alphabet: 'base64url', omitPadding: true }),
    y: point.subarray(33).toBase64({ alphabet: 'base64url', omitPadding: true }),
  };
  if (
    signature.length !== 64 ||
    !verify('sha256', bytes, { key, format: 'jwk', dsaEncoding: 'ieee-p1363' }, signature)
  )
    fail('token-unsuitable', 'C_Sign with CKM_ECDSA returns a signature that does not verify');
}
