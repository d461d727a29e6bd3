/** An account service for tests: a key pair, and passes with any content. */
import { createECDH } from 'node:crypto';
import {
  createLocalJWKSet,
  exportJWK,
  generateKeyPair,
  type JSONWebKeySet,
  type JWTPayload,
  SignJWT,
} from 'jose';
import { accessTokenVerifier, type Issuer } from '../../../../src/node/core/login/access-token.ts';
import { idToBytes, toBase64url } from '../../../../src/protocol/base/bytes.ts';
import { clientKeyId } from '../../../../src/protocol/registration/client-key.ts';

export const ISSUER = 'https://accounts.example.org';
const AUDIENCE = 'holdfast';

/** An account service whose keys are at hand. */
export const issuerWith = (jwks: JSONWebKeySet, changed: Partial<Issuer> = {}): Issuer => ({
  issuer: ISSUER,
  audience: AUDIENCE,
  clients: [],
  tenant: 'example',
  keys: createLocalJWKSet(jwks),
  lifeMaxMs: 86_400_000,
  ...changed,
});

/** The passes of one account service. */
export const verifierWith = (jwks: JSONWebKeySet, namespace: string, clock = Date.now) =>
  accessTokenVerifier(namespace, [issuerWith(jwks)], clock);

export function newClientKey(): Uint8Array {
  const ecdh = createECDH('prime256v1');
  ecdh.generateKeys();
  return Uint8Array.from(ecdh.getPublicKey(null, 'compressed'));
}

export const thumbprint = (clientKey: Uint8Array): string => toBase64url(idToBytes(clientKeyId(clientKey)));

export async function newIssuer(kid = 'one') {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const jwks = { keys: [{ ...(await exportJWK(publicKey)), kid, alg: 'ES256' }] };
  const sign = (claims: JWTPayload, header = { alg: 'ES256', kid }) =>
    new SignJWT(claims).setProtectedHeader(header).sign(privateKey);
  return { jwks, sign };
}

/** The claims of a valid pass at `now`, in milliseconds since 1970. */
export function claims(clientKey: Uint8Array, now: number, subject = 'alice'): JWTPayload {
  return {
    iss: ISSUER,
    aud: AUDIENCE,
    sub: subject,
    exp: Math.floor(now / 1000) + 900,
    cnf: { jkt: thumbprint(clientKey) },
  };
}
