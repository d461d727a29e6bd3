/**
 * TLS keys that stay in a token. OpenSSL gets a string in place of the key, and asks this file for each
 * signature of a handshake (provider.c). The token's own threads sign, so TLS recovers with them after an
 * outage.
 */
import { fail } from '#protocol/base';
import { uncompress } from '../openssl/curve.ts';
import type { SignatureRequest } from './messages.ts';
import { native } from './native.ts';

/** Signs SHA-256(bytes) and returns r || s, 64 bytes. */
type Sign = (bytes: Uint8Array) => Promise<Uint8Array>;

/** The signing functions, by the number in the key's placeholder string. */
const signers = new Map<number, Sign>();
let count = 0;

export interface TokenKey {
  /** For the option `key` of a TLS context. Only the TLS thread can sign with it. */
  readonly key: string;
  /** Refuses all signatures from now on. */
  close(): void;
}

/** @param publicKey 33 bytes, P-256 */
export function tokenKey(publicKey: Uint8Array, sign: Sign): TokenKey {
  // Load the provider, without which OpenSSL cannot parse the placeholder string.
  native();
  const id = count++;
  signers.set(id, sign);
  const point = uncompress(publicKey).toHex();
  return {
    key: `-----BEGIN HOLDFAST TOKEN KEY-----\n${id} ${point}\n-----END HOLDFAST TOKEN KEY-----\n`,
    close: () => void signers.delete(id),
  };
}

export async function signWithTokenKey({ key, bytes }: SignatureRequest): Promise<Uint8Array> {
  const sign = signers.get(key) ?? fail('token-unavailable', 'the TLS key is closed');
  return sign(bytes);
}
