/**
 * The client key. It signs every request, so a stolen access token alone is useless. An access token names it
 * by its thumbprint (RFC 7800, with `cnf.jkt` of RFC 9449).
 */
import { type Id, toBase64url, utf8 } from '../base/bytes.ts';
import { decodePoint, encodeUncompressed } from '../oprf/point.ts';
import { hash } from '../statements/signed.ts';

export interface PublicJwk {
  readonly crv: 'P-256';
  readonly kty: 'EC';
  /** 32 bytes, base64url. */
  readonly x: string;
  readonly y: string;
}

/**
 * The JWK of the client key, for the account service that issues access tokens.
 * @param publicKey 33 bytes, compressed
 * @returns the members that RFC 7638 needs for the thumbprint
 * @throws `malformed` unless `publicKey` is a point
 */
export function clientKeyJwk(publicKey: Uint8Array): PublicJwk {
  return jwkOf(encodeUncompressed(decodePoint(publicKey)));
}

function jwkOf(point: Uint8Array): PublicJwk {
  return {
    crv: 'P-256',
    kty: 'EC',
    x: toBase64url(point.subarray(1, 33)),
    y: toBase64url(point.subarray(33)),
  };
}

/**
 * The thumbprint of RFC 7638, section 3: SHA-256 over the required members in lexicographic order, without
 * white space.
 */
export function clientKeyId(publicKey: Uint8Array): Id {
  return thumbprintOf(encodeUncompressed(decodePoint(publicKey)));
}

/** Returns the RFC 7638 thumbprint of an uncompressed key. @param point 65 bytes, uncompressed */
export function thumbprintOf(point: Uint8Array): Id {
  const { crv, kty, x, y } = jwkOf(point);
  return hash(utf8(JSON.stringify({ crv, kty, x, y })));
}

/**
 * Whether the `nonce` of an ID token names a client key. It is the key's thumbprint, or the SHA-256 of that
 * text in hex: libraries for Sign in with Apple hash the nonce that they are given.
 * @param thumbprint in base64url, as in `cnf.jkt`
 */
export function nonceNamesKey(nonce: unknown, thumbprint: string): boolean {
  return nonce === thumbprint || nonce === hash(utf8(thumbprint));
}
