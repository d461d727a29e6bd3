/**
 * Verifies Ed25519 in OpenSSL. In JavaScript, verifying one bundle's signatures takes a fifth of the startup time
 * of a node's core process.
 */
import { verify } from 'node:crypto';
import { toBase64url } from '#protocol/base';
import { setEd25519Equation } from '#protocol/notes';

/**
 * Makes the whole process verify Ed25519 with OpenSSL from now on. Like the JavaScript version, OpenSSL does
 * not multiply by the cofactor.
 */
export function verifyEd25519WithOpenSsl(): void {
  setEd25519Equation((publicKey, message, signature) => {
    const key = { kty: 'OKP', crv: 'Ed25519', x: toBase64url(publicKey) };
    return verify(null, message, { key, format: 'jwk' }, signature);
  });
}
