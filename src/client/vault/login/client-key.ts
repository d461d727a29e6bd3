/** The client key. It signs every request. In WebCrypto the private key can stay unreadable. */

import { requireGlobal, type Secret, systemRandom } from '#protocol/base';
import { decodeUncompressed, encodePoint, randomSecretScalar } from '#protocol/curve';
import { publicKeyOf, signWithUnlock } from '#protocol/statements';

const requireSubtle = (): void =>
  requireGlobal('crypto.subtle', 'pages have it only with https, and on localhost');

const ECDSA = { name: 'ECDSA', namedCurve: 'P-256' } as const;

/** The key of a device. It signs every request, and the access token names it. */
export interface ClientKey {
  /** The public key: 33 bytes, compressed. */
  readonly publicKey: Uint8Array;
  /**
   * Signs with ECDSA P-256 over SHA-256.
   * @param bytes the message, not hashed
   * @returns the signature, 64 bytes r||s
   * @throws if the key cannot sign
   */
  sign(bytes: Uint8Array): Promise<Uint8Array>;
}

/**
 * Makes a client key from a WebCrypto pair.
 * @param pair ECDSA over P-256; the private key needs the usage `sign`
 * @returns a client key that is also the key of your login, as with DPoP (RFC 9449)
 * @throws DOMException if the public key cannot be exported
 */
export async function clientKeyOf(pair: CryptoKeyPair): Promise<ClientKey> {
  const { publicKey, privateKey } = pair;
  requireSubtle();
  const uncompressed = new Uint8Array(await crypto.subtle.exportKey('raw', publicKey));
  return {
    publicKey: encodePoint(decodeUncompressed(uncompressed)),
    sign: async (bytes) =>
      new Uint8Array(
        await crypto.subtle.sign({ ...ECDSA, hash: 'SHA-256' }, privateKey, Uint8Array.from(bytes)),
      ),
  };
}

/** Makes a key pair whose private key no program can read. Browsers can store it. */
export function generateClientKeyPair(): Promise<CryptoKeyPair> {
  requireSubtle();
  return crypto.subtle.generateKey(ECDSA, false, ['sign', 'verify']);
}

/**
 * Makes a client key for one session.
 * @returns a P-256 key; where there is WebCrypto, its private key cannot be read
 * @throws `configuration` without `crypto.getRandomValues`
 */
export async function generateClientKey(): Promise<ClientKey> {
  if (globalThis.crypto?.subtle === undefined) return clientKeyFrom(generateClientScalar());
  return clientKeyOf(await generateClientKeyPair());
}

export const generateClientScalar = (): Secret<Uint8Array> => randomSecretScalar(systemRandom);

/** Makes a client key from its 32 private bytes, for platforms that cannot store a key of WebCrypto. */
export function clientKeyFrom(scalar: Secret<Uint8Array>): ClientKey {
  return { publicKey: publicKeyOf(scalar), sign: async (bytes) => signWithUnlock(scalar, bytes) };
}
