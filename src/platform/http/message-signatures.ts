/** Signs and verifies requests with a JSON body (protocol/statements/http-signature.ts), with Node's cryptography. */
import { verify } from 'node:crypto';
import { fail, type Id, toBase64url } from '#protocol/base';
import {
  CHAIN_HEADER,
  contentDigest,
  HTTP_ALGORITHM,
  keyId,
  readHttpSignature,
  signatureBase,
} from '#protocol/statements';
import { keyObject } from '../x509.ts';

export interface Signer {
  /** 33 bytes. */
  readonly publicKey: Uint8Array;
  /** ECDSA P-256 over SHA-256, 64 bytes r||s. */
  readonly sign: (bytes: Uint8Array) => Uint8Array | Promise<Uint8Array>;
  /** By default the id of the key. A node names its own id, whichever of its tokens signs. */
  readonly id?: Id;
  /**
   * The certification chain from the key that `id` names to `publicKey`, if they differ
   * (protocol/statements/chain.ts).
   */
  readonly chain?: Uint8Array | undefined;
}

/** @returns the headers with which to post the body */
export async function signedHeaders(
  body: string,
  { publicKey, sign, id = keyId(publicKey), chain }: Signer,
): Promise<Record<string, string>> {
  const digest = contentDigest(Buffer.from(body));
  const created = Math.floor(Date.now() / 1000);
  const input = `("content-digest");created=${created};keyid="${id}";alg="${HTTP_ALGORITHM}"`;
  const signature = await sign(signatureBase(['content-digest'], () => digest, input));
  return {
    'content-type': 'application/json',
    'content-digest': digest,
    ...(chain && { [CHAIN_HEADER]: toBase64url(chain) }),
    signature: `holdfast=:${signature.toBase64()}:`,
    'signature-input': `holdfast=${input}`,
  };
}

export interface SignedHttpMessage {
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

/**
 * @param keys the public keys whose signatures are accepted
 * @returns the id of the key that signed
 * @throws `not-signed`
 */
export async function signerOf(
  { headers, body }: SignedHttpMessage,
  keys: readonly Uint8Array[],
): Promise<Id> {
  const signed = readHttpSignature((name) => headers[name]?.toString(), Buffer.from(body), Date.now());
  const key = keys.find((key) => keyId(key) === signed.keyId);
  if (
    key &&
    verify('sha256', signed.base, { key: keyObject(key), dsaEncoding: 'ieee-p1363' }, signed.signature)
  )
    return keyId(key);
  return fail('not-signed', 'nobody with a known key signed this body (RFC 9421)');
}
