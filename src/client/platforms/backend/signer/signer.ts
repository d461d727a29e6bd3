/** Signs access tokens with WebCrypto. */
import { fail, fromBase64, systemClock, toBase64url, utf8 } from '#protocol/base';

/** Options of `createSigner`. */
export interface SignerOptions {
  /** The private key: P-256, as PKCS #8 in PEM. */
  readonly pem: string;
  /** Your issuer name. Never change it, because it is part of each account's id. */
  readonly issuer: string;
  /** The audience that the nodes expect. */
  readonly audience: string;
  /** The client id that the nodes expect. Default: `vault`. */
  readonly clientId?: string;
}

/** Signs access tokens. */
export interface Signer {
  /** The public key, as a JWK Set. Serve it at a public URL. */
  readonly jwks: { readonly keys: readonly Readonly<Record<string, string>>[] };
  /**
   * Signs a token that lasts 15 minutes.
   * @param user the user's id, from your session and never from the request
   * @param nonce from the device's `login`. The token works only on that device.
   * @param claims further claims. They cannot replace `sub`, `cnf` or `exp`.
   * @returns a JWT
   * @throws `malformed` unless `user` and `nonce` are strings that are not empty
   */
  sign(user: string, nonce: string, claims?: object): Promise<string>;
}

const LIFETIME_SECONDS = 900;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

const bytesOf = (text: string): Uint8Array<ArrayBuffer> => Uint8Array.from(utf8(text));
const encode = (value: object): string => toBase64url(utf8(JSON.stringify(value)));
const isText = (value: unknown): boolean => typeof value === 'string' && value !== '';

async function importKey(pem: string): Promise<CryptoKey> {
  try {
    const [, body = ''] = /-----BEGIN PRIVATE KEY-----([^-]+)-----END/.exec(pem) ?? [];
    const der = Uint8Array.from(fromBase64(body.replace(/\s/g, '')) ?? []);
    return await crypto.subtle.importKey('pkcs8', der, ALGORITHM, true, ['sign']);
  } catch {
    // Leave out the cause, which may quote the key.
    return fail('configuration', 'pass "pem": a P-256 key that begins with "BEGIN PRIVATE KEY"');
  }
}

/**
 * Makes the signer of your backend.
 * @param options the private key, and the names that the nodes expect
 * @returns the signer. Keep it for all requests.
 * @throws `configuration`
 * @example
 * const signerOf = (pem: string) => createSigner({ pem, issuer: 'https://users.example.org', audience: url });
 */
export async function createSigner({
  pem,
  issuer,
  audience,
  clientId = 'vault',
}: SignerOptions): Promise<Signer> {
  if (![issuer, audience, clientId].every(isText)) fail('configuration', 'pass "issuer" and "audience"');
  const key = await importKey(pem);
  const { x = '', y = '' } = await crypto.subtle.exportKey('jwk', key);
  // The members are in the order of a thumbprint (RFC 7638, section 3.2).
  const jwk = { crv: 'P-256', kty: 'EC', x, y };
  const kid = toBase64url(
    new Uint8Array(await crypto.subtle.digest('SHA-256', bytesOf(JSON.stringify(jwk)))),
  );
  return {
    jwks: { keys: [{ ...jwk, kid, alg: 'ES256', use: 'sig' }] },
    async sign(user, nonce, claims = {}) {
      if (![user, nonce].every(isText)) fail('malformed', 'the user and the nonce must be strings');
      const exp = Math.floor(systemClock() / 1000) + LIFETIME_SECONDS;
      const payload = {
        iss: issuer,
        aud: audience,
        client_id: clientId,
        ...claims,
        sub: user,
        cnf: { jkt: nonce },
        exp,
      };
      const signed = `${encode({ alg: 'ES256', kid })}.${encode(payload)}`;
      return `${signed}.${toBase64url(new Uint8Array(await crypto.subtle.sign(ALGORITHM, key, bytesOf(signed))))}`;
    },
  };
}
